package link

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const session = wire.SessionID(1 << 32)

// leaders is a series of hubs, of which at most one leads.
type leaders struct {
	t       *testing.T
	options HubOptions
	address func() string // for the next leader
	current atomic.Pointer[leader]
}

type leader struct {
	*process
	deposed chan struct{}

	mu       sync.Mutex
	received []received
}

// received is a request as a leader saw it.
type received struct {
	session wire.SessionID
	id      uint32
	name    string
}

func newLeaders(t *testing.T) *leaders {
	c := &leaders{t: t, address: network.Address}
	t.Cleanup(c.kill)
	return c
}

// elect starts the leader of the next term. Its clock is behind that of every earlier leader.
// It leaves requests unanswered if answer is nil.
func (c *leaders) elect(answer func(*leader, received)) *leader {
	l := &leader{deposed: make(chan struct{})}
	c.options.Term++
	c.options.Deposed = l.deposed
	l.process = startProcess(c.t, c.address(), c.options, &store{answer: func(session wire.SessionID, r *wire.Request) {
		got := received{session, r.Id, nameOf(r)}
		l.mu.Lock()
		l.received = append(l.received, got)
		l.mu.Unlock()
		if answer != nil {
			answer(l, got)
		}
	}})
	behind := int64(c.options.Term) * time.Hour.Microseconds()
	l.hub.clock = func() int64 { return sinceBoot() - behind }
	c.current.Store(l)
	return l
}

func (c *leaders) kill() {
	if l := c.current.Swap(nil); l != nil {
		l.stop()
	}
}

func (c *leaders) dial(ctx context.Context) (net.Conn, error) {
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if l := c.current.Load(); l != nil {
			return dialer(l.path)(ctx)
		}
	}
	return nil, ctx.Err()
}

// gateway starts an uplink that holds requests for longer than any test takes, unless o says otherwise.
func (c *leaders) gateway(o UplinkOptions) (*Uplink, *sockets) {
	if o.Hold == 0 {
		o.Hold = time.Hour
	}
	l, s := startUplink(c.t, c.dial, o)
	<-l.Joined()
	return l, s
}

func nameOf(r *wire.Request) string {
	switch {
	case r.Send != nil:
		return fmt.Sprint("send", r.Send.Number)
	case r.Acknowledge != nil:
		return "ack"
	case r.Sync != nil:
		return "sync"
	}
	return "rename"
}

func rename(id uint32) *wire.Request {
	return &wire.Request{Id: id, Rename: &wire.Rename{Conversation: make([]byte, 16), Title: "t"}}
}

func ack(id uint32) *wire.Request {
	return &wire.Request{Id: id, Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: make([]byte, 16), Read: 1}}}}
}

func (l *leader) succeed(r received) {
	l.hub.Reply(r.session, &wire.ServerMessage{ReplyTo: r.id, Done: &wire.Done{}})
	l.hub.Flush()
}

func (l *leader) fail(r received, code parley.Code) {
	l.hub.Reply(r.session, &wire.ServerMessage{ReplyTo: r.id, Error: &wire.Error{Code: uint32(code)}})
	l.hub.Flush()
}

// await returns the leader's requests once it has n.
func (l *leader) await(n int) (all []received) {
	l.t.Helper()
	testenv.Eventually(l.t, fmt.Sprint(n, " requests"), func() bool {
		all = under(&l.mu, func() []received { return slices.Clone(l.received) })
		return len(all) >= n
	})
	return all
}

func (l *leader) expect(want string) {
	l.t.Helper()
	defer strict.Check(l.t)
	var got []string
	for _, r := range l.await(len(strings.Fields(want))) {
		got = append(got, r.name)
	}
	if strings.Join(got, " ") != want {
		l.t.Fatalf("the leader received %v, want %s", got, want)
	}
}

