package apitest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

// feed reads the event feed to its end. It returns the values at a path of each event, and the last cursor.
func (b backend) feed(cursor, query, path string) (values list, next string) {
	b.t.Helper()
	for {
		page := b.get("/admin/events?cursor=" + cursor + "&" + query)
		check(b.t, collectStrings(page.body, map[string]bool{}))
		found := page.get("events")
		for name := range strings.SplitSeq(path, ".") {
			found = descend(found, name)
		}
		values, cursor = append(values, found.(list)...), page.text("cursor")
		if page.get("more") == false {
			return values, cursor
		}
	}
}

func TestFeedPagesWhileOthersWrite(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	const each = 15
	for _, flags := range [][]string{devFlags, gatewayFlags} {
		b := newBackend(t, sharedServer(t, flags...))
		other := newBackend(t, b.server)
		ann, bob, _ := b.trio()
		stranger := other.user("ann")
		writers := map[conversation]user{ann.group(bob): ann, bob.direct(ann): bob}
		foreign := stranger.group(other.user("bob"))
		writers[foreign] = stranger
		start := b.get("/admin/events?limit=1").text("cursor")
		var writing sync.WaitGroup
		for c, u := range writers {
			writing.Go(func() {
				for i := range each {
					if r, err := u.try("POST "+c.path("messages"), object{"text": fmt.Sprint(i)}); err != nil || r.code() != "" {
						t.Errorf("%v, %v", r, err)
					}
				}
			})
		}
		next, ids := map[any]int{}, list{}
		for cursor := ""; len(ids) < 2*each; {
			page := b.get("/admin/events?types=message.created&limit=4&wait=15&cursor=" + cursor)
			events := page.get("events").(list)
			cursor = page.text("cursor")
			if len(events) == 0 || len(events) > 4 {
				t.Fatal(page)
			}
			for _, e := range events {
				c := descend(e, "subject")
				equal(t, fmt.Sprint("next text of ", c), descend(descend(e, "data"), "text"), next[c])
				next[c]++
				ids = append(ids, descend(e, "id"))
			}
		}
		writing.Wait()
		equal(t, "events of another tenant", next[string(foreign)], 0)
		again, _ := b.feed("oldest", "types=parley.message.created.v1&limit=1000", "id")
		if shards == "" {
			equal(t, "IDs in one page", again, ids)
			again, _ = b.feed(fmt.Sprint(ids[9]), "types=message.*", "id")
			equal(t, "IDs after an event", again, ids[10:])
		} else { // there is no order between shards
			equal(t, "IDs in one page", len(again), len(ids))
		}
		subjects, _ := other.feed(start, "types=message.created", "subject")
		equal(t, "with another tenant's cursor", subjects, slices.Repeat(list{foreign}, each))
	}
}

func TestFeedFiltersAndBadInput(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, cem := b.trio()
	c := ann.group(bob)
	seq := ann.say(c, secret)
	ann.must("POST "+c.path("members"), object{"users": names(cem)})
	bob.must("PUT "+c.path("messages", seq, "reaction"), object{"emoji": "👍"})
	for _, query := range []string{"types=member.*,reaction.added", "types=member.added&types=reaction.added"} {
		types, _ := b.feed("", query, "type")
		equal(t, query, types, list{"parley.member.added.v1", "parley.reaction.added.v1"})
	}
	equal(t, "events from now", b.get("/admin/events?cursor=now").get("events"), list{})
	ann.must("DELETE "+c.path("messages", seq)+"?everyone=true", nil)
	if r := b.get("/admin/events"); revealsSecret(r.body) {
		t.Errorf("the feed has deleted text: %v", r)
	}
	for query, words := range map[string]string{
		"cursor=yesterday": "invalid cursor", "cursor=1-2-3": "invalid cursor", "types=message.sent": "message.created",
		"limit=0": "query.limit", "limit=1001": "query.limit", "wait=16": "query.wait", "wait=5s": "query.wait",
	} {
		b.call("GET /admin/events?"+query, nil).fails("bad_request", words)
	}
}

func TestFeedCursorSurvivesRestarts(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, "--events"))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	_, cursor := b.feed("now", "", "id")
	ann.say(c, "one")
	ids, _ := b.feed(cursor, "", "id")
	b.server.crash(t)
	ann.say(c, "two")
	b.server.restart(t, "--events")
	texts, end := b.feed(cursor, "types=message.created", "data.text")
	equal(t, "texts", texts, list{"one", "two"})
	equal(t, "first ID", b.get("/admin/events?cursor="+cursor).get("events.0.id"), ids[0])
	if shards != "" {
		return // a node's flags never turn a cluster's events off
	}

	b.server.restart(t)
	b.call("GET /admin/events", nil).fails("unsupported", "--events")
	ann.say(c, "unrecorded")
	b.server.restart(t, "--events")
	types, _ := b.feed(end, "types=message.created", "type")
	equal(t, "after a run without events", types, list{"parley.gap.v1"})
}
