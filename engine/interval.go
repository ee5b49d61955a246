package engine

import (
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

// A commit costs a sync and several wake-ups, on every replica and whatever its size. So a busy
// store spaces its commits out. See docs/internals/decisions/0061-fewer-wake-ups.md.
const (
	commitIntervalMax = 40 * time.Millisecond

	// A commit of collectBytes waits for nothing.
	collectBytes = 64 << 10

	// A store is busy if its last busyWindow had busyCommands, not counting receipts.
	busyWindow   = 100 * time.Millisecond
	busyCommands = 20

	// intervalRest is how long commits are not spaced out after that has only held up the senders.
	intervalRest = 3 * time.Second
)

// receipts is a Machine with commands that only answer others, and so say nothing of how many senders there are.
type receipts interface{ IsReceipt(*Command) bool }

// interval decides whether commits are Options.CommitInterval apart. It is guarded by Engine.intake.
type interval struct {
	length   time.Duration
	receipts receipts // may be nil
	authors  authors  // may be nil

	last      time.Duration // of the previous commit
	collected int           // commands since then, without receipts
	window    intervalWindow
	applies   bool
	restUntil time.Duration // it does not apply before this
	commits   uint32
	senders   waitingSenders

	// For a log that is not replicated.
	bytes int           // of the bodies that wait for the next write
	full  chan struct{} // gets a value when they reach collectBytes
	timer *time.Timer   // owned by the committer
}

// intervalWindow describes the commands of one busyWindow, without receipts.
type intervalWindow struct {
	began    time.Duration
	commands int
	late     int  // of those, the ones that came over half an interval after a commit
	shared   bool // some commit had several proposals, which a lone sender's never has
}

func newInterval(o *Options, m Machine) interval {
	now := timing.Now()
	v := interval{last: now, restUntil: now, window: intervalWindow{began: now}, full: make(chan struct{}, 1)}
	if !o.Manual {
		v.length = min(max(o.CommitInterval, 0), commitIntervalMax)
	}
	v.receipts, _ = m.(receipts)
	v.authors, _ = m.(authors)
	return v
}

// current returns the time between commits, which is 0 unless the store is busy.
func (v *interval) current() time.Duration {
	if v.applies {
		return v.length
	}
	return 0
}

// proposed counts the commands of a batch with that Origin.
func (v *interval) proposed(origin uint64, cmds []Command, now time.Duration) {
	if v.length == 0 {
		return
	}
	n, before := 0, v.bytes
	for i := range cmds {
		v.bytes += len(cmds[i].Body)
		if v.receipts == nil || !v.receipts.IsReceipt(&cmds[i]) {
			n++
		}
	}
	if before < collectBytes && v.bytes >= collectBytes && len(v.full) == 0 {
		v.full <- struct{}{}
	}
	w := &v.window
	w.shared = w.shared || (n > 0 && v.collected > 0)
	w.commands += n
	v.collected += n
	late := now-v.last > v.length/2
	if late {
		w.late += n
	}
	if v.applies && n > 0 && v.holdsUp(origin, &cmds[0], late) {
		v.applies, v.restUntil = false, now+intervalRest
	}
}

// holdsUp reports whether the sender of a command waits for each acknowledgement. Callers without an origin,
// such as those of REST, are watched both together and by author.
func (v *interval) holdsUp(origin uint64, c *Command, late bool) bool {
	if v.senders.proposed(origin, v.commits, late) {
		return true
	}
	return origin == 0 && v.authors != nil && v.senders.proposed(v.authors.AuthorOf(c), v.commits, late)
}

// countCommit tells the interval and the statistics of a commit.
func (e *Engine) countCommit() {
	if e.interval.applies {
		e.stats.spacedCommits.Add(1)
	}
	e.interval.committed()
}

// committed counts a commit, and at the end of a window decides whether the interval applies in the next.
func (v *interval) committed() {
	v.last, v.collected = timing.Now(), 0
	v.commits++
	w := v.window
	age := v.last - w.began
	if age < busyWindow {
		return
	}
	// Half of the commands of independent senders are late. Senders who wait for their
	// acknowledgements all return early, and the rest of the interval only holds them up.
	if v.applies && w.late < max(busyCommands/4, w.commands/8) {
		v.restUntil = v.last + intervalRest
	}
	busy := time.Duration(w.commands)*busyWindow >= busyCommands*age
	v.applies = busy && w.shared && v.last >= v.restUntil
	v.window = intervalWindow{began: v.last}
}

// commitThenWait passes a durable group of a log that is not replicated to the applier, and then
// waits for the interval. The log writes nothing meanwhile, so its next group collects commands.
func (e *Engine) commitThenWait(c commit) {
	v := &e.interval
	if v.length == 0 {
		e.hand(c)
		return
	}
	e.intake.Lock()
	e.countCommit()
	wait := v.current()
	e.intake.Unlock()
	e.hand(c)
	if wait > 0 {
		v.sleep(wait)
	}
	e.intake.Lock()
	defer e.intake.Unlock()
	v.bytes = 0
	if len(v.full) > 0 {
		<-v.full
	}
}

func (v *interval) sleep(d time.Duration) {
	if v.timer == nil {
		v.timer = time.NewTimer(d)
	} else {
		v.timer.Reset(d)
	}
	select {
	case <-v.timer.C:
	case <-v.full:
		v.timer.Stop()
	}
}