// expect waits for a session's replies, given as ID:code. A dash is a request that gets no reply.
func (s *sockets) expect(t *testing.T, want string) {
	t.Helper()
	defer strict.Check(t)
	var got []string
	testenv.Eventually(t, "replies "+want, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		got = nil
		for _, m := range s.replies[session] {
			if m == nil {
				got = append(got, "-")
			} else {
				got = append(got, fmt.Sprintf("%d:%s", m.ReplyTo, parley.Code(m.Error.GetCode()).String()))
			}
		}
		return len(got) >= len(strings.Fields(want))
	})
	if strings.Join(got, " ") != want {
		t.Fatalf("the client received %v, want %s", got, want)
	}
}

func (s *sockets) closedWith(t *testing.T, session wire.SessionID, code wire.CloseCode) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprint("close code ", code), func() bool {
		return under(&s.mu, func() bool { return s.ended[session] == code })
	})
}

func unlinked(t *testing.T, l *Uplink) {
	t.Helper()
	testenv.Eventually(t, "the end of the link", func() bool { return l.Err() != nil })
}

func TestFailoverResendsInOrder(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		first := c.elect(nil)
		l, s := c.gateway(UplinkOptions{})
		ann := enter(t, l, session, "ann")
		l.Submit(session, ann, []*wire.Request{send(1, 5), send(2, 5), rename(3), ack(0), {Id: 0, Sync: &wire.Sync{}}, send(300, 5)})
		requests := first.await(6)
		first.succeed(requests[0])
		first.succeed(requests[4]) // must not settle the acknowledgement, whose ID is 0 too
		s.expect(t, "1:ok -")
		c.kill()
		unlinked(t, l)
		l.Submit(session, ann, []*wire.Request{rename(7), send(301, 5)})
		s.expect(t, "1:ok - 3:unavailable")
		if err := l.Ready(); err != nil {
			t.Errorf("not ready during an election: %v", err)
		}

		second := c.elect((*leader).succeed)
		l.Submit(session, ann, []*wire.Request{send(302, 5)})
		second.expect("send2 ack send300 rename send301 send302")
		s.expect(t, "1:ok - 3:unavailable 2:ok - 300:ok 7:ok 301:ok 302:ok")
		testenv.Eventually(t, "the notice of lost pushes", func() bool {
			return under(&s.mu, func() bool { return s.lost == 1 && len(s.ended) == 0 })
		})
		if stats := l.Stats(); stats.Resent != 3 || stats.Refused != 1 || stats.HeldBytes != 0 {
			t.Errorf("%+v", stats)
		}
	})
}

// A retryable error reaches the client only if the leader stays.
func TestDeposedLeaderHandsOver(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		for _, code := range []parley.Code{parley.Unavailable, parley.Stopping} {
			c := newLeaders(t)
			first := c.elect(nil)
			l, s := c.gateway(UplinkOptions{})
			ann := enter(t, l, session, "ann")
			l.Submit(session, ann, []*wire.Request{ack(0), send(2, 5), send(3, 5)})
			requests := first.await(3)
			first.fail(requests[0], parley.Unavailable)
			s.expect(t, "0:unavailable")
			if code == parley.Unavailable {
				close(first.deposed)
			}
			first.fail(requests[1], code)
			first.fail(requests[2], parley.RetryInOrder)
			c.elect((*leader).succeed).expect("send2 send3")
			s.expect(t, "0:unavailable 2:ok 3:ok")
			first.stop()
		}
	})
}

// The first leader may have stored a send, so a refusal by the second proves nothing.
func TestRefusalOfAResentSend(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		first := c.elect(nil)
		l, s := c.gateway(UplinkOptions{})
		ann := enter(t, l, session, "ann")
		l.Submit(session, ann, []*wire.Request{send(1, 5)})
		first.await(1)
		c.kill()
		unlinked(t, l)
		l.Submit(session, ann, []*wire.Request{send(2, 5)})
		c.elect(func(l *leader, r received) { l.fail(r, parley.NotMember) })
		s.expect(t, "1:unavailable 2:not_member")
	})
}

