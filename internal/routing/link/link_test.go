package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func done(h *Hub) func(wire.SessionID, *wire.Request) {
	return func(session wire.SessionID, r *wire.Request) {
		h.Reply(session, &wire.ServerMessage{ReplyTo: r.Id, Done: &wire.Done{}})
	}
}

func send(id uint32, stream uint64) *wire.Request {
	return &wire.Request{Id: id, Send: &wire.Send{Conversation: make([]byte, 16), Stream: stream, Number: id, Kind: wire.Kind_KIND_TEXT, Text: "hi"}}
}

// Two gateways, one store: requests are answered, pushes reach whom they are for
// and one gateway once, hints their sessions.
func TestTraffic(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		defer p.stop()
		p.store.answer = done(p.hub)
		one, a := startUplink(t, dialer(path), UplinkOptions{Name: "one"})
		two, b := startUplink(t, dialer(path), UplinkOptions{Name: "two", Stats: func() []byte { return []byte("{}") }})
		testenv.Eventually(t, "both are there", func() bool { return one.Err() == nil && two.Err() == nil })
		ann := enter(t, one, 1<<32|5, "ann")
		testenv.Eventually(t, "her first session", func() bool { return p.hub.Online(ann.User, 0) })
		bob := enter(t, two, 1<<32|5, "bob")
		enter(t, two, 2<<32|6, "ann")

		one.Submit(1<<32|5, ann, []*wire.Request{send(1, 10), send(2, 10)})
		two.Submit(1<<32|5, bob, []*wire.Request{send(3, 11)})
		testenv.Eventually(t, "all are answered", func() bool {
			return under(&a.mu, func() bool { return len(a.replies[1<<32|5]) == 2 }) && under(&b.mu, func() bool { return len(b.replies[1<<32|5]) == 1 })
		})
		testenv.Eventually(t, "her second session", func() bool { return len(p.hub.Sessions(ann.User, nil)) == 2 })
		p.hub.Push([]parley.UserID{ann.User, bob.User, userOf("cem")}, 0, &wire.ServerMessage{Message: &wire.Message{Text: "x"}})
		sessions := p.hub.Sessions(ann.User, nil)
		if !p.hub.Online(ann.User, sessions[0]) || p.hub.Online(bob.User, p.hub.Sessions(bob.User, nil)[0]) || p.hub.Online(userOf("cem"), 0) {
			t.Errorf("who is here: %x", sessions)
		}
		p.hub.Push([]parley.UserID{ann.User}, sessions[0], &wire.ServerMessage{Message: &wire.Message{Text: "y"}})
		p.hub.Hint(sessions, &wire.ServerMessage{Done: &wire.Done{}})
		p.hub.EndDevice(ann.User, parley.DeviceID{3}, wire.CloseRevoked, "r")
		p.hub.Flush()
		testenv.Eventually(t, "pushes", func() bool {
			x := under(&a.mu, func() bool {
				return len(a.devices) == 1 && slices.Equal(a.pushes[ann.User], []string{"x"}) && a.hints[1<<32|5] == 1
			})
			return x && under(&b.mu, func() bool {
				return len(b.devices) == 1 && slices.Equal(b.pushes[ann.User], []string{"x", "y"}) && slices.Equal(b.pushes[bob.User], []string{"x"}) && b.hints[2<<32|6] == 1
			})
		})
		if _, ok := p.hub.Device(sessions[0]); !ok {
			t.Error("a session has no device")
		}
		one.Ended(1<<32|5, ann, parley.DeviceID{})
		testenv.Eventually(t, "the end of a session", func() bool { return len(p.hub.Sessions(ann.User, nil)) == 1 })
		testenv.Eventually(t, "figures", func() bool {
			s := p.hub.Stats()
			return len(s.Gateways) == 2 && string(s.Gateways[slices.IndexFunc(s.Gateways, func(g GatewayStats) bool { return g.Name == "two" })].Stats) == "{}"
		})
	})
}

