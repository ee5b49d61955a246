package replica

import (
	"math"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// A leader's node uploads committed entries to a backup location; see package shardlog. All members
// keep what it has not uploaded, as they do for a member that is behind, so that the next leader can.

// shipping is shared with the goroutine that uploads.
type shipping struct {
	committed, shipped atomic.Uint64
}

// trimsUnshipped is a fault that TestUnshippedEntriesOutlastTheLeader catches.
const trimsUnshipped mutant.Name = "replica-trims-unshipped"

// Log returns the group, for the methods of this file.
func (t *Term) Log() *Group { return t.group }

// End waits until the term is over. It returns an entry after which the term has acknowledged none,
// and when it ended. The group's log can still be read after the group is closed.
func (t *Term) End() (last uint64, at time.Time) {
	<-t.done
	return t.last, t.ended
}

// Final returns what a member had when its group was closed.
func (g *Group) Final() (h Holding, suspect bool) {
	return Holding{ID: g.id, Last: g.storage.tail, Members: g.members}, g.isSuspect()
}

// Committed returns the last entry that was handed to the store.
func (g *Group) Committed() uint64 { return g.shipping.committed.Load() }

// Shipped says that the entries up to an index are uploaded. It wakes a resting group only if its
// members can now trim a head.
func (g *Group) Shipped(index uint64) {
	if before, cut := g.shipping.shipped.Swap(index), g.replica.Cut().Index; before < cut && cut <= index {
		g.do(func() { g.rest.since = g.now })
	}
}

// ReadCommitted returns entries from after an index up to a committed one, of about size bytes, and
// the index and term of the one before them. It starts later if the log was trimmed. The data must
// not be changed. It does not wake the group.
func (g *Group) ReadCommitted(after, upTo uint64, size int) (previous engine.Entry, entries []engine.Entry) {
	for log := g.storage.MemoryStorage; ; { // until no trim comes in between
		first, _ := log.FirstIndex() // it never fails
		previous.Index = max(after, first-1)
		term, err := log.Term(previous.Index)
		var read []*pb.Entry
		if err == nil && previous.Index < upTo {
			read, err = log.Entries(previous.Index+1, upTo+1, uint64(size))
		}
		if now, _ := log.FirstIndex(); err != nil && now != first {
			continue
		}
		for _, e := range read {
			entries = append(entries, engine.Entry{Index: e.GetIndex(), Term: e.GetTerm()})
			if e.GetType() == pb.EntryNormal {
				entries[len(entries)-1].Data = e.GetData()
			}
		}
		previous.Term = term
		return previous, entries
	}
}

// shippedUpTo returns the last entry that shipping no longer needs.
func (g *Group) shippedUpTo() uint64 {
	if !g.opts.Ships || mutant.On(trimsUnshipped) {
		return math.MaxUint64
	}
	index := g.shipping.shipped.Load()
	for _, m := range g.members.Members {
		if r := g.peer(m.ID).report; r != nil {
			index = max(index, r.Shipped)
		}
	}
	return index
}

// holdTicks limits awaitsShipping, so that a failing backup location holds up no repair.
const holdTicks = 5 * electionTicks

// awaitsShipping reports whether a learner should not vote yet. Its log starts at its snapshot, so as
// the leader it could not upload the entries before that.
func (g *Group) awaitsShipping(learner ID) bool {
	p, shipped := g.peer(learner), g.shippedUpTo()
	if shipped == 0 || len(p.report.Cuts) == 0 || p.report.Cuts[0].Index <= shipped {
		return false
	}
	if p.heldAt == 0 {
		p.heldAt = g.now
	}
	return g.now-p.heldAt < holdTicks
}
