package shardlog

import (
	"slices"
	"testing"
)

// prune deletes the objects whose names start with a prefix, and forgets the uploads so far.
func (w *world) prune(prefix string) {
	for info, err := range w.Store.List(w.Context(), w.prefix()+prefix) {
		w.must(err)
		w.must(w.Store.Delete(w.Context(), info.Name))
	}
	w.bucket.puts = nil
}

// trim drops all entries but the last n.
func (l *raftLog) trim(n int) { l.entries = l.entries[len(l.entries)-1-n:] }

func (w *world) wantGaps(gaps uint64, notified bool) {
	w.Helper()
	if w.node.Gaps() != gaps || slices.Contains(w.bucket.puts, "erased/stored") != notified {
		w.Errorf("%d gaps and the uploads %q, want %d gaps, and stored erasures: %t", w.node.Gaps(), w.bucket.puts, gaps, notified)
	}
}

func TestGapAfterPruning(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world)
		gaps   uint64
	}{
		"trimmed":         {func(w *world) { w.a.trim(1) }, 1},
		"wholly trimmed":  {func(w *world) { w.a.trim(0) }, 1},
		"forced recovery": {func(w *world) { w.a.elect(3 + 1<<20) }, 1},
		// Without a claim, this cannot be told from a log that was trimmed before the first backup.
		"no mark": {func(w *world) { w.a.trim(1); w.prune(marksDir) }, 0},
		"corrupt mark": {func(w *world) {
			w.a.trim(1)
			w.prune(marksDir)
			w.must(w.put(w.Context(), w.prefix()+marksDir+"x", nil))
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.a.say(1)
			w.ship(2, w.a)
			w.prune("00000/")
			w.a.say(3, 4)
			w.a.elect(3)
			c.change(w)
			w.node = w.newNode()
			w.ship(5, w.a)
			w.wantGaps(c.gaps, true)
		})
	}
}

func TestPruningIsNoGap(t *testing.T) {
	w := newWorld(t)
	c := w.b.split(1, 6)
	c.say(2)
	w.ship(3, w.b, c)
	w.prune("00006/")
	bases := []Base{{Range: w.bases[1].Range, Index: c.Committed(), Term: c.term, Newest: at(3)}}
	bases[0].From, w.bases = 6, bases
	c.trim(0)
	c.elect(4)
	c.say(4)
	w.ship(5, c)
	w.wantGaps(0, false)
	w.want(latest, "6-7: 4")
}

func TestGapBeforeTheFirstPiece(t *testing.T) {
	w := newWorld(t)
	w.bucket.refused = "/00000/"
	for gaps := range uint64(3) { // the first piece of all, and then the first after a gap
		w.a.say(1, 2)
		w.a.trim(1)
		w.bucket.puts = nil
		if err := w.try(w.node, 3, w.a); err == nil {
			t.Fatal("the bucket has taken a piece")
		}
		w.wantGaps(gaps, true)
	}
}
