package clustertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
)

// sendInterval is the time between a user's messages, whether or not they are acknowledged.
const sendInterval = 20 * time.Millisecond

// load is the users, who are all members of all rooms.
type load struct {
	users   []*user
	rooms   []parley.ConversationID
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// user is a client of the Go SDK, and the record of everything that it did and saw.
type user struct {
	*client.Client
	name, address, token string
	node                 *node // nil for a user of the load balancer

	mu       sync.Mutex // guards below
	sends    []*send
	pending  map[uint64]*send // by draft
	acked    *send            // the last one that was
	reads    []read
	received map[place]string // sender and text
	arrived  map[place]time.Time
	marked   map[parley.ConversationID]parley.Seq
	answered map[parley.ConversationID]time.Time // when a send was last acknowledged
	pause    time.Duration                       // the longest time with a send in flight and no acknowledgement
	synced   bool
}

// place identifies a message.
type place struct {
	room parley.ConversationID
	seq  parley.Seq
}

type send struct {
	place
	text             string
	media            []parley.MediaID
	called, returned time.Time
	editing, edited  bool // an edit was requested, and acknowledged
}

// read is a REST request for a conversation's last message.
type read struct {
	place
	called, returned time.Time
}

const editMark = " (edited)"

var attachment = bytes.Repeat([]byte("attachment "), 400)

// startLoad connects one user to each of the given processes, and as many through a load balancer
// to the nodes. It creates at least the given number of rooms. Rooms and the users' homes are
// spread over the shards that are given.
func (c *cluster) startLoad(rooms int, over shard.Map, at ...*node) *load {
	ctx, cancel := context.WithCancel(c.t.Context())
	nodes := c.nodes
	l, balancer := &load{cancel: cancel}, c.listen("127.0.0.1:0", func(conn net.Conn) { balance(conn, nodes) }).Addr().String()
	c.t.Cleanup(l.running.Wait)
	for i, n := range at {
		l.users = append(l.users,
			&user{name: nameIn(over[i%len(over)], "at-"+n.Name), address: n.Address, node: n},
			&user{name: nameIn(over[(i+len(at))%len(over)], fmt.Sprint("balanced", i+1)), address: balancer})
	}
	var names []string
	for _, u := range l.users {
		c.connect(u)
		names = append(names, u.name)
	}
	for covered := make(map[shard.Range]bool); len(l.rooms) < rooms || len(covered) < len(over); {
		room, err := l.users[0].CreateGroup(ctx, "room", names[1:]...)
		c.must(err)
		l.rooms, covered[over.Owner(partitionOf(room.ID))] = append(l.rooms, room.ID), true
	}
	rooms = len(l.rooms)
	for _, u := range l.users {
		c.await(u.name+" to see the rooms", func() bool { return len(u.Conversations()) == rooms })
		for interval, action := range map[time.Duration]func(context.Context, parley.ConversationID) error{
			sendInterval: func(_ context.Context, room parley.ConversationID) error {
				if c.gentle && len(u.Drafts(room)) >= 3 {
					return nil
				}
				return u.send(room, nil)
			},
			5 * sendInterval:  u.read,
			10 * sendInterval: u.edit,
			25 * sendInterval: u.attach,
		} {
			l.running.Go(func() {
				for timing.Sleep(ctx, interval*c.slowdown) {
					if err := action(ctx, l.rooms[rand.IntN(rooms)]); isFinal(err) {
						c.t.Errorf("%s: %v", u.name, err)
						return
					}
				}
			})
		}
	}
	return l
}

// connect signs a user in, and records what their device receives.
func (c *cluster) connect(u *user) *user {
	u.token = c.token(u.address, u.name)
	c.watch.follow(c.record(u, c.openDevice(u, u.address)))
	return u
}

// record makes a device the user's, and waits until it has synced.
func (c *cluster) record(u *user, device *client.Client) *user {
	u.pending, u.received, u.arrived = make(map[uint64]*send), make(map[place]string), make(map[place]time.Time)
	u.marked, u.answered = make(map[parley.ConversationID]parley.Seq), make(map[parley.ConversationID]time.Time)
	var receiving sync.WaitGroup
	c.t.Cleanup(receiving.Wait)
	u.Client = device
	receiving.Go(func() {
		for e := range u.Events(c.t.Context()) {
			if err := u.handle(e); err != nil {
				c.t.Errorf("%s: %v", u.name, err)
				return
			}
		}
	})
	c.await(u.name+" to connect", func() bool { return locked(u, func() bool { return u.synced }) })
	return u
}

func (c *cluster) token(address, name string) (token string) {
	c.await("a token", func() bool {
		var err error
		token, err = server.DevToken(c.t.Context(), address, name)
		return err == nil
	})
	return token
}

// isFinal reports whether an error tells a client not to retry. No fault justifies that.
func isFinal(err error) bool {
	if status, ok := errors.AsType[*server.StatusError](err); ok {
		return status.Code < 500 && status.Code != http.StatusTooManyRequests
	}
	code, ok := errors.AsType[parley.Code](err)
	return ok && !code.Retry()
}

func (c *cluster) openDevice(u *user, address string) *client.Client {
	device, err := client.Open(client.Options{
		URL: "ws://" + address + "/ws", Token: func(context.Context) (string, error) { return u.token, nil },
		Logger: slog.New(slog.DiscardHandler), CatchUpMax: 1 << 20, BackoffMax: 2 * time.Second,
	})
	c.must(err)
	c.t.Cleanup(func() { c.must(device.Close()) })
	return device
}

func locked[T any](u *user, f func() T) T {
	u.mu.Lock()
	defer u.mu.Unlock()
	return f()
}

func (u *user) send(room parley.ConversationID, media []parley.MediaID) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := &send{place: place{room: room}, media: media, called: time.Now()}
	s.text = fmt.Sprint(len(u.sends), " ", strings.Repeat("x", rand.IntN(1000)))
	draft, err := u.SendWith(room, parley.KindText, []byte(s.text), client.Extras{Media: media})
	if err == nil {
		u.sends, u.pending[draft.ID] = append(u.sends, s), s
	}
	return err
}

