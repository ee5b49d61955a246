package shardlog

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
)

// stop ships like a node that stops, and whose term ended at a second with the last entry of the log.
func (w *world) stop(second int64, l *raftLog) {
	w.Helper()
	node := w.newNode()
	ended := Leader{Source: l, Shard: l.id, Term: l.term, Ended: at(second), Last: l.Committed()}
	w.must(node.Round(w.Context(), at(1000), []Leader{ended}))
	if node.Gaps() > 0 {
		w.Error("the stop counts as a gap")
	}
}

func TestShardsStopOneAfterTheOther(t *testing.T) {
	w := newWorld(t)
	w.ship(1, w.a, w.b)
	w.a.say(2)
	w.stop(3, w.a)
	w.b.say(2, 5)
	w.stop(6, w.b)
	w.want(latest, "0-3: 2 4-7: 2 5")
	w.want(at(3), "0-3: 2 4-7: 2")

	w.a.elect(3)
	w.b.elect(3)
	w.b.say(7, 9)
	w.ship(8, w.a)
	w.ship(10, w.b)
	w.want(latest, "0-3: 2 4-7: 2 5 7 9")

	// A stop does not hide that another log has ended long before.
	w.stop(100, w.b)
	w.wantIncomplete(latest, 0, 8, false)
}

func TestStopAfterALaterLeaderHasShipped(t *testing.T) {
	w := newWorld(t)
	w.ship(1, w.a, w.b)
	w.a.say(2)
	former := &raftLog{term: 2, entries: slices.Clone(w.a.entries)}
	w.a.say(3, 3, 3) // they are committed in the next term, and end its first piece
	w.a.elect(3)
	w.bucket.refused = w.nameOf(&piece{first: 7, last: 7, term: 3, until: at(4).UnixMicro()})
	if err := w.try(w.newNode(), 4, w.a); err == nil {
		t.Fatal("the second piece was not refused")
	}
	w.bucket.refused = ""
	w.stop(2, former)

	w.ship(5, w.a, w.b)
	former.entries = []engine.Entry{former.entries[len(former.entries)-1]}
	w.stop(2, former)
	w.want(latest, "0-3: 2 3 3 3 4-7:")
}

// note leaves the notes of some of the voters x, y and z, which have stopped at a second with a log.
func (w *world) note(second int64, l *raftLog, nodes ...string) {
	for _, n := range nodes {
		address := func(n string) string { return fmt.Sprint(n, l.id) }
		w.must(w.Note(w.Context(), address(n), map[shard.ID]StoppedReplica{l.id: {
			Address: address(n), At: at(second), LastIndex: l.Committed(), LastTerm: l.term,
			Voters: []string{address("x"), address("y"), address("z")},
		}}))
	}
}

func TestWhetherTheLogEndsWithAStop(t *testing.T) {
	for name, c := range map[string]struct {
		after   func(w *world) // the leader x has stopped and shipped
		stopped bool
	}{
		"only the leader has stopped":          {func(*world) {}, false},
		"a majority has stopped":               {func(w *world) { w.note(3, w.a, "y") }, true},
		"a follower has an uncommitted entry":  {func(w *world) { w.a.say(3); w.note(3, w.a, "y") }, true},
		"a successor could not ship":           {func(w *world) { w.a.elect(3); w.a.say(4); w.note(5, w.a, "y", "z") }, false},
		"a successor has shipped":              {func(w *world) { w.a.elect(3); w.stop(5, w.a); w.note(5, w.a, "y") }, true},
		"a voter has started again":            {func(w *world) { w.note(3, w.a, "y"); w.must(w.Note(w.Context(), "y0", nil)) }, false},
		"the same, but could not write a note": {func(w *world) { w.note(3, w.a, "y"); w.a.elect(3); w.ship(50, w.a) }, false},
		"a node that is no voter has stopped":  {func(w *world) { w.note(3, w.a, "other") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.ship(1, w.a, w.b)
			w.a.say(2)
			w.stop(3, w.a)
			w.note(3, w.a, "x")
			c.after(w)
			w.b.say(99)
			w.stop(100, w.b) // long after the other shard
			w.note(100, w.b, "x", "y")
			targets, err := w.Cut(t.Context(), w.bases, latest)
			if _, incomplete := errors.AsType[*IncompleteError](err); incomplete == c.stopped || (err == nil && !Stopped(targets)) {
				t.Errorf("the targets %+v, %v; want the log to end with a stop: %t", targets, err, c.stopped)
			}
			if c.stopped {
				w.want(at(100), "0-3: 2 4-7: 99")
			}
			checked, err := w.Check(t.Context(), 1)
			w.must(errors.Join(append(checked.Faults, err)...))
		})
	}
}

func TestStopFindsAGap(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*raftLog)
		want   error
	}{
		"an election":   {func(l *raftLog) { l.elect(3) }, nil},
		"a recovery":    {func(l *raftLog) { l.elect(2 << 20) }, ErrGap},
		"a trimmed log": {func(l *raftLog) { l.entries = l.entries[len(l.entries)-2:] }, ErrGap},
		"a trimmed end": {func(l *raftLog) { l.entries = l.entries[len(l.entries)-1:] }, ErrGap},
	} {
		w := newWorld(t)
		w.a.say(1)
		w.ship(1, w.a)
		w.a.say(2, 3, 4)
		c.change(w.a)
		w.ship(5, w.a)
		ended := []Leader{{Term: w.a.term, Last: w.a.Committed()}}
		if err := w.CheckReaches(t.Context(), w.bases, ended); !errors.Is(err, c.want) {
			t.Errorf("after %s: got %v, want %v", name, err, c.want)
		}
		w.bases[0].Index, w.bases[0].Term = w.a.Committed(), w.a.term // another backup
		w.must(w.CheckReaches(t.Context(), w.bases, ended))
	}
}