// When the store's process goes, what it left unanswered is answered, and so is
// what comes before the next one; which hears of the sessions before anything else,
// and after a while of what they watch.
func TestStoreGoesAndComes(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		l, s := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		ann := enter(t, l, 1<<32, "ann")
		watch := &wire.Request{Id: 1, Watch: &wire.Watch{Conversations: [][]byte{make([]byte, 16)}}}
		l.Submit(1<<32, ann, []*wire.Request{watch, send(2, 10)})
		testenv.Eventually(t, "the requests", func() bool { return under(&p.store.mu, func() bool { return len(p.store.submitted) == 2 }) })
		p.stop()
		if n := p.store.present(); n != 0 {
			t.Errorf("%d users are left at a hub that has closed", n)
		}
		l.Submit(1<<32, ann, []*wire.Request{send(3, 10)})
		testenv.Eventually(t, "refusals", func() bool { return under(&s.mu, func() bool { return len(s.replies[1<<32]) == 3 }) })
		refused := slices.SortedFunc(slices.Values(s.replies[1<<32]), func(a, b *wire.ServerMessage) int { return int(a.ReplyTo) - int(b.ReplyTo) })
		for i, m := range refused {
			code := parley.Code(m.Error.GetCode())
			known := code == parley.Unavailable || i == 2 && code == parley.Overloaded // the last one may not have left
			if m.ReplyTo != uint32(i+1) || !known || m.Error.RetryAfterMs == 0 {
				t.Errorf("answer %d: %v", i, m)
			}
		}
		if _, _, _, err := l.Authenticate(t.Context(), "bob", &wire.Device{}); !errors.Is(err, parley.Unavailable) {
			t.Errorf("a login without a store: %v", err)
		}

		testenv.Eventually(t, "the end of the link", func() bool { return l.Err() != nil })
		began := time.Now()
		p = startProcess(t, path, HubOptions{}, nil)
		defer p.stop()
		p.store.answer = done(p.hub)
		testenv.Eventually(t, "a second link", func() bool { return l.Err() == nil })
		l.Submit(1<<32, ann, []*wire.Request{send(2, 10)})
		late := time.Since(began) >= watchAfter // the machine stood still: either may be first
		testenv.Eventually(t, "the resend", func() bool { return under(&s.mu, func() bool { return len(s.replies[1<<32]) == 4 }) })
		testenv.Eventually(t, "what is watched", func() bool { return under(&p.store.mu, func() bool { return len(p.store.submitted) == 2 }) })
		if got := p.store.submitted; !slices.Equal(got, []uint32{2, 0}) && !(late && slices.Equal(got, []uint32{0, 2})) || p.store.resumed != 1 {
			t.Errorf("%d resumed, requests %d", p.store.resumed, got)
		}
		if under(&s.mu, func() int { return s.lost }) != 1 {
			t.Error("the clients were not told that they may have missed something")
		}
	})
}

// A store that was restored has another history: its sessions begin anew.
func TestRestoredStore(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		incarnation := parley.Incarnation(1)
		o := HubOptions{Incarnation: func() parley.Incarnation { return incarnation }}
		p := startProcess(t, path, o, nil)
		l, s := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		enter(t, l, 1<<32, "ann")
		for _, incarnation = range []parley.Incarnation{1, 2} {
			p.stop()
			testenv.Eventually(t, "the end", func() bool { return l.Err() != nil })
			p = startProcess(t, path, o, nil)
			testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
			if code := under(&s.mu, func() wire.CloseCode { return s.ended[1<<32] }); (code != 0) != (incarnation == 2) {
				t.Errorf("incarnation %d: closed with %v", incarnation, code)
			}
		}
		p.stop()
	})
}

// A device that was shut out while its gateway had no link does not come back.
func TestRevokedMeanwhile(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		l, s := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		ann := enter(t, l, 1<<32, "ann")
		p.stop()
		p = startProcess(t, path, HubOptions{}, &store{resume: func(parley.DeviceID) error { return parley.Revoked }})
		defer p.stop()
		testenv.Eventually(t, "the end of the session", func() bool { return under(&s.mu, func() bool { return s.ended[1<<32] == wire.CloseRevoked }) })
		l.Submit(1<<32, ann, []*wire.Request{send(1, 1)})
		l.Ended(1<<32, ann, parley.DeviceID{})
		enter(t, l, 2<<32, "bob") // behind all of it
		if n := p.store.present(); n != 1 || len(p.store.submitted) > 0 {
			t.Errorf("%d users, requests %d", n, p.store.submitted)
		}
	})
}

