package route

import (
	"encoding/base64"
	"errors"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// A request goes to the conversation that it names, and only those that the router splits or merges go to several shards.
func TestEveryRequestHasATarget(t *testing.T) {
	id := idIn(5)
	fields := new(wire.Request).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		field, q := fields.Get(i), new(wire.Request)
		if field.Message() == nil {
			continue
		}
		body, names := q.ProtoReflect().Mutable(field).Message(), true
		if f := field.Message().Fields().ByName("conversation"); f != nil {
			body.Set(f, protoreflect.ValueOfBytes(id))
		} else if f := field.Message().Fields().ByName("code"); f != nil {
			body.Set(f, protoreflect.ValueOfString(base64.RawURLEncoding.EncodeToString(slices.Concat(id, idIn(1)))))
		} else {
			names = false
		}
		target, c := requests.Target(q)
		several := q.Acknowledge != nil || q.Watch != nil || q.Sync != nil || q.List != nil || q.Badge != nil
		if target == requests.Unknown || several != (target == requests.Several) || names != slices.Equal(c, id) {
			t.Errorf("%s has target %d and conversation %x", field.Name(), target, c)
		}
	}
}

func TestRequestsReachTheirShards(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 2, 4)
		c := w.login(3)
		if _, _, _, err := w.router.Authenticate(t.Context(), "9", &wire.Device{}); !errors.Is(err, parley.BadToken) {
			t.Errorf("a bad token: %v", err)
		}
		c.submit(send(1, 0), send(2, 7), ack(3, 6, 1, 7), send(4, 7), ack(5, 2, 3),
			&wire.Request{Id: 6, Join: &wire.Join{Code: "bad"}}, &wire.Request{Id: 7})
		w.expect("1:ok 2:ok 3:ok 4:ok 5:ok 6:ok 7:ok")
		w.leader(0).expect("send1 ack1")
		w.leader(2).expect("ack23 other other")
		w.leader(4).expect("send2 ack67 send4")
		w.set(func() {
			if len(w.leaders[2].attached) != 0 || !slices.Equal(w.leaders[4].attached, []string{"user3"}) {
				t.Errorf("attached at the home: %v, elsewhere: %v", w.leaders[2].attached, w.leaders[4].attached)
			}
		})
		w.router.Ended(c.id, c.who, parley.DeviceID{})
		for _, id := range []shard.ID{0, 2, 4} {
			w.leader(id).hub.Flush()
			testenv.Eventually(t, "the end of the session", func() bool { return !w.leader(id).hub.Online(c.who.User, 0) })
		}
	})
}

func TestSplitAcknowledgePrefersARetryableError(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 2, 4)
		c := w.login(0)
		for from, code := range map[shard.ID]parley.Code{2: parley.NotMember, 4: parley.Overloaded} {
			w.kill(from)
			w.elect(from, 2*from, func(l *leader, r received) { l.fail(r, code) })
		}
		w.linked()
		c.submit(ack(1, 0, 2), ack(2, 2, 4), ack(3, 4, 2), ack(0, 0, 2))
		w.expect("0:not_member 1:not_member 2:overloaded 3:overloaded")
	})
}

func TestWatch(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 4)
		c := w.login(0)
		c.submit(watch(1, 1, 5, 2))
		if p := w.expect("1:ok")[0].Presences.Presences; len(p) != 1 || !p[0].Online {
			t.Errorf("a user who is visible through one shard: %v", p)
		}
		c.submit(watch(2, 6), watch(3, 7), watch(4), watch(5))
		w.expect("2:ok 3:ok 4:ok 5:ok")
		w.leader(0).expect("watch12 watch")
		w.leader(4).expect("watch5 watch6 watch7 watch")

		// A hint that overtakes the reply is repeated after it.
		w.kill(4)
		slow := w.elect(4, 8, nil)
		w.linked()
		c.submit(watch(6, 1, 5))
		first := w.leader(0)
		first.hub.Hint([]wire.SessionID{first.expect("watch1")[0].session}, &wire.ServerMessage{Presences: &wire.Presences{}})
		first.hub.Flush()
		w.expect("0:ok")
		slow.succeed(slow.expect("watch5")[0])
		if got := w.expect("0:ok 6:ok"); got[0].ReplyTo != 6 {
			t.Errorf("the hint came first: %v", got)
		}
	})
}

