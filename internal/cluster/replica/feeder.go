package replica

import (
	"fmt"
	"sync"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/oneshot"
)

// feeder queues what the engine is to be given, so that raft never waits for the engine. The
// entries are those of the log, which is limited.
type feeder struct {
	some chan struct{}
	led  uint64 // the last term in which this member was elected; owned by StepFeed

	mu    sync.Mutex // guards below
	steps []step
	timer oneshot.Timer // calls endDelay
}

// step is a committed entry, or else the start or end of a term, or a call.
type step struct {
	entry    engine.Entry
	elected  *Term // it may close heads
	serves   *Term // it may take commands
	resigned bool
	then     func()
}

func (f *feeder) add(s step) {
	f.mu.Lock()
	f.steps = append(f.steps, s)
	f.mu.Unlock()
	f.signal()
}

// followerDelay is how late a follower may apply. No client waits for it, and one wake-up then serves many entries.
const followerDelay = 20 * time.Millisecond

// addLate is add for a step that can wait for followerDelay, or for the next one that cannot.
func (f *feeder) addLate(s step) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.steps = append(f.steps, s)
	f.timer.Start(followerDelay)
}

func (f *feeder) endDelay() {
	f.mu.Lock()
	f.timer.Stop()
	f.mu.Unlock()
	f.signal()
}

func (f *feeder) signal() {
	select {
	case f.some <- struct{}{}:
	default:
	}
}

func (f *feeder) next() (s step, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.steps) == 0 {
		return s, false
	}
	s, f.steps[0] = f.steps[0], step{}
	f.steps = f.steps[1:]
	return s, true
}

func (f *feeder) waiting() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.steps)
}

func (g *Group) feed() {
	for {
		for g.StepFeed() {
		}
		select {
		case <-g.feeder.some:
		case <-g.done:
			return
		}
	}
}

// StepFeed gives the engine one step, and reports whether there was one. It is for manual mode.
func (g *Group) StepFeed() bool {
	if g.opts.Manual && g.replica.Busy() {
		return false
	}
	if split := g.replica.Splitting(); split != nil {
		return g.Err() == nil && g.finishSplit(*split)
	}
	s, ok := g.feeder.next()
	switch {
	case !ok || g.Err() != nil:
		return false
	case s.resigned:
		g.replica.Resign()
	case s.then != nil:
		s.then()
	case s.elected != nil:
		g.feeder.led = s.elected.Number
		g.replica.Elected(s.elected.Number)
	case s.serves != nil:
		g.replica.AfterApply(func() { g.opts.Elected(s.serves) })
	default:
		if err := g.replica.Feed(s.entry); err != nil {
			g.stop(storeError(err))
		}
	}
	return true
}

// storeError marks the failures of an engine that a snapshot repairs.
func storeError(err error) error {
	if engine.IsDamage(err) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}