// Of two sessions with one outbox, in two gateways, the younger stays, whichever
// sends last.
func TestClaim(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		defer p.stop()
		p.store.answer = done(p.hub)
		for _, last := range []string{"older", "younger"} {
			one, a := startUplink(t, dialer(path), UplinkOptions{})
			two, b := startUplink(t, dialer(path), UplinkOptions{})
			testenv.Eventually(t, "both are there", func() bool { return one.Err() == nil && two.Err() == nil })
			ann := enter(t, one, 1<<32, last)
			for at := sinceBoot(); sinceBoot() == at; { // sessions are ordered by this clock, which is not simulated
				runtime.Gosched()
			}
			enter(t, two, 1<<32, last)
			first, second, sa, sb := one, two, a, b
			if last == "older" {
				first, second, sa, sb = two, one, b, a
			}
			first.Submit(1<<32, ann, []*wire.Request{send(1, 5)})
			testenv.Eventually(t, "an answer", func() bool { return under(&sa.mu, func() bool { return len(sa.replies[1<<32]) == 1 }) })
			second.Submit(1<<32, ann, []*wire.Request{send(2, 5)})
			testenv.Eventually(t, "the end of the older", func() bool { return under(&a.mu, func() bool { return a.ended[1<<32] == wire.CloseReplaced }) })
			if last == "younger" {
				testenv.Eventually(t, "an answer", func() bool { return under(&sb.mu, func() bool { return len(sb.replies[1<<32]) == 1 }) })
			}
			one.Submit(1<<32, ann, []*wire.Request{send(99, 5)})
			enter(t, one, 2<<32, "behind it")
			if under(&p.store.mu, func() bool { return slices.Contains(p.store.submitted, 99) }) {
				t.Error("something of the older one was taken behind the younger")
			}
		}
	})
}

// A gateway that does not read has its pushes dropped, learns of it, and is cut
// when replies wait.
func TestSlowGateway(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{PushBytesMax: 4 << 20, ReplyBytesMax: 8 << 20}, nil)
		defer p.stop()
		l, s := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		ann := enter(t, l, 1<<32, "ann")
		testenv.Eventually(t, "a session", func() bool { return p.hub.Online(ann.User, 0) })
		push := &wire.ServerMessage{Message: &wire.Message{Text: string(make([]byte, 1<<20))}}
		s.mu.Lock() // it reads no more
		for p.hub.Stats().PushesDropped == 0 {
			p.hub.Push([]parley.UserID{ann.User}, 0, push)
			p.hub.Flush()
		}
		s.mu.Unlock()
		testenv.Eventually(t, "word of the loss", func() bool { return under(&s.mu, func() bool { return s.lost == 1 }) })
		s.mu.Lock()
		session := p.hub.Sessions(ann.User, nil)[0]
		for p.hub.Stats().Cut == 0 {
			p.hub.Reply(session, push)
			p.hub.Flush()
		}
		s.mu.Unlock()
		testenv.Eventually(t, "the next link", func() bool { return p.hub.Stats().Links == 2 })
	})
}

// Behind a push that was dropped the gateway gets none before it is told so, also where there
// is room again: a client would take what was lost as known.
func TestNoPushBeforeWordOfALostOne(t *testing.T) {
	strict.Test(t)
	here, there := net.Pipe()
	defer func() { _ = here.Close(); _ = there.Close() }()
	p := newPort(NewHub(HubOptions{PushBytesMax: 1000, Logger: quiet}), here, here)
	push := func() (taken bool) {
		before := p.out.waiting()
		p.push([]parley.UserID{{1}}, 0, make([]byte, 700))
		return p.out.waiting() > before
	}
	write := func() (first kind) { // all that waits
		b := p.out.take()
		first = kind(b[lengthSize])
		p.out.mu.Lock()
		defer p.out.mu.Unlock()
		p.out.wroteLocked(b)
		return first
	}
	if taken := [...]bool{push(), push(), push()}; taken != [...]bool{true, true, false} {
		t.Fatal("the third push is the first for which there is no room")
	}
	write()
	b, _ := p.out.begin(kindReply, always)
	p.out.end(append(b, make([]byte, 700)...))
	p.tellLost() // too much waits for that
	if push() {
		t.Error("a push was taken before word of the lost one")
	}
	write()
	p.tellLost()
	if !push() {
		t.Error("no push is taken behind word of the lost one")
	}
	if first := write(); first != kindLost {
		t.Errorf("a frame of kind %d came before word of the loss", first)
	}
}