func TestSplitMovesHeldRequestsInOrder(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour)
		c := w.login(6)
		w.kill(0)
		parent := w.elect(0, 8, nil)
		w.linked()
		c.submit(send(1, 6), send(2, 1), ack(3, 1, 6, 3), badge(4))
		parent.expect("send1 send2 ack163 merged")
		w.kill(0)
		c.submit(send(5, 6), watch(6, 1, 6))
		refuse := func(l *leader, r received) {
			if r.Send != nil {
				l.fail(r, parley.NotMember)
			} else {
				l.succeed(r)
			}
		}
		w.elect(0, 2, (*leader).succeed) // the gateway learns of both splits from handshakes
		w.expect("2:ok")
		c.submit(send(7, 6))
		w.elect(2, 4, (*leader).succeed)
		child := w.elect(4, 8, refuse)
		// The first send may have been stored before the split, so its refusal proves nothing.
		for _, m := range w.expect("1:unavailable 3:ok 4:ok 5:not_member 6:ok 7:not_member") {
			if m.Badge != nil && (m.Badge.Unread != partitions || m.Badge.Conversations != 3) {
				t.Errorf("badge %v", m.Badge)
			}
		}
		w.set(func() {
			child.received = slices.DeleteFunc(child.received, func(r received) bool { return r.Badge != nil || r.Id == 0 })
		})
		child.expect("send1 ack6 send5 watch6 send7")
		testenv.Eventually(t, "the release of the held requests", func() bool { return w.router.Stats().HeldBytes == 0 })
	})
}

func TestSplitFromAShardWithoutALeader(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour)
		c := w.login(6)
		c.submit(watch(1, 1, 6))
		w.expect("1:ok")
		w.kill(0)
		c.submit(send(2, 6))
		child := w.elect(4, 8, (*leader).succeed)
		w.set(func() { w.shards = shard.NewMap(partitions, 4) })
		w.expect("2:ok")
		child.expect("send2 watch6")
		testenv.Eventually(t, "a prompt to sync", w.locked(func() bool { return w.prompts[c.id] > 0 }))
	})
}

func TestShardDown(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 200*time.Millisecond, 2, 4)
		w.set(func() { w.need = shard.SetOf(2) })
		bystander, user := w.login(0), w.login(5)
		bystander.submit(syncFrom(1, nil))
		if p := w.expect("1:ok")[0].SyncPage; len(p.States) != 2 || !p.Authoritative {
			t.Errorf("a sync of the home and one other shard: %v", p)
		}
		w.kill(4)
		user.submit(send(1, 5), send(2, 0), watch(3, 0, 5), badge(4), &wire.Request{Id: 5, List: &wire.GetList{}}, syncFrom(6, nil))
		var cursor []byte
		for _, m := range w.expect("1:overloaded 2:ok 3:ok 4:unavailable 5:unavailable 6:ok") {
			if p := m.SyncPage; p != nil {
				cursor = p.Cursor
				if len(p.States) != 2 || !p.Unavailable || p.Authoritative || p.More {
					t.Errorf("a partial sync: %v", p)
				}
			} else if m.Presences != nil && !m.Presences.Degraded {
				t.Error("the watch reply is not degraded")
			}
		}
		bystander.submit(&wire.Request{Id: 1, List: &wire.GetList{}})
		if p := w.expect("1:ok")[0].ListPage; len(p.States) != 2 || p.States[0].Active != 2 {
			t.Errorf("a list without the shard: %v", p)
		}
		if _, _, _, err := w.router.Authenticate(t.Context(), "5", &wire.Device{}); !errors.Is(err, parley.Unavailable) {
			t.Errorf("a login without its home: %v", err)
		}
		for range 3 {
			if id, err := w.router.AnyShard(t.Context()); id == 4 || errors.Join(err, w.router.Ready(), w.router.Err()) != nil {
				t.Errorf("shard %d is chosen, or the gateway is not ready: %v", id, err)
			}
		}

		w.elect(4, 8, (*leader).succeed)
		testenv.Eventually(t, "a prompt to sync", w.locked(func() bool { return w.prompts[user.id] > 0 }))
		w.linked()
		user.submit(syncFrom(1, cursor))
		if p := w.expect("1:ok")[0].SyncPage; p.Unavailable || !p.Authoritative {
			t.Errorf("a sync after the outage: %v", p)
		}
		w.set(func() {
			if w.prompts[bystander.id] != 0 {
				t.Error("a session that does not use the shard was prompted")
			}
		})

		// The bystander gets a first conversation in the shard while it has no link.
		w.kill(4)
		w.set(func() { w.need = shard.SetOf(2, 7) })
		w.elect(4, 8, (*leader).succeed)
		testenv.Eventually(t, "a prompt after the audit", w.locked(func() bool { return w.prompts[bystander.id] > 0 }))
	})
}

