package send

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// The marks of these tests are refused, so that a reply shows when they were appended.

func TestMarksWaitForALimitedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, out := newPath(t, 8)
		expect := func(what string, n int, wait time.Duration) {
			t.Helper()
			began := time.Now()
			p.Submit(1, parley.Identity{}, []*wire.Request{marks(n)})
			if e := <-out; parley.Code(e.GetCode()) != parley.NotMember || time.Since(began) != wait {
				t.Errorf("%s: got %v after %v, want a wait of %v", what, e, time.Since(began), wait)
			}
		}
		expect("many marks", waitingMarksMax, 0)
		expect("a few marks", waitingMarksMax-1, marksWait)
		expect("after a wait for nothing", 1, 0)
		time.Sleep(marksRest)
		expect("after the rest", 1, marksWait)
		time.Sleep(marksRest)
		p.Close()
		time.Sleep(marksRest)
		expect("after Close", 1, 0)
	})
}

func TestWaitingMarksAreReleased(t *testing.T) {
	send := &wire.Request{Id: 1, Send: &wire.Send{Conversation: make([]byte, 16), Stream: 1, Number: 1, Kind: wire.Kind_KIND_TEXT, Text: "x"}}
	synctest.Test(t, func(t *testing.T) {
		p, out := newPath(t, 8)
		p.opts.Divert = func(wire.SessionID, parley.Identity, *wire.Request) (bool, error) { return false, nil }
		p.opts.Other = func(wire.SessionID, parley.Identity, *wire.Request) error {
			if len(out) == 0 {
				t.Error("a later request has passed the marks")
			}
			return nil
		}
		for _, c := range []struct {
			name    string
			release func()
			replies int
		}{
			{"a send", func() { p.Submit(2, parley.Identity{}, []*wire.Request{send}) }, 2},
			{"another request", func() { p.Submit(1, parley.Identity{}, []*wire.Request{{Badge: &wire.GetBadge{}}}) }, 1},
			{"more marks", func() { p.Submit(2, parley.Identity{}, []*wire.Request{marks(waitingMarksMax - 1)}) }, 2},
			{"Close", p.Close, 1},
		} {
			p.Submit(1, parley.Identity{}, []*wire.Request{marks(1)})
			if synctest.Wait(); len(out) > 0 {
				t.Fatal("the marks did not wait")
			}
			c.release()
			if synctest.Wait(); len(out) != c.replies || p.Stats().Submissions != 0 {
				t.Fatalf("after %s: %d replies, %d submissions in flight", c.name, len(out), p.Stats().Submissions)
			}
			for range c.replies {
				<-out
			}
			time.Sleep(marksWait * 3 / 2) // the timer ends, and no rest follows
		}
	})
}