// Logins of which nobody waits any more, or no session came, leave nobody behind.
func TestLoginsThatCameToNothing(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		gate := make(chan struct{})
		p := startProcess(t, path, HubOptions{UserSessionsMax: 2}, &store{login: func(_ context.Context, token string) error {
			if token == "slow" {
				<-gate
			}
			if token == "wrong" {
				return fmt.Errorf("login: %w", parley.BadToken)
			}
			return nil
		}})
		defer p.stop()
		l, _ := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(10*time.Millisecond, cancel)
		if _, _, _, err := l.Authenticate(ctx, "slow", &wire.Device{}); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		close(gate)
		if _, _, _, err := l.Authenticate(t.Context(), "wrong", &wire.Device{}); !errors.Is(err, parley.BadToken) {
			t.Error(err)
		}
		who, _, _, err := l.Authenticate(t.Context(), "full", &wire.Device{})
		if err != nil {
			t.Fatal(err)
		}
		l.Ended(0, who, parley.DeviceID{})
		testenv.Eventually(t, "nobody is left", func() bool { return p.store.present() == 0 })
		enter(t, l, 1<<32, "ann")
		enter(t, l, 1<<32|1, "ann")
		if _, _, _, err := l.Authenticate(t.Context(), "ann", &wire.Device{}); !errors.Is(err, parley.Overloaded) {
			t.Errorf("a third session: %v", err)
		}
	})
}

// A place is free before its session is told to have ended. Who takes it at once ends
// the session of before, which is told a moment later.
func TestPlaceTakenAtOnce(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		defer p.stop()
		l, _ := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		ann := enter(t, l, 1<<32|5, "ann")
		bob := enter(t, l, 2<<32|5, "bob")
		l.Ended(1<<32|5, ann, parley.DeviceID{})
		enter(t, l, 3<<32, "cem") // behind all of it
		testenv.Eventually(t, "cem is there", func() bool { return p.hub.Online(userOf("cem"), 0) })
		if p.hub.Online(ann.User, 0) || !p.hub.Online(bob.User, 0) || p.store.present() != 2 {
			t.Errorf("ann is here: %v, bob: %v, users: %d", p.hub.Online(ann.User, 0), p.hub.Online(bob.User, 0), p.store.present())
		}
	})
}

// Many sessions watch when the store comes back. It is not told of all at once, and
// those that it refuses for want of room are told again.
func TestManyWatchAgain(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		l, _ := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		const sessions = 3 * watchesAtOnce
		for i := range wire.SessionID(sessions) {
			who := enter(t, l, 1<<32|i, fmt.Sprint("user", i))
			l.Submit(1<<32|i, who, []*wire.Request{{Id: 1, Watch: &wire.Watch{Conversations: [][]byte{make([]byte, 16)}}}})
		}
		p.stop()

		next := &store{}
		tries, done := make(map[wire.SessionID]int), 0
		next.answer = func(session wire.SessionID, r *wire.Request) { // one goroutine calls it
			if tries[session]++; tries[session] == 1 {
				next.hub.Reply(session, &wire.ServerMessage{Error: &wire.Error{Code: uint32(parley.Overloaded)}})
				return
			}
			next.hub.Reply(session, nil)
			next.mu.Lock()
			done++
			next.mu.Unlock()
		}
		p = startProcess(t, path, HubOptions{}, next)
		defer p.stop()
		testenv.Eventually(t, "all that is watched", func() bool { return under(&next.mu, func() bool { return done == sessions }) })
	})
}

// The longest answer that there is goes through: the members of the largest group,
// with the longest names.
func TestLongestAnswer(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		defer p.stop()
		all := &wire.Members{Members: make([]*wire.Member, 10_000)}
		for i := range all.Members {
			all.Members[i] = &wire.Member{User: strings.Repeat("u", 128), Name: strings.Repeat("n", 100), Picture: strings.Repeat("p", 512), Delivered: 1 << 60, Read: 1 << 60}
		}
		p.store.answer = func(session wire.SessionID, r *wire.Request) {
			p.hub.Reply(session, &wire.ServerMessage{ReplyTo: r.Id, Members: all})
		}
		l, s := startUplink(t, dialer(path), UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		ann := enter(t, l, 1<<32, "ann")
		l.Submit(1<<32, ann, []*wire.Request{{Id: 1, Members: &wire.ListMembers{Conversation: make([]byte, 16)}}})
		testenv.Eventually(t, "an answer", func() bool { return under(&s.mu, func() bool { return len(s.replies[1<<32]) == 1 }) })
		if m := s.replies[1<<32][0]; len(m.Members.GetMembers()) != len(all.Members) {
			t.Errorf("answered with %v", m.Error)
		}
	})
}