func TestNewLeaderIsOverloaded(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		c.elect(nil)
		l, s := c.gateway(UplinkOptions{})
		ann := enter(t, l, session, "ann")
		c.kill()
		unlinked(t, l)
		l.Submit(session, ann, []*wire.Request{send(1, 5), send(2, 5), send(3, 5)})
		second := c.elect(nil)
		requests := second.await(3)
		second.fail(requests[1], parley.Overloaded)
		second.succeed(requests[0])
		s.expect(t, "1:ok")
		l.Submit(session, ann, []*wire.Request{send(4, 5)})
		second.fail(requests[2], parley.RetryInOrder)
		second.expect("send1 send2 send3 send2 send3 send4")
		for _, r := range second.await(6)[3:] {
			second.succeed(r)
		}
		s.expect(t, "1:ok 2:ok 3:ok 4:ok")

		l.Submit(session, ann, []*wire.Request{send(5, 5)}) // never held, so the client must back off
		second.fail(second.await(7)[6], parley.Overloaded)
		s.expect(t, "1:ok 2:ok 3:ok 4:ok 5:overloaded")
	})
}

func TestHoldEnds(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		first := c.elect(nil)
		l, s := c.gateway(UplinkOptions{Hold: 50 * time.Millisecond})
		ann := enter(t, l, session, "ann")
		l.Submit(session, ann, []*wire.Request{send(1, 5)})
		first.await(1)
		c.kill()
		unlinked(t, l)
		l.Submit(session, ann, []*wire.Request{send(2, 5)})
		if _, _, _, err := l.Authenticate(t.Context(), "bob", &wire.Device{}); !errors.Is(err, parley.Unavailable) {
			t.Errorf("login without a leader: %v", err)
		}
		s.expect(t, "1:unavailable 2:overloaded")
		if l.Ready() == nil || !errors.Is(l.Await(t.Context()), parley.Unavailable) {
			t.Error("still ready after the hold")
		}
		second := c.elect((*leader).succeed)
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		l.Submit(session, ann, []*wire.Request{send(3, 5)})
		second.expect("send3")
	})
}

func TestHoldBytesMax(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		const limit, size, sessions, each = 32 << 20, 60 << 10, 10, 100
		c := newLeaders(t)
		c.elect(nil)
		l, s := c.gateway(UplinkOptions{HoldBytesMax: limit})
		var users []parley.Identity
		for i := range wire.SessionID(sessions) {
			users = append(users, enter(t, l, session|i, fmt.Sprint("user", i)))
		}
		c.kill()
		unlinked(t, l)
		text := strings.Repeat("x", size)
		for i := range wire.SessionID(sessions) {
			for n := range uint32(each) {
				r := send(n+1, 5)
				r.Send.Text = text
				l.Submit(session|i, users[i], []*wire.Request{r})
			}
			if held := l.Stats().HeldBytes; i == 0 && (held < limit/sessionShare || held > limit/sessionShare+2*size) {
				t.Errorf("one session holds %d bytes", held)
			}
		}
		if held := l.Stats().HeldBytes; held < limit || held > limit+2*size {
			t.Errorf("all sessions hold %d bytes", held)
		}
		l.Ended(session, users[0], parley.DeviceID{})
		refused := int(l.Stats().Refused)
		c.elect((*leader).succeed) // more is held than a link queues
		testenv.Eventually(t, "all replies", func() bool { return l.Stats().HeldBytes == 0 })
		for i := wire.SessionID(1); i < sessions; i++ {
			testenv.Eventually(t, "one reply each", func() bool { return under(&s.mu, func() bool { return len(s.replies[session|i]) == each }) })
		}
		if stats := l.Stats(); int(stats.Refused) != refused || stats.Links != 2 {
			t.Errorf("%+v, after %d refusals before the election", stats, refused)
		}
	})
}

