package gateway

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

var subprotocols = []wire.Subprotocol{wire.Binary, wire.JSON}

// encoded is a message as another process sends it.
func encoded(m *wire.ServerMessage) []byte { return wire.AppendServerMessage(nil, wire.Binary, m) }

// What comes encoded reaches a client like what does not, in either subprotocol.
func TestEncodedMessagesArrive(t *testing.T) {
	for _, p := range subprotocols {
		t.Run(p.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
				b.submit = func(wire.SessionID, parley.Identity, []*wire.Request) {} // answered below
				f, other := connect(t, s, "ann", p, time.Time{}), connect(t, s, "ann", wire.Binary, time.Time{})
				bob := connect(t, s, "bob", p, time.Time{})
				f.request(getState(7))

				check := func(err error) {
					t.Helper()
					if err != nil {
						t.Error(err)
					}
				}
				check(s.ReplyEncoded(f.session.id, encoded(&wire.ServerMessage{ReplyTo: 7, Done: &wire.Done{}})))
				check(s.PushEncoded([]parley.UserID{user("ann"), user("nobody")}, other.session.id, encoded(message(5))))
				typing := encoded(&wire.ServerMessage{Typing: &wire.Typing{Conversation: conversation, User: "bob"}})
				check(s.HintEncoded([]wire.SessionID{f.session.id, 12345}, typing))
				check(s.ReplyEncoded(12345, encoded(message(1)))) // gone: nothing happens
				s.Flush()
				synctest.Wait()

				got := f.got()
				if len(got) != 3 || got[0].ReplyTo != 7 || got[1].Message.GetSeq() != 5 || got[2].Typing.GetUser() != "bob" {
					t.Errorf("got %v", got)
				}
				if n := f.session.unanswered.Load(); n != 0 {
					t.Errorf("%d requests are unanswered", n)
				}
				if a, b := other.got(), bob.got(); len(a)+len(b) > 0 {
					t.Errorf("who was not meant got %v and %v", a, b)
				}
				if stats := s.Stats(); stats.Pushes != 1 || stats.Hints != 1 {
					t.Errorf("stats %+v", stats)
				}
				time.Sleep(checkAfter + tick) // and no longer: a heartbeat behind the check has one more
				synctest.Wait()
				if got := f.got(); len(got) != 1 || got[0].Check.GetPushes() != 1 {
					t.Errorf("instead of a check of one push: %v", got)
				}
				closeFake(t, s, b, f, other, bob)
			})
		})
	}
}

// What cannot be read is an error where it has to be translated.
func TestEncodedMessagesAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
		f := connect(t, s, "ann", wire.JSON, time.Time{})
		for name, err := range map[string]error{
			"reply": s.ReplyEncoded(f.session.id, []byte("nonsense")),
			"push":  s.PushEncoded([]parley.UserID{user("ann")}, 0, []byte("nonsense")),
			"hint":  s.HintEncoded([]wire.SessionID{f.session.id}, []byte("nonsense")),
		} {
			if err == nil {
				t.Errorf("a %s of nonsense was taken", name)
			}
		}
		closeFake(t, s, b, f)
	})
}

// After PushesLost every client learns that it lacks a push, and about a thousand a
// second do, so that not all sync at once.
func TestLostPushesAreToldInTurn(t *testing.T) {
	strict.Test(t)
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{})
		const count = 2000
		fakes := make([]*fake, count)
		for i := range fakes {
			fakes[i] = connect(t, s, "user"+string(rune('一'+i)), wire.Binary, time.Time{})
		}
		s.Push([]parley.UserID{fakes[0].session.who.User}, 0, message(1))
		s.PushesLost()
		start := time.Now()
		told := make([]time.Duration, count)
		for since := time.Duration(0); since < 6*time.Second; since = time.Since(start) {
			time.Sleep(tick)
			synctest.Wait()
			for i, f := range fakes {
				for _, m := range f.got() {
					if m.Check.GetPushes() > 0 && told[i] == 0 {
						told[i] = time.Since(start)
					}
				}
			}
		}
		slices.Sort(told)
		if told[0] == 0 || told[count-1] > checkAfter+2*time.Second+3*tick {
			t.Errorf("the first was told after %v, the last after %v", told[0], told[count-1])
		}
		for second := range 5 {
			from, to := time.Duration(second)*time.Second, time.Duration(second+1)*time.Second
			n := 0
			for _, at := range told {
				if at >= from && at < to {
					n++
				}
			}
			if n > 1300 {
				t.Errorf("%d were told within the second from %v", n, from)
			}
		}
		closeFake(t, s, b, fakes...)
	})
}
