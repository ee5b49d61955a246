package clock

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
)

const (
	// Tolerance is by how much two clocks may differ and still agree.
	Tolerance = 10 * time.Second
	// JumpMin is the largest step of the reference that is followed at once.
	JumpMin = time.Minute
	// JumpLasts is how long a jump must last to be accepted without an operator.
	JumpLasts = 24 * time.Hour
)

// Options configure a Monitor. The zero value watches the system clock of a standalone server.
type Options struct {
	// Cluster makes the majority of the voters the reference; see Monitor.Expect.
	Cluster bool
	// Read returns the wall clock and the uptime. Default: the system's.
	Read func() (wall time.Time, uptime time.Duration)
	// Injected replaces the wall clock with one that its owner moves on purpose. Timestamps follow
	// it, and its steps are not jumps. In a cluster, deletion still needs a majority.
	Injected func() time.Time
}

// Status is the result of a check.
type Status struct {
	Offset     time.Duration `json:"offset_ns,omitempty"` // of the wall clock from the majority; 0 without one
	NoMajority bool          `json:"no_majority,omitempty"`
	Jump       time.Duration `json:"jump_ns,omitempty"`   // of the reference from the steady time; 0 if there is none
	Lasted     time.Duration `json:"lasted_ns,omitempty"` // of that jump
}

// Far reports whether the wall clock disagrees with a majority.
func (s Status) Far() bool { return s.Offset.Abs() > Tolerance }

// Held reports whether the safe time may lag behind the timestamps.
func (s Status) Held() bool { return s.NoMajority || s.Jump != 0 }

// A timeline is a clock, given as its reading at uptime 0 in microseconds since 1970.
type timeline int64

func timelineOf(t time.Time, uptime time.Duration) timeline {
	return timeline(t.UnixMicro() - uptime.Microseconds())
}

func (l timeline) at(uptime time.Duration) time.Time {
	return time.UnixMicro(int64(l) + uptime.Microseconds())
}

// correct returns the wall clock, unless the timeline is set and disagrees with it.
func (l timeline) correct(wall time.Time, uptime time.Duration) time.Time {
	if l == 0 || timelineOf(wall, uptime).since(l).Abs() <= Tolerance {
		return wall
	}
	return l.at(uptime)
}

// since saturates at 146 years, so that the result can be negated or added to another.
func (l timeline) since(other timeline) time.Duration {
	const limit = 1 << 62 / 1000
	return time.Duration(min(max(l-other, -limit), limit)) * time.Microsecond
}

// Monitor watches the clock of one node. Its methods may be called from any goroutine.
type Monitor struct {
	opts   Options
	system *system // nil with Options.Read

	// Timelines; 0 until there has been a reference.
	stamps atomic.Int64 // of Now
	agreed atomic.Int64 // of Agreed; only in a cluster

	mu       sync.Mutex // guards below
	voters   map[string]voter
	shards   map[string]electorate
	steady   timeline      // 0 until there has been a reference
	jumped   timeline      // the reference during a jump, else 0
	jumpedAt time.Duration // the uptime at its start
	safe     time.Time     // at the last check that had a reference
}

// New returns a monitor. In a cluster, nothing is safe to delete until a majority has been heard.
func New(o Options) *Monitor {
	m := &Monitor{opts: o, voters: make(map[string]voter), shards: make(map[string]electorate), safe: time.UnixMicro(0)}
	if o.Read == nil {
		m.system = newSystem()
		m.opts.Read = m.system.read
	}
	m.Check()
	return m
}

func (m *Monitor) read() (wall time.Time, uptime time.Duration) {
	wall, uptime = m.opts.Read()
	if m.opts.Injected != nil {
		wall = m.opts.Injected()
	}
	return wall, uptime
}

// Now returns the time for timestamps. It reads the system clock once and takes no lock.
func (m *Monitor) Now() time.Time {
	if m.opts.Injected != nil {
		return m.opts.Injected()
	}
	wall, uptime := m.opts.Read()
	stamps := timeline(m.stamps.Load())
	if (!m.opts.Cluster && timelineOf(wall, uptime) > stamps) || mutant.On(mutant.ClockStampsAlone) {
		return wall
	}
	return stamps.correct(wall, uptime)
}

// Agreed returns the wall clock, or the majority's time if the two disagree. It takes no lock.
func (m *Monitor) Agreed() time.Time { return timeline(m.agreed.Load()).correct(m.read()) }

// Safe returns a time that has certainly passed. It stands still while a cluster has no majority.
func (m *Monitor) Safe() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.check()
	return m.safe
}

// Steady returns the time without a jump that is not accepted yet. Unlike Safe, it keeps running.
func (m *Monitor) Steady() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.check()
	if m.jumped == 0 {
		return m.Now()
	}
	_, uptime := m.read()
	return m.steady.at(uptime)
}

// Check compares the clocks.
func (m *Monitor) Check() Status {
	if m.system != nil {
		m.system.countSleep()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.check()
}

// Confirm accepts the current jump, and returns its size, or 0 if there is none.
func (m *Monitor) Confirm() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	jump := m.check().Jump
	if jump != 0 {
		m.steady = m.jumped
		m.check()
	}
	return jump
}

func (m *Monitor) check() (s Status) {
	wall, uptime := m.read()
	own := timelineOf(wall, uptime)
	reference := own
	if m.opts.Cluster {
		agreed, voters, ok := m.majority(own, uptime)
		if !ok && !mutant.On(mutant.ClockDeletesAlone) {
			return Status{NoMajority: true}
		} else if ok {
			reference = agreed
			m.followVoters(reference, voters, uptime)
		}
	}
	s.Offset = own.since(reference)
	if !s.Far() {
		reference = own
	}
	if m.accepts(reference, uptime) {
		m.steady, m.jumped = reference, 0
	} else {
		s.Jump, s.Lasted = reference.since(m.steady), uptime-m.jumpedAt
	}
	stamps := m.steady
	if m.opts.Cluster {
		stamps = max(stamps, reference)
		m.agreed.Store(int64(reference))
	}
	m.stamps.Store(int64(stamps))
	m.safe = min(reference, m.steady).at(uptime)
	if m.opts.Injected != nil && wall.Before(m.safe) {
		m.safe = wall // its timestamps do not follow the majority
	}
	return s
}

// accepts reports whether the steady time follows the reference, and otherwise times the jump.
func (m *Monitor) accepts(reference timeline, uptime time.Duration) bool {
	if m.steady == 0 || m.opts.Injected != nil || reference.since(m.steady).Abs() <= JumpMin || mutant.On(mutant.ClockJumpAccepted) {
		return true
	}
	if m.jumped == 0 || reference.since(m.jumped).Abs() > JumpMin {
		m.jumpedAt = uptime
	}
	m.jumped = reference
	return uptime-m.jumpedAt >= JumpLasts
}