// A device is shut out while its gateway has no link. Its session ends with the next
// one, also where the client has given the device no name, and the store knows it by
// its token alone. Who logs in again behind that stays.
func TestShutOutWithoutALink(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		p := startProcess(t, path, HubOptions{}, nil)
		defer p.stop()
		gate := newDurableMutex()
		c := &cutter{path: path}
		l, s := startUplink(t, func(ctx context.Context) (net.Conn, error) {
			gate.Lock()
			defer gate.Unlock()
			return c.dial(ctx)
		}, UplinkOptions{})
		testenv.Eventually(t, "a link", func() bool { return l.Err() == nil })
		ann := enter(t, l, 1<<32, "ann")
		enter(t, l, 1<<32|1, "bob")
		gate.Lock()
		c.cut()
		testenv.Eventually(t, "the end of the link", func() bool { return !p.hub.Online(ann.User, 0) && l.Err() != nil })
		p.hub.EndDevice(ann.User, parley.DeviceID{}, wire.CloseRevoked, "r")
		gate.Unlock()
		testenv.Eventually(t, "the end of the session", func() bool { return under(&s.mu, func() bool { return s.ended[1<<32] == wire.CloseRevoked }) })
		enter(t, l, 2<<32|2, "ann")
		enter(t, l, 2<<32|3, "cem") // behind it
		testenv.Eventually(t, "cem is there", func() bool { return p.hub.Online(userOf("cem"), 0) })
		if ended := under(&s.mu, func() int { return len(s.ended) }); ended != 1 {
			t.Errorf("%d sessions were ended", ended)
		}
	})
}

// An answer that is longer than a frame may be is refused, and the link of all the others stays.
func TestAnswerLargerThanAFrame(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		s := &store{}
		s.answer = func(session wire.SessionID, r *wire.Request) {
			m := &wire.ServerMessage{ReplyTo: r.Id}
			if r.History != nil {
				m.Page = &wire.Page{Items: []*wire.Item{{Message: &wire.Message{Text: strings.Repeat("x", frameMax)}}}}
			}
			s.hub.Reply(session, m)
		}
		p := startProcess(t, path, HubOptions{}, s)
		defer p.stop()
		l, g := startUplink(t, dialer(path), UplinkOptions{})
		<-l.Joined()
		ann, bob := enter(t, l, 1, "ann"), enter(t, l, 2, "bob")
		l.Submit(1, ann, []*wire.Request{{Id: 1, History: &wire.History{Conversation: make([]byte, 16)}}})
		l.Submit(2, bob, []*wire.Request{{Id: 2, Sync: &wire.Sync{}}})
		testenv.Eventually(t, "both are answered", func() bool {
			return under(&g.mu, func() bool { return len(g.replies[1]) == 1 && len(g.replies[2]) == 1 })
		})
		refused, answered := under(&g.mu, func() parley.Code { return parley.Code(g.replies[1][0].GetError().GetCode()) }), under(&g.mu, func() bool { return g.replies[2][0].Error == nil })
		if refused != parley.TooLarge || !answered || l.Err() != nil || l.Stats().Links != 1 {
			t.Errorf("answered with %v, and another session %v; the link: %v", refused, answered, l.Err())
		}
	})
}

// What concerns all gateways while one enters comes behind the first frame that it gets.
func TestDeviceIsShutOutWhileAGatewayEnters(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		path := network.Address()
		s := &store{}
		var once sync.Once
		p := startProcess(t, path, HubOptions{Incarnation: func() parley.Incarnation {
			once.Do(func() { s.hub.EndDevice(userOf("eve"), parley.DeviceID{1}, wire.CloseRevoked, "revoked") }) // at this moment
			return 1
		}}, s)
		defer p.stop()
		l, _ := startUplink(t, dialer(path), UplinkOptions{})
		if <-l.Tried(); l.Err() != nil {
			t.Error(l.Err())
		}
	})
}
