package clustertest

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
)

// roomID is a conversation's ID in JSON.
type roomID struct{ parley.ConversationID }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *roomID) UnmarshalText(text []byte) (err error) {
	id.ConversationID, err = parley.ParseConversationID(string(text))
	return err
}

// caller uses the REST API with a user's token or an API key.
type caller struct {
	c              *cluster
	address, token string
}

func (c *cluster) signIn(address, name string) caller {
	u := caller{c, address, c.token(address, name)}
	u.must("GET /profile", "", nil)
	return u
}

func (c *cluster) backend(address string) caller {
	return caller{c, address, c.mustTool("key", "create", "test", "--scope", "users,conversations,read")}
}

// call makes a request such as "GET /badge".
func (u caller) call(ctx context.Context, route, body string, result any) error {
	method, path, _ := strings.Cut(route, " ")
	return server.Request(ctx, web, method, "http://"+u.address+"/v1"+path, u.token, body, result)
}

// must repeats a request while it fails with a retryable error.
func (u caller) must(route, body string, result any) {
	u.c.t.Helper()
	u.c.await(route, func() bool {
		err := u.call(u.c.t.Context(), route, body, result)
		if isFinal(err) {
			u.c.t.Fatalf("%s: %v", route, err)
		}
		return err == nil
	})
}

// createIn returns a new group in a range of partitions. The members join no other group.
func (u caller) createIn(r shard.Range, members ...string) parley.ConversationID {
	var group struct{ ID roomID }
	u.c.await(fmt.Sprint("a new group in the partitions ", r), func() bool {
		u.must("POST /conversations", `{"kind":"group","title":"probe"}`, &group)
		return r.Has(partitionOf(group.ID.ConversationID))
	})
	u.must(fmt.Sprintf("POST /conversations/%v/members", group.ID), `{"users":["`+strings.Join(members, `","`)+`"]}`, nil)
	return group.ID.ConversationID
}

func (u caller) say(room parley.ConversationID, text string) place {
	var receipt struct{ Seq parley.Seq }
	u.must(fmt.Sprintf("POST /conversations/%v/messages", room), `{"text":"`+text+`"}`, &receipt)
	return place{room, receipt.Seq}
}

// changes is the result of a sync.
type changes struct {
	last                       map[parley.ConversationID]parley.Seq
	cursor                     string
	authoritative, unavailable bool
}

func (u caller) sync(cursor string) changes {
	all := changes{last: make(map[parley.ConversationID]parley.Seq), cursor: cursor}
	for more := true; more; {
		var page struct {
			Conversations []struct {
				ID   roomID
				Last parley.Seq
			}
			Cursor                           string
			More, Authoritative, Unavailable bool
		}
		u.must("GET /sync?cursor="+url.QueryEscape(all.cursor), "", &page)
		for _, s := range page.Conversations {
			all.last[s.ID.ConversationID] = s.Last
		}
		all.cursor, all.authoritative, all.unavailable, more = page.Cursor, page.Authoritative, all.unavailable || page.Unavailable, page.More
	}
	return all
}

// fullSync repeats a sync until all shards have answered.
func (u caller) fullSync(cursor string) (all changes) {
	u.c.await("a sync of all shards", func() bool { all = u.sync(cursor); return !all.unavailable })
	return all
}

// feed is a consumer of the pull feed.
type feed struct {
	start string // its first cursor

	mu  sync.Mutex // guards below
	ids map[place]string
}

// follow reads the events of new messages after a cursor until the test ends. It fails the test at a
// gap, and at an event that is repeated or out of order.
func (u caller) follow(cursor string) *feed {
	defer strict.Check(u.c.t)
	type page struct {
		Events []struct {
			ID, Type string
			Data     struct {
				Conversation roomID
				Seq          parley.Seq
			}
		}
		Cursor string
		More   bool
	}
	t, f := u.c.t, &feed{start: cursor, ids: make(map[place]string)}
	if cursor == "now" {
		var p page
		u.must("GET /admin/events?cursor=now", "", &p)
		f.start = p.Cursor
	}
	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)
	reading.Go(func() {
		last := make(map[parley.ConversationID]parley.Seq)
		for cursor := f.start; timing.Sleep(t.Context(), 250*time.Millisecond); {
			var p page
			err := u.call(t.Context(), "GET /admin/events?types=message.created&limit=1000&wait=1&cursor="+url.QueryEscape(cursor), "", &p)
			if isFinal(err) {
				t.Errorf("the feed after %s: %v", cursor, err)
				return
			} else if err != nil {
				continue
			}
			for _, e := range p.Events {
				if e.Type != "parley.message.created.v1" || e.Data.Seq <= last[e.Data.Conversation.ConversationID] {
					t.Errorf("the feed after %s has %+v after message %d", cursor, e, last[e.Data.Conversation.ConversationID])
					return
				}
				last[e.Data.Conversation.ConversationID] = e.Data.Seq
				f.mu.Lock()
				f.ids[place{e.Data.Conversation.ConversationID, e.Data.Seq}] = e.ID
				f.mu.Unlock()
			}
			cursor = p.Cursor
		}
	})
	return f
}

func (f *feed) has(p place) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ids[p] != ""
}

// awaitEvents waits for the event of each message of the load, and returns their IDs.
func (c *cluster) awaitEvents(f *feed, l *load) map[place]string {
	c.t.Helper()
	defer strict.Check(c.t)
	wanted := make(map[place]bool)
	for _, s := range l.acknowledged(time.Time{}, time.Now()) {
		c.await(fmt.Sprintf("the event of message %d in partition %d", s.seq, partitionOf(s.room)), func() bool { return f.has(s.place) })
		wanted[s.place] = true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	ids := maps.Clone(f.ids)
	maps.DeleteFunc(ids, func(p place, _ string) bool { return !wanted[p] })
	return ids
}