func (u *user) attach(ctx context.Context, room parley.ConversationID) error {
	id, err := u.Upload(ctx, room, "", bytes.NewReader(attachment))
	if err != nil {
		return fmt.Errorf("upload: %w", err)
	}
	return u.send(room, []parley.MediaID{id})
}

// edit changes the message that was acknowledged last.
func (u *user) edit(ctx context.Context, _ parley.ConversationID) error {
	u.mu.Lock()
	s := u.acked
	if s == nil || s.editing {
		u.mu.Unlock()
		return nil
	}
	s.editing = true
	u.mu.Unlock()
	if err := u.EditText(ctx, s.room, s.seq, s.text+editMark); err != nil {
		return fmt.Errorf("edit: %w", err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	s.edited = true
	return nil
}

func (u *user) read(ctx context.Context, room parley.ConversationID) error {
	called := time.Now()
	var page struct{ Last parley.Seq }
	latest := fmt.Sprintf("http://%s/v1/conversations/%v/messages?limit=1", u.address, room)
	if err := server.Request(ctx, web, http.MethodGet, latest, u.token, "", &page); err != nil {
		return fmt.Errorf("read: %w", err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reads = append(u.reads, read{place{room, page.Last}, called, time.Now()})
	return nil
}

func (u *user) handle(e client.Event) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch e := e.(type) {
	case client.Connection:
		u.synced = e.Synced
	case client.DraftChanged:
		s := u.pending[e.Draft.ID]
		if s == nil || e.Draft.Status != client.Sent {
			return strict.Errorf("a send failed or was acknowledged twice: %+v", e.Draft)
		}
		delete(u.pending, e.Draft.ID)
		s.seq, s.returned = e.Draft.Seq, time.Now()
		if u.acked != nil {
			u.pause = max(u.pause, min(s.returned.Sub(u.acked.returned), s.returned.Sub(s.called)))
		}
		u.acked, u.answered[s.room] = s, s.returned
	case client.Received:
		for _, m := range e.Messages {
			if _, twice := u.received[place{m.Conversation, m.Seq}]; twice {
				return strict.Errorf("message %d of %v was received twice", m.Seq, m.Conversation)
			}
			if m.Kind == parley.KindText {
				u.received[place{m.Conversation, m.Seq}] = summary(m.From, m.Text())
				u.arrived[place{m.Conversation, m.Seq}] = time.Now()
			}
		}
		if len(e.Messages) > 0 && (u.marked[e.Conversation] == 0 || rand.IntN(10) == 0) {
			return u.MarkRead(e.Conversation, e.Messages[len(e.Messages)-1].Seq)
		}
	case client.Changed:
		u.marked[e.Conversation.ID] = max(u.marked[e.Conversation.ID], e.Conversation.Confirmed.Read)
	case client.Restored, client.Stopped, client.Gone:
		return fmt.Errorf("unexpected event %#v", e)
	}
	return nil
}

// summary identifies a message by its sender and its counter.
func summary(from, text string) string {
	counter, _, _ := strings.Cut(text, " ")
	return from + "/" + counter
}

// progress waits until all users of working nodes have acknowledgements for new messages.
func (c *cluster) progress(l *load) {
	c.t.Helper()
	began := time.Now()
	for _, u := range l.users {
		if u.node != nil && !u.node.broken.Load() {
			c.await("acknowledgements for "+u.name, func() bool {
				return locked(u, func() bool { return u.acked != nil && u.acked.called.Sub(began) > 5*sendInterval })
			})
		}
	}
}

// pause returns the longest pause of the users of all nodes but one since the last call.
func (l *load) pause(except *node) (pause time.Duration) {
	for _, u := range l.users {
		u.mu.Lock()
		if u.node != nil && u.node != except {
			pause = max(pause, u.pause)
		}
		u.pause = 0
		u.mu.Unlock()
	}
	return pause
}
