package deliver

import "time"

const (
	// pacedAbove is the number of recipients above which a push is paced. No group is that large.
	pacedAbove = 512
	// lagAllowed is how far delivery may fall behind before rooms slow down.
	lagAllowed = 100 * time.Millisecond
	// debtMax limits how long a stall of the process slows rooms down afterwards.
	debtMax = time.Second / 2

	// A burst is no overload. Pacing starts when pushes have been late for burstMax, with no gap of burstGap.
	// It ends when none has been late for calmAfter.
	burstMax  = 2 * time.Second
	burstGap  = time.Second
	calmAfter = 10 * time.Second
)

// linked is implemented by Sockets in other processes; see link.Hub.Lag.
type linked interface {
	Lag() time.Duration
}

// pacer finds out whether a shard's large audiences get more pushes than it can deliver.
// They may take half of the applier's time, and must not queue up on the links to the gateways.
type pacer struct {
	links linked    // may be nil
	paid  time.Time // when other work will have had as much time as the pushes so far

	firstLate, lastLate time.Time // of the latest series of late pushes
}

// pushed records the start and the end of a push. It returns how much longer than usual
// its room must wait for the next message.
func (p *pacer) pushed(start, end time.Time) time.Duration {
	before := max(p.paid.Sub(start), 0)
	lag := min(before+end.Sub(start), debtMax)
	p.paid = end.Add(lag)
	if p.links != nil {
		lag = max(lag, p.links.Lag())
	}
	if lag <= lagAllowed {
		return 0
	}
	if gap := start.Sub(p.lastLate); gap > calmAfter || (gap > burstGap && !p.overloaded()) {
		p.firstLate = end
	}
	p.lastLate = end
	if !p.overloaded() {
		return 0
	}
	return lag - lagAllowed
}

func (p *pacer) overloaded() bool { return p.lastLate.Sub(p.firstLate) >= burstMax }
