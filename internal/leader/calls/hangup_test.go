package calls

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// With Redis, LiveKit goes on listing the participants of a node that has crashed. Here they simply stay connected.
func TestCallThatAllHaveLeftDuringAnOutageIsOver(t *testing.T) {
	notices := map[string]func(*world){
		"the next round": func(w *world) { w.pollAfter(pollEvery) },
		"the next call":  func(w *world) { equal(w.t, "the open call", w.do(w.cem, check, 0).Seq, 0) },
	}
	for name, notice := range notices {
		for leader, failOver := range map[string]bool{"the same leader": false, "a new leader": true} {
			t.Run(name+" of "+leader, func(t *testing.T) {
				w := newWorld(t, parley.Group)
				seq, seats := w.call(w.ann, w.bob)
				w.pollAfter(pollEvery)
				w.media.Down.Store(true)
				if failOver {
					w.failOver()
				}
				w.do(w.ann, leave, seq)
				w.do(w.bob, leave, seq)
				w.media.Down.Store(false)
				notice(w)
				w.expect(seq, rules.PhaseEnded)
				w.pollAfter(pollEvery)
				w.expectOut(seats...)
			})
		}
	}
}

func TestCallGoesOnForThoseWhomANewLeaderDidNotKnow(t *testing.T) {
	w := newWorld(t, parley.Group)
	seq, _ := w.call(w.ann, w.bob, w.cem)
	w.media.Down.Store(true)
	w.failOver()
	w.do(w.ann, leave, seq)
	w.pollAfter(pollEvery)
	w.media.Down.Store(false)
	equal(t, "the open call", w.do(w.ann, check, 0).Seq, seq)
	w.pollAfter(emptyTime)
	w.expect(seq, rules.PhaseActive)
}