func TestLoginWaitsForTheNextLeader(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		first := c.elect(nil)
		asked := make(chan struct{})
		first.store.login = func(context.Context, string) error {
			close(first.deposed)
			close(asked)
			return parley.Unavailable
		}
		l, _ := c.gateway(UplinkOptions{})
		var logins sync.WaitGroup
		login := func() {
			if _, _, _, err := l.Authenticate(t.Context(), "ann", &wire.Device{}); err != nil {
				t.Error(err)
			}
		}
		logins.Go(login)
		<-asked
		c.kill()
		logins.Go(login)
		c.elect(nil)
		logins.Wait()
	})
}

// The older session logs in under a leader whose clock is ahead, and both outlive their leaders.
func TestSessionsAreOrderedAcrossLeaders(t *testing.T) {
	strict.Test(t)
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		c.elect(nil)
		gate := newDurableMutex()
		one, a := startUplink(t, func(ctx context.Context) (net.Conn, error) {
			gate.Lock()
			defer gate.Unlock()
			return c.dial(ctx)
		}, UplinkOptions{Hold: time.Hour})
		ann := enter(t, one, session, "ann")
		gate.Lock() // this gateway misses the second term
		c.kill()
		unlinked(t, one)
		one.Submit(session, ann, []*wire.Request{send(99, 5)})

		c.elect((*leader).succeed)
		two, b := c.gateway(UplinkOptions{})
		enter(t, two, session, "ann")
		two.Submit(session, ann, []*wire.Request{send(1, 5)})
		b.expect(t, "1:ok")
		c.kill()
		third := c.elect((*leader).succeed)
		enter(t, two, session|1, "bob") // the leader has seen the newer session by then
		gate.Unlock()
		a.closedWith(t, session, wire.CloseReplaced)
		enter(t, one, session|1, "cem") // and the older one's send
		two.Submit(session, ann, []*wire.Request{send(2, 5)})
		third.expect("send2")
	})
}

func TestRevokedDuringFailover(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		c.elect(nil)
		l, s := c.gateway(UplinkOptions{})
		ann := enter(t, l, session, "ann")
		enter(t, l, session|1, "bob")
		c.kill()
		unlinked(t, l)
		l.Submit(session, ann, []*wire.Request{send(99, 5)})
		c.options.TokenRevoked = func(_ parley.Identity, token [16]byte) bool { return token == tokenid.Of("ann") }
		second := c.elect((*leader).succeed)
		s.closedWith(t, session, wire.CloseRevoked)
		l.Submit(session|1, enter(t, l, session|2, "bob"), []*wire.Request{send(1, 6)})
		second.expect("send1")
	})
}

func TestRestoredClusterGetsNoHeldRequests(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		c.options.Term = 10
		c.elect(nil)
		l, s := c.gateway(UplinkOptions{})
		ann := enter(t, l, session, "ann")
		l.Submit(session, ann, []*wire.Request{send(99, 5)})
		c.kill()
		c.options.Term, c.options.Incarnation = 0, func() parley.Incarnation { return 2 }
		second := c.elect((*leader).succeed)
		s.closedWith(t, session, wire.CloseGoingAway)
		l.Submit(session|1, enter(t, l, session|1, "ann"), []*wire.Request{send(1, 5)})
		second.expect("send1")
		if term := l.line(session | 1).opened.term; term != 1 {
			t.Errorf("the new session has term %d", term)
		}
	})
}

func TestRejectedGateways(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newLeaders(t)
		first := c.elect(nil)
		standalone, _ := startUplink(t, c.dial, UplinkOptions{})
		<-standalone.Tried()
		if !errors.Is(standalone.Err(), ErrVersion) {
			t.Errorf("version 1: %v", standalone.Err())
		}
		for i := range uint32(clusterPortsMax) {
			first.hub.owed.at(i).Store(1) // keeps the number in use
		}
		extra, _ := startUplink(t, c.dial, UplinkOptions{Hold: time.Hour})
		<-extra.Tried()
		if !strings.Contains(fmt.Sprint(extra.Err()), "limit of 8191 gateways") || extra.Ready() == nil {
			t.Errorf("gateway 8192: %v", extra.Err())
		}
	})
}

