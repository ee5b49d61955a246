package engine

import (
	"time"

	"github.com/parleychat/parley/internal/oneshot"
	"github.com/parleychat/parley/internal/timing"
)

// An entry costs every replica a sync and several wake-ups, whatever its size. So the next entry
// collects commands while one is being committed, and a busy shard also spaces its entries out.
// See docs/internals/decisions/0061-fewer-wake-ups.md.
const (
	// collectMax is the longest that an entry waits. From collectBytes on, it does not wait at all.
	collectMax   = 3 * time.Millisecond
	collectBytes = 64 << 10

	// A shard is busy if its last busyWindow had busyCommands, which is several for each collectMax.
	busyWindow   = 100 * time.Millisecond
	busyCommands = 250
)

// paced is a Consensus that allows Take to return nil for up to collectMax while an entry collects
// commands. Proposed is called when the entry is ready, possibly from Feed. Any other Consensus can
// take an entry at once, and gets one call of Proposed when the first is waiting.
type paced interface{ Paced() }

// pace decides when the next entry may be taken. It is guarded by Engine.intake.
type pace struct {
	enabled     bool
	uncommitted int           // entries that Take has returned and Feed has not had
	last        time.Duration // when Take returned one
	timer       oneshot.Timer // calls endCollecting

	window   time.Duration // when the current one began
	commands int           // in it
	busy     bool
	shared   bool // the last entry had several commands; a lone caller would wait in vain
}

// took counts an entry.
func (p *pace) took(commands int) {
	p.timer.Stop()
	p.uncommitted, p.last = p.uncommitted+1, timing.Now()
	if age := p.last - p.window; age >= busyWindow {
		p.busy = time.Duration(p.commands)*busyWindow >= busyCommands*age
		p.window, p.commands = p.last, 0
	}
	p.commands, p.shared = p.commands+commands, commands > 1
}

// collects reports whether the oldest proposal is to wait. If so, Consensus.Proposed follows within collectMax.
func (r *Replica) collects() bool {
	p := &r.pace
	if !p.enabled || r.e.opts.Manual {
		return false
	}
	if p.uncommitted == 0 && (!p.busy || !p.shared) {
		return false
	}
	if len(r.proposals) > 1 || len(r.proposals[0]) >= collectBytes {
		return false
	}
	if p.timer.Armed() {
		return true
	}
	wait := p.last + collectMax - timing.Now()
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
