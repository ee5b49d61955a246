package bench

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// short is a run against a fake that takes little more than a second.
func short(f *fake) RunOptions {
	return RunOptions{URL: f.url(), stuckAfter: 10 * time.Second, Scenario: Scenario{
		Users: 6, Connected: 1, Conversations: []Conversations{{2, 7}, {4, 2}}, InFlight: 4, Sizes: []int{40, 200}, Receipts: true, Peak: 1,
		Duration: time.Second, Warmup: 50 * time.Millisecond, Seed: 1,
	}}
}

// steady is a short run that measures for longer than a machine stands still: there is
// something in its figures.
func steady(f *fake) RunOptions {
	o := short(f)
	o.Scenario.Duration = 3 * time.Second
	return o
}

func runOnce(t *testing.T, o RunOptions) *Report {
	t.Helper()
	r, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() {
		strict.Test(t)
	}
	return r
}

func wantNoViolation(t *testing.T, r *Report) {
	t.Helper()
	defer strict.Check(t)
	if r.Failed() {
		t.Fatalf("%v violations: %s", r.Metrics["violations"], strings.Join(r.Violations, "\n"))
	}
	if r.Metrics["messages"] == 0 {
		t.Fatalf("nothing was sent: %v", r.Metrics)
	}
}

func TestClosedLoop(t *testing.T) {
	t.Parallel()
	r := runOnce(t, steady(newFake(t)))
	wantNoViolation(t, r)
	if r.Metrics["marks_per_msg"] == 0 || r.Metrics["ack_ms_p50"] == 0 || r.Metrics["availability_pct"] != 0 {
		t.Errorf("metrics: %v", r.Metrics)
	}
}

// TestOpenLoopSendsWhatTheScheduleWants also proves that a slow server is
// charged for it.
func TestOpenLoopSendsWhatTheScheduleWants(t *testing.T) {
	t.Parallel()
	o := short(newFake(t))
	o.Scenario.InFlight, o.Scenario.Rate = 0, 500
	r := runOnce(t, o)
	wantNoViolation(t, r)
	if sent, want := r.Metrics["messages"], 0.0; sent == want {
		t.Fatal("nothing was sent")
	}
	s, want := newSchedule(o.Scenario.Seed, 500, o.Scenario.Users, 0, newDay(0, time.Second, 1)), 0
	for ok := true; ok; want++ {
		_, ok = s.due(o.Scenario.Warmup + o.Scenario.Duration)
	}
	// The schedule begins elsewhere but has the same gaps.
	if sent := int(r.Metrics["messages"]); sent < want-2 || sent > want+2 {
		t.Errorf("%d messages were sent, the schedule has %d", sent, want)
	}
}

func TestWithoutReceiptsAllIsUnread(t *testing.T) {
	t.Parallel()
	o := short(newFake(t))
	o.Scenario.Receipts = false
	r := runOnce(t, o)
	wantNoViolation(t, r)
	if r.Metrics["marks_per_msg"] != 0 {
		t.Errorf("%v marks a message", r.Metrics["marks_per_msg"])
	}
}

// TestUsersComeAndGo has a third of them connected, each for a tenth of a second.
func TestUsersComeAndGo(t *testing.T) {
	t.Parallel()
	o := steady(newFake(t))
	o.Scenario.Users, o.Scenario.Connected, o.Scenario.Session = 12, 0.4, 100*time.Millisecond
	r := runOnce(t, o)
	wantNoViolation(t, r)
	if r.Metrics["connections"] < 20 || r.Metrics["caught_up"] == 0 || r.Metrics["returners"] == 0 {
		t.Errorf("metrics: %v", r.Metrics)
	}
}

func TestRefusedMessagesAreSentAgainInOrder(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.onRefuse = func(n int) *wire.Error {
		if n%7 == 0 {
			return &wire.Error{Code: uint32(parley.Overloaded), RetryAfterMs: 1}
		}
		return nil
	}
	r := runOnce(t, short(f))
	wantNoViolation(t, r)
	if r.Metrics["refused"] == 0 {
		t.Error("nothing was refused")
	}
	if m := r.Metrics; m["load_refused"] == 0 || m["load_refused"]+m["read_back_refused"] != m["refused"] {
		t.Errorf("refusals by phase: %v", m)
	}
}

func TestLostPushesAreRepaired(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.onPush = func(n int, m *wire.ServerMessage) []*wire.ServerMessage {
		if n%20 == 0 {
			return nil
		}
		return []*wire.ServerMessage{m}
	}
	r := runOnce(t, short(f))
	wantNoViolation(t, r)
	if r.Metrics["caught_up"] == 0 || r.Metrics["pushes_lost"] == 0 {
		t.Errorf("lost %v, read %v", r.Metrics["pushes_lost"], r.Metrics["caught_up"])
	}
}