// Leaders die at random moments under pipelined sends, which they store only in order.
func TestFailoversUnderLoad(t *testing.T) {
	strict.Test(t)
	const sessions, window = 4, 1024
	var mu sync.Mutex
	stored := make(map[wire.SessionID]int)
	answer := func(l *leader, r received) {
		var n int
		if _, err := fmt.Sscanf(r.name, "send%d", &n); err != nil {
			t.Error(err)
		}
		mu.Lock()
		defer mu.Unlock()
		switch last := stored[local(r.session)]; {
		case n > last+1:
			l.fail(r, parley.RetryInOrder)
		case n <= last && rand.N(4) == 0:
			l.fail(r, parley.Overloaded) // the queue for receipts is full
		default:
			stored[local(r.session)] = max(n, last)
			l.succeed(r)
		}
	}
	c := newLeaders(t)
	c.address = func() string { return socketPath(t) }
	c.elect(answer)
	l, s := c.gateway(UplinkOptions{})
	var over atomic.Bool
	var clients sync.WaitGroup
	for i := range wire.SessionID(sessions) {
		id, who := session|i, enter(t, l, session|i, fmt.Sprint("user", i))
		replies := func() int { return under(&s.mu, func() int { return len(s.replies[id]) }) }
		clients.Go(func() {
			sent := 0
			for ; !over.Load(); time.Sleep(time.Millisecond) {
				var batch []*wire.Request
				for range min(1+rand.N(400), window-sent+replies()) {
					sent++
					batch = append(batch, send(uint32(sent), 5))
				}
				l.Submit(id, who, batch)
			}
			testenv.Eventually(t, "all replies", func() bool { return replies() >= sent })
			s.mu.Lock()
			defer s.mu.Unlock()
			seen := make([]bool, sent+1)
			for _, m := range s.replies[id] {
				if m.Error != nil || seen[m.ReplyTo] {
					t.Errorf("session %x: failed or repeated reply %v", id, m)
					return
				}
				seen[m.ReplyTo] = true
			}
		})
	}
	for range 20 {
		testenv.Eventually(t, "a link", func() bool { return len(c.current.Load().hub.Stats().Gateways) == 1 })
		time.Sleep(rand.N(20 * time.Millisecond))
		c.kill()
		c.elect(answer)
	}
	over.Store(true)
	clients.Wait()
	if held := l.Stats().HeldBytes; held != 0 {
		t.Errorf("%d bytes are still held", held)
	}
}

// discard is a gateway that ignores replies.
type discard struct{ *sockets }

func (discard) ReplyEncoded(wire.SessionID, []byte) error { return nil }

func TestHoldingDoesNotAllocate(t *testing.T) {
	l := NewUplink(nil, UplinkOptions{Hold: time.Hour})
	l.gateway = discard{newSockets()}
	o := newOutlet(&script{})
	l.out.Store(o)
	l.Opened(session, parley.Identity{}, parley.DeviceID{})
	requests := make([]*wire.Request, 500)
	for i := range requests {
		requests[i] = send(uint32(i+1), 5)
	}
	s, reply := l.line(session), wire.AppendServerMessage(nil, wire.Binary, &wire.ServerMessage{ReplyTo: 1, Sent: &wire.Sent{Seq: 1}})
	allocations := testing.AllocsPerRun(100, func() {
		first := s.alias + 1
		l.Submit(session, parley.Identity{}, requests)
		err := o.writeAll()
		for i := range uint32(len(requests)) {
			err = errors.Join(err, l.holder.reply(s, first+i, reply))
		}
		if err != nil || s.backlog != nil {
			t.Fatalf("%v, with backlog %v", err, s.backlog)
		}
	})
	if allocations > 20 { // the race detector makes sync.Pool drop buffers, which then grow again
		t.Errorf("%v allocations for %d requests", allocations, len(requests))
	}
}
