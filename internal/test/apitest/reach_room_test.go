package apitest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

// cost is the most that one request sends to each viewer of a room. A body, a title or a name adds its length to the bytes.
// Where a request deletes many messages, the pushes are for each half second, and the bytes for each 100 messages.
type cost struct{ pushes, bytes int }

func (c cost) check(t testing.TB, pushes []*wire.ServerMessage) {
	t.Helper()
	bytes := 0
	for _, m := range pushes {
		bytes += m.SizeVT()
	}
	if len(pushes) > c.pushes || bytes > c.bytes {
		t.Errorf("a viewer got %d pushes with %d bytes, want at most %+v: %.500s", len(pushes), bytes, c, fmt.Sprint(pushes))
	}
}

func costOf(request string) cost {
	for _, row := range reach {
		if slices.Contains(strings.Fields(row.requests), request) {
			return row.cost
		}
	}
	return cost{}
}

// afterBan says what a room still has of a follower's request after a ban that deletes their messages.
// Reactions beyond the 200 that a channel remembers of a follower stay too.
type afterBan string

const (
	noTrace afterBan = ""
	aVote   afterBan = "a vote" // in a poll's counts
)

// newRoomWorld returns a world whose group is a room of Cem's. Bob views it, and Ann has the given role.
func newRoomWorld(b backend, role string) *world {
	n := unique.Add(1)
	w := &world{backend: b, external: fmt.Sprint("room-", n), device: parley.DeviceID{1}}
	w.ann, w.bob, w.cem = b.user(fmt.Sprint("ann", n)), b.user(fmt.Sprint("bob", n)), b.user(fmt.Sprint("cem", n))
	c := b.must("POST /admin/conversations", object{
		"as": w.cem.name, "kind": "channel", "title": "Room", "external_id": w.external, "controls": roomControls,
	}).conversation()
	w.group, w.channel, w.encrypted, w.code = c, c, c, publicCode(c)
	for _, u := range []user{w.ann, w.bob} {
		u.must("POST /rooms/join", object{"external_id": w.external})
		s, err := u.dial(client.DialOptions{DeviceID: w.device})
		check(b.t, err)
		s.must(&wire.Request{Sync: &wire.Sync{}})
		w.sockets = append(w.sockets, s)
	}
	w.seq = w.sockets[0].must(w.sockets[0].draft(c, "hello")).Sent.Seq
	second := w.sockets[0].draft(c, "again")
	second.Send.Number = 2
	if role != "member" {
		second.Send.Text, second.Send.Streaming = "", true
		b.must("PUT "+c.admin("members", w.ann.name, "role"), object{"role": role})
	}
	w.reply = w.sockets[0].must(second).Sent.Seq
	card := object{"type": "poll", "question": "Lunch?", "options": list{"Pizza", "Soup"}}
	b.must("POST "+c.admin("send"), object{"from": w.cem.name, "text": "Lunch?", "card": card})
	w.poll, w.media = w.reply+1, w.ann.attach(c, "file")
	return w
}

// pushedToViewer is pushedToBob for a request that may remove Bob.
func (w *world) pushedToViewer(f func()) []*wire.ServerMessage {
	viewer := *w
	viewer.bob = w.user(fmt.Sprint("viewer", unique.Add(1)))
	viewer.bob.must("POST /rooms/join", object{"external_id": w.external})
	viewer.sockets = []*socket{nil, viewer.bob.connect(wire.Binary)}
	return slices.DeleteFunc(viewer.pushedToBob(f), func(m *wire.ServerMessage) bool {
		return m.State.GetOwn() == 2 // caused by the viewer's last message
	})
}

// leftOfAnn returns what Bob can still read in the room of what Ann has done.
func (w *world) leftOfAnn() (left []afterBan) {
	add := func(is bool, what afterBan) {
		if is {
			left = append(left, what)
		}
	}
	st := w.sockets[1].state(w.group)
	add(st.Title != "Room" || st.Description != "" || len(st.Pins) > 0, "a change of the room")
	for _, it := range w.sockets[1].must(&wire.Request{History: &wire.History{Conversation: w.group.bytes()}}).Page.Items {
		m := it.Message
		add(m.From == w.ann.name && !m.Deleted, "a message")
		add(m.From == w.ann.name && m.FromName != "", "a name")
		add(len(m.Reactions) > 0, "a reaction")
		add(slices.ContainsFunc(m.Annotations, func(a *wire.Annotation) bool { return a.Count > 0 }), aVote)
	}
	return left
}

// TestEveryRequestInARoom checks the last two columns of reach. TestCrowds has the requests that delete many messages,
// and the totals of reactions, which come later.
func TestEveryRequestInARoom(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, slices.Concat(devFlags, []string{"--room-rate", "-1"})...))
	var cases [][]attempt // all private requests share a room
	for _, a := range attempts(t, loadRoutes(b)) {
		i := slices.IndexFunc(cases, func(c []attempt) bool { return c[0].limit == private && a.limit == private })
		if i < 0 {
			i, cases = len(cases), append(cases, nil)
		}
		cases[i] = append(cases[i], a)
	}
	inParallel(t, len(cases), func(i int) string { return cases[i][0].name }, func(t *testing.T, i int) {
		a := cases[i][0]
		run := func(role string) *world {
			w := newRoomWorld(b.in(t), role)
			if strings.HasSuffix(a.name, "_react") { // a reaction to her own message would go with that
				w.seq = w.poll
			}
			a.cost.check(t, w.pushedToViewer(func() {
				for _, each := range cases[i] {
					each.run(w)
				}
			}))
			return w
		}
		run("owner")
		w := run("member")
		w.cem.must("PUT "+w.group.path("bans", w.ann.name), object{"delete_messages": true})
		equal(t, "left after the ban", slices.DeleteFunc(w.leftOfAnn(), func(x afterBan) bool { return x == a.ban }), list{})
	})
}
