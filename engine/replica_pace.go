package engine

import (
	"time"

	"github.com/parleychat/parley/internal/base/oneshot"
	"github.com/parleychat/parley/internal/base/timing"
)

// collectMax is the longest that an entry collects commands while the previous one is being
// committed. On a busy shard it also waits for the commit interval.
const collectMax = 3 * time.Millisecond

// paced is a Consensus that allows Take to return nil while an entry collects commands. Proposed is
// called when the entry is ready, possibly from Feed. Any other Consensus can take an entry at
// once, and gets one call of Proposed when the first is waiting.
type paced interface{ Paced() }

// pace decides when the next entry may be taken. It is guarded by Engine.intake.
type pace struct {
	enabled     bool
	uncommitted int           // entries that Take has returned and Feed has not had
	timer       oneshot.Timer // calls endCollecting
}

// took counts an entry.
func (r *Replica) took() {
	r.pace.timer.Stop()
	r.pace.uncommitted++
	r.e.countCommit()
}

// collects reports whether the oldest proposal is to wait. If so, Consensus.Proposed follows.
func (r *Replica) collects() bool {
	p := &r.pace
	if !p.enabled || r.e.opts.Manual || len(r.proposals) > 1 || len(r.proposals[0]) >= collectBytes {
		return false
	}
	gap := r.e.interval.current()
	if p.uncommitted > 0 {
		gap = max(gap, collectMax)
	}
	wait := r.e.interval.last + gap - timing.Now()
	if wait <= 0 {
		return false
	}
	p.timer.Start(wait)
	return true
}

func (r *Replica) endCollecting() {
	r.e.intake.Lock()
	defer r.e.intake.Unlock()
	r.pace.timer.Stop()
	r.announce()
}

// announce tells a paced consensus protocol if Take has an entry.
func (r *Replica) announce() {
	if r.pace.enabled && len(r.proposals) > 0 && !r.collects() {
		(*r.consensus.Load()).Proposed()
	}
}