// TestViolationsAreSeen breaks each promise once, in the middle of a run.
func TestViolationsAreSeen(t *testing.T) {
	t.Parallel()
	const nth = 10 // of those that are sent at once
	once := func(f func(*wire.ServerMessage) []*wire.ServerMessage) func(int, *wire.ServerMessage) []*wire.ServerMessage {
		return func(n int, m *wire.ServerMessage) []*wire.ServerMessage {
			if n == nth {
				return f(m)
			}
			return []*wire.ServerMessage{m}
		}
	}
	for _, c := range []struct {
		name, want string
		breaks     func(*fake)
	}{
		{"a push twice", doubled, func(f *fake) {
			f.onPush = once(func(m *wire.ServerMessage) []*wire.ServerMessage { return []*wire.ServerMessage{m, m} })
		}},
		{"two pushes in the other order", reordered, func(f *fake) {
			held := map[string]*wire.ServerMessage{}
			done := false
			f.onPush = func(n int, m *wire.ServerMessage) []*wire.ServerMessage {
				key := string(m.Message.Conversation) + m.Message.From
				if before := held[key]; before != nil {
					held[key], done = nil, true
					return []*wire.ServerMessage{m, before}
				}
				if n >= nth && !done && len(held) == 0 {
					held[key] = m
					return nil
				}
				return []*wire.ServerMessage{m}
			}
		}},
		{"another sequence in the receipt", gapped, func(f *fake) {
			f.onSent = func(n int, m *wire.ServerMessage) {
				if n == nth {
					m.Sent.Seq += 1 << 30 // which no other message gets, however many there are
				}
			}
		}},
		{"a message that is nowhere", lost, func(f *fake) {
			f.onPush = once(func(*wire.ServerMessage) []*wire.ServerMessage { return nil })
			f.onPage = func(p *wire.Page) { p.Items = nil }
		}},
		{"a receipt that never comes", unanswered, func(f *fake) {
			f.onSent = func(n int, m *wire.ServerMessage) {
				if n == nth {
					m.ReplyTo, m.Sent, m.GoingAway = 0, nil, &wire.GoingAway{}
				}
			}
		}},
		{"another body", altered, func(f *fake) {
			f.onPush = once(func(m *wire.ServerMessage) []*wire.ServerMessage {
				m.Message.Data[len(m.Message.Data)-1] ^= 1
				return []*wire.ServerMessage{m}
			})
		}},
		{"another sender", altered, func(f *fake) {
			f.onPush = once(func(m *wire.ServerMessage) []*wire.ServerMessage {
				m.Message.From += "0"
				return []*wire.ServerMessage{m}
			})
		}},
		{"a refusal for good", refused, func(f *fake) {
			f.onRefuse = func(n int) *wire.Error {
				if n == nth {
					return &wire.Error{Code: uint32(parley.NotMember), Name: "not_member"}
				}
				return nil
			}
		}},
		{"a wrong count", unreadWrong, func(f *fake) { f.onState = func(s *wire.State) { s.Unread++ } }},
		{"a wrong count in a push", unreadWrong, func(f *fake) { f.onTold = func(s *wire.State) { s.Unread++ } }},
		{"a conversation that is listed in place of another", lost, func(f *fake) { f.onSync = func(p *wire.SyncPage) { p.States[0] = p.States[1] } }},
		{"a message that was delivered, and is not in the store", lost, func(f *fake) {
			f.onPage = func(p *wire.Page) {
				p.Items = slices.DeleteFunc(p.Items, func(i *wire.Item) bool { return i.Message.Seq == 2 })
			}
		}},
		{"a page that turns back", reordered, func(f *fake) { f.onPage = func(p *wire.Page) { slices.Reverse(p.Items) } }},
		{"a tick that stays", marksWrong, func(f *fake) {
			f.onState = func(s *wire.State) {
				if s.Peer != nil && s.Peer.Read > 0 {
					s.Peer.Read--
				}
			}
		}},
		{"a watermark that stays", marksWrong, func(f *fake) { f.onState = func(s *wire.State) { s.Read-- } }},
		{"a head beyond what was told", gapped, func(f *fake) { f.onState = func(s *wire.State) { s.Last++ } }},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var r *Report
			for range 3 { // on a slow machine one who waits has read what comes late, and sees another one
				f := newFake(t)
				c.breaks(f)
				o := short(f)
				o.stuckAfter = 2 * time.Second // several end only by it
				if r = runOnce(t, o); r.Failed() && strings.Contains(strings.Join(r.Violations, "\n"), c.want) {
					return
				}
			}
			t.Errorf("want a violation %q, got %q", c.want, r.Violations)
		})
	}
}

func TestServerThatEndsConnections(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.onSent = func(n int, _ *wire.ServerMessage) {
		if n == 5 {
			for _, s := range f.sessions {
				_ = s.socket.Close()
			}
		}
	}
	if r, err := Run(t.Context(), short(f)); err == nil && !r.Failed() {
		t.Error("nobody saw that the connections ended")
	}
}

func TestPairsAreDistinct(t *testing.T) {
	for users := 2; users < 9; users++ {
		seen, of := map[[2]int32]bool{}, make([]int, users)
		for i := range users * (users - 1) / 2 {
			a, b := pair(i, users)
			if a == b || seen[[2]int32{min(a, b), max(a, b)}] {
				t.Fatalf("%d users: pair %d is (%d, %d)", users, i, a, b)
			}
			seen[[2]int32{min(a, b), max(a, b)}] = true
			of[a]++
			of[b]++
		}
		for u, n := range of {
			if n != users-1 {
				t.Errorf("%d users: user %d is in %d pairs", users, u, n)
			}
		}
	}
}
