package engine

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/timing"
)

// pacedLeader is a Replica's proposals, without a store.
type pacedLeader struct {
	Consensus
	*Replica
	announced atomic.Bool
}

func (l *pacedLeader) Proposed() { l.announced.Store(true) }

func (*pacedLeader) Paced() {}

func newPacedLeader() *pacedLeader {
	l := &pacedLeader{Replica: &Replica{e: &Engine{}, elected: 1, term: 1, pace: pace{window: timing.Now()}}}
	l.flushed.Store(&ReplicaCut{HeadSize: 64 << 20})
	l.Start(l)
	return l
}

// propose reports whether Take then returns the commands at once.
func (l *pacedLeader) propose(t *testing.T, commands, size int) bool {
	t.Helper()
	cmds := make([]Command, commands)
	cmds[0].Body = make([]byte, size)
	l.e.intake.Lock()
	err := replicaLog{l.Replica}.Propose(cmds)
	l.e.intake.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	return l.takes(t)
}

func (l *pacedLeader) takes(t *testing.T) bool {
	t.Helper()
	synctest.Wait()
	announced, taken := l.announced.Swap(false), l.Take(1) != nil
	if announced != taken {
		t.Errorf("an entry was announced: %v, but taken: %v", announced, taken)
	}
	return taken
}

// commit does what Feed does for each entry that was taken.
func (l *pacedLeader) commit() {
	l.e.intake.Lock()
	defer l.e.intake.Unlock()
	l.pace.uncommitted = 0
	l.announce()
}

func TestEntryCollectsDuringACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPacedLeader()
		if !l.propose(t, 1, 0) || l.propose(t, 1, 0) {
			t.Fatal("only the entry behind an uncommitted one should wait")
		}
		if l.commit(); !l.takes(t) {
			t.Fatal("an entry waits after the commit")
		}
		l.propose(t, 1, 0)
		if time.Sleep(collectMax); !l.takes(t) {
			t.Fatal("an entry waits for a slow commit without a limit")
		}
		if !l.propose(t, 1, collectBytes) {
			t.Fatal("a large entry waits")
		}
	})
}

func TestEntriesOfAnEmbeddersConsensusNeverWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPacedLeader()
		l.Start(struct{ Consensus }{l})
		for i := range 2 {
			if !l.propose(t, 1, 0) {
				t.Fatalf("entry %d waits", i)
			}
		}
		for i := range 2 {
			if err := (replicaLog{l.Replica}).Propose(make([]Command, 1)); err != nil || l.announced.Swap(false) != (i == 0) {
				t.Fatalf("command %d: only the first should be announced: %v", i, err)
			}
		}
		if l.commit(); l.announced.Load() {
			t.Fatal("Feed calls Proposed")
		}
	})
}

func TestOnlyABusyShardSpacesItsEntries(t *testing.T) {
	for _, c := range []struct {
		name     string
		commands int
		every    time.Duration
		waits    bool
	}{
		{"busy", 4, time.Millisecond, true},
		{"quiet", 2, time.Millisecond, false},
		{"one fast caller", 1, 100 * time.Microsecond, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, waited := newPacedLeader(), false
			for began := time.Now(); time.Since(began) < 2*busyWindow && !waited; time.Sleep(c.every) {
				waited = !l.propose(t, c.commands, 0)
				l.commit()
			}
			if time.Sleep(collectMax); waited != c.waits || waited != l.takes(t) {
				t.Errorf("%s: an entry waited: %v", c.name, waited)
			}
		})
	}
}
