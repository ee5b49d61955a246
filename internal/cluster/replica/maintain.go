package replica

import (
	"cmp"
	"fmt"

	"github.com/parleychat/parley/internal/base/mutant"
)

// cutsKept limits the flushed cuts whose entries stay for members that are behind.
const cutsKept = 4

// The steps of replacing the log's files; see engine.Consensus.
const (
	renewalNone = iota
	renewalAsked
	renewalRunning
)

// maintain is the periodic work of a member.
func (g *Group) maintain() error {
	if cut := g.replica.Cut(); cut.Index != g.cuts[len(g.cuts)-1].Index {
		g.cuts = append(g.cuts[max(len(g.cuts)+1-cutsKept, 0):], Digest{cut.Index, ID(cut.Digest)})
	}
	if err := cmp.Or(storeError(g.engine.Err()), g.compareDigests()); err != nil {
		return err
	}
	g.saveHistory(false)
	g.renew()
	g.clearSuspicion()
	if err := g.storage.trim(g.trimmable()); err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	if g.term != nil {
		g.promote()
		g.cutForMembers()
		if g.unfit() {
			g.handOver()
		}
	}
	return nil
}

// renew has the log's files replaced when they hold erased data, or when restarts, each of
// which begins a file, have left too many.
func (g *Group) renew() {
	s := &g.storage
	if s.log.Stats().Files > s.filesMax/2 {
		g.renewal.CompareAndSwap(renewalNone, renewalAsked)
	}
	if g.renewal.CompareAndSwap(renewalAsked, renewalRunning) {
		s.log.Renew()
	} else if s.log.Renewed() && g.renewal.CompareAndSwap(renewalRunning, renewalNone) && s.state.Installed {
		s.state.Installed = false
		s.saveLater()
	}
}

// clearSuspicion records that a suspect member has caught up, so that a restart does not undo it.
func (g *Group) clearSuspicion() {
	if s := &g.storage; s.state.Suspect != 0 && !g.isSuspect() {
		s.state.Suspect, s.state.Damaged = 0, false
		s.saveLater()
	}
}

// trimmable returns the newest flushed cut that all members have reached, as far as cutsKept allows.
func (g *Group) trimmable() uint64 {
	if mutant.On(mutant.ReplicaTrimsPastCut) {
		return g.applied.Index
	}
	if g.replica.Damage() != nil && g.storage.log.Stats().Files < g.storage.filesMax/2 {
		return 0 // the snapshot that repairs the store needs the entries after it
	}
	if len(g.applying) > 0 {
		return 0 // raft has not heard that these entries are applied, and reads them before it campaigns
	}
	needed := min(g.applied.Index, g.shippedUpTo())
	for _, m := range g.members.Members {
		if r := g.peer(m.ID).report; m.ID == g.id {
			continue
		} else if r == nil {
			needed = 0
		} else {
			needed = min(needed, r.Applied)
		}
	}
	index := uint64(0)
	for i, cut := range g.cuts {
		if cut.Index <= needed || (i == 0 && len(g.cuts) == cutsKept) {
			index = cut.Index
		}
	}
	return index
}

// wantsCut reports whether the log has files that only a new cut can free.
func (g *Group) wantsCut() bool { return g.renewal.Load() == renewalRunning }

// cutTicks is the least time between two heads that are closed on request.
const cutTicks = 5 * electionTicks

func (g *Group) cutForMembers() {
	wanted := g.wantsCut()
	for _, m := range g.members.Members {
		r := g.alive(m.ID)
		wanted = wanted || (r != nil && r.WantsCut && !r.Unfit)
	}
	if wanted && g.now >= g.term.cutAt {
		g.term.cutAt = g.now + cutTicks
		g.replica.CloseHead()
	}
}