func TestSilentShardWithALinkPrompts(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 4)
		w.kill(4)
		w.elect(4, 8, func(l *leader, r received) { l.fail(r, parley.Unavailable) })
		w.linked()
		c := w.login(0)
		c.submit(syncFrom(1, nil))
		if p := w.expect("1:ok")[0].SyncPage; !p.Unavailable || !w.locked(func() bool { return w.prompts[c.id] > 0 })() {
			t.Errorf("no prompt after %v", p)
		}
		c.submit(syncFrom(1, []byte{0x80}))
		w.expect("1:bad_request")
	})
}

func TestMergesAreLimited(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 4)
		c, other := w.login(0), w.login(1)
		w.kill(4)
		for range sessionMergesMax {
			c.submit(badge(1))
		}
		c.submit(badge(2), send(3, 0))
		w.expect("2:overloaded 3:ok")
		down := w.router.table.Load().owners[4]
		testenv.Eventually(t, "all requests to wait", func() bool { return down.waiting.Load() == sessionMergesMax })
		down.waiting.Add(waitingMax)
		other.submit(badge(4))
		w.expect("4:unavailable")
		w.router.Ended(c.id, c.who, parley.DeviceID{})
		testenv.Eventually(t, "the end of the requests", func() bool { return w.router.merges.Used() == 0 })
	})
}

func TestLastMergesAreForUsersWithFew(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 4)
		greedy, quiet := w.login(0), w.login(1)
		for range mergesMax {
			w.router.merges.Take(greedy.who.User, fair.Limit{Max: mergesMax})
		}
		greedy.submit(badge(1))
		w.expect("1:overloaded")
		quiet.submit(badge(2))
		w.expect("2:ok")
	})
}

func TestOnlyTheHomeChecksRevocation(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 4)
		c := w.login(5)
		w.set(func() { w.revoked = true })
		w.kill(0)
		w.elect(0, 4, (*leader).succeed)
		c.submit(send(1, 0))
		w.expect("1:ok")
		w.kill(4)
		w.elect(4, 8, (*leader).succeed)
		testenv.Eventually(t, "the revocation", w.locked(func() bool { return w.closed[c.id] == wire.CloseRevoked }))
	})
}

func TestRestoredClusterWithFewerShards(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, time.Hour, 4)
		old := w.login(5)
		w.kill(0)
		w.kill(4)
		old.submit(send(1, 0), send(2, 5))
		w.set(func() { w.incarnation++ })
		restored := w.elect(0, 8, (*leader).succeed)
		testenv.Eventually(t, "the end of the session", w.locked(func() bool { return w.closed[old.id] == wire.CloseGoingAway }))
		w.linked()
		w.login(6).submit(send(3, 5))
		restored.expect("send3")
	})
}

// counter is a gateway that only counts replies.
type counter struct {
	*world
	replies chan struct{}
}

func (c counter) Reply(wire.SessionID, *wire.ServerMessage) { c.replies <- struct{}{} }

func (c counter) ReplyEncoded(wire.SessionID, []byte) error {
	c.replies <- struct{}{}
	return nil
}

// echo is a backend that answers without allocating.
type echo struct {
	*leader
	done wire.ServerMessage
}

func (e *echo) Submit(session wire.SessionID, _ parley.Identity, requests []*wire.Request) {
	for _, q := range requests {
		e.done.ReplyTo = q.Id
		e.hub.Reply(session, &e.done)
	}
	e.hub.Flush()
}

func TestRoutingDoesNotAllocate(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		var requests []*wire.Request
		for range 300 {
			requests = append(requests, send(1, 0), send(2, 5), ack(3, 0, 5))
		}
		w := &world{t: t, leaders: map[shard.ID]*leader{}, prompts: map[wire.SessionID]int{}}
		for _, r := range shard.NewMap(partitions, 4) {
			l := w.elect(r.From, r.To, nil)
			l.hub.Start(&echo{l, wire.ServerMessage{Done: &wire.Done{}}})
		}
		sockets := counter{w, make(chan struct{}, len(requests))}
		w.start(time.Hour, sockets)
		c := w.login(0)
		allocations := testing.AllocsPerRun(20, func() {
			c.submit(requests...)
			for range requests {
				<-sockets.replies
			}
		})
		if underRace { // sync.Pool drops a quarter of what it gets
			allocations /= 10
		}
		if allocations > 90 {
			t.Errorf("%v allocations for %d requests", allocations, len(requests))
		}
	})
}
