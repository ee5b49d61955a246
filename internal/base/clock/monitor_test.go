package clock

import (
	"strconv"
	"testing"
	"time"
)

const year = 365 * 24 * time.Hour

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// machine has a wall clock that is wrong by skew.
type machine struct {
	*Monitor
	t                     *testing.T
	elapsed, skew, booted time.Duration
}

func newMachine(t *testing.T, cluster bool) *machine {
	m := &machine{t: t}
	m.Monitor = New(Options{Cluster: cluster, Read: m.clocks})
	return m
}

func (m *machine) clocks() (time.Time, time.Duration) {
	return start.Add(m.elapsed + m.skew), m.elapsed - m.booted
}

// want compares Now and Safe with the true time.
func (m *machine) want(when string, now, safe time.Duration) {
	m.t.Helper()
	truth := start.Add(m.elapsed)
	if n, s := m.Now().Sub(truth), m.Safe().Sub(truth); n != now || s != safe {
		m.t.Errorf("%s: Now is off by %v and Safe by %v, want %v and %v", when, n, s, now, safe)
	}
}

func (m *machine) hear(address string, skew time.Duration) {
	m.Hear(address, Sample{Time: start.Add(m.elapsed + skew).UnixMicro()})
}

// trio is a cluster of three machines.
type trio [3]*machine

func newTrio(t *testing.T) (c trio) {
	for i := range c {
		c[i] = newMachine(t, true)
	}
	c.pass(time.Hour)
	return c
}

// pass lets time pass, and then has the machines report to each other a few times.
func (c trio) pass(d time.Duration) {
	for _, m := range c {
		m.elapsed += d
	}
	for range 3 {
		for _, to := range c {
			for i, from := range c {
				if from != to {
					to.Hear(strconv.Itoa(i), from.Sample())
				}
			}
			to.Check()
		}
	}
}

func (c trio) want(when string, now, safe time.Duration) {
	for _, m := range c {
		m.t.Helper()
		m.want(when, now, safe)
	}
}

func TestRestartsDuringAJumpOfAllClocks(t *testing.T) {
	c := newTrio(t)
	for _, m := range c {
		m.skew = year
	}
	c.pass(time.Second)
	for _, m := range c {
		m.Monitor = New(Options{Cluster: true, Read: m.clocks})
		c.pass(time.Second)
		c.want("during a rolling restart", year, 0)
	}
	c[0].Confirm()
	c.pass(time.Second)
	c[1].want("one node has confirmed it", year, 0)
	c[1].Confirm()
	c.pass(time.Second)
	c.want("a majority has confirmed it", year, year)
}

// A paused virtual machine loses both wall time and uptime. NTP corrects only the first.
func TestPausedMachine(t *testing.T) {
	c := newTrio(t)
	c[0].skew, c[0].booted = -time.Hour, time.Hour
	c.pass(time.Hour)
	if s := c[0].Check(); !s.Far() || s.Held() {
		t.Errorf("after the pause: %+v", s)
	}
	c[0].skew = 0
	c.pass(time.Second)
	c.want("after the correction", 0, 0)

	for _, m := range c { // their host is paused
		m.booted += time.Hour
	}
	c.pass(time.Hour)
	for _, m := range c {
		if s := m.Check(); s.Far() || s.Jump != time.Hour {
			t.Errorf("after a pause of all machines: %+v", s)
		}
	}
	c.want("after a pause of all machines", 0, -time.Hour)
}

func TestJumps(t *testing.T) {
	m := newMachine(t, false)
	m.skew = 30 * time.Second
	m.want("a small step", m.skew, m.skew)
	m.skew = 0
	m.Check()
	m.skew = year
	m.want("a jump ahead", year, 0)
	if got := m.Steady(); !got.Equal(start) {
		t.Errorf("Steady = %v, want %v", got, start)
	}
	m.elapsed += JumpLasts - time.Second
	m.want("before it has lasted", year, 0)
	m.skew = -year
	m.want("a jump back", 0, -year)
	m.elapsed += time.Hour
	m.want("each jump is timed separately", 0, -year)
	m.skew = 0
	if m.Check() != (Status{}) || m.Confirm() != 0 {
		t.Errorf("after the correction: %+v", m.Check())
	}
	m.skew = time.Hour
	if m.Confirm() != time.Hour {
		t.Error("Confirm does not return the jump")
	}
	m.want("confirmed", time.Hour, time.Hour)
	m.skew = year
	m.Check()
	m.elapsed += JumpLasts
	m.want("it has lasted", year, year)
}

func TestRestarts(t *testing.T) {
	for _, c := range []struct {
		name                string
		boot                string
		before, down, after time.Duration // the skews, and the downtime between them
		safe                time.Duration
	}{
		{"long downtime without a reboot", "first", 0, year, 0, 0},
		{"a jump while stopped", "first", 0, time.Minute, 3 * time.Hour, 0},
		{"ordinary downtime", "second", 0, 6 * 24 * time.Hour, 0, 0},
		{"a jump across a reboot", "second", 0, time.Minute, year, -time.Minute},
		{"a reboot during a jump", "second", 3 * time.Hour, time.Minute, 3 * time.Hour, 0},
		{"a reboot that ends a jump", "second", year, time.Minute, 0, 0},
	} {
		m := newMachine(t, false)
		m.elapsed, m.skew = time.Hour, c.before
		r := m.Record("first")
		m.elapsed, m.skew = m.elapsed+c.down, c.after
		if c.boot != "first" {
			m.booted = m.elapsed
		}
		m.Monitor = New(Options{Read: m.clocks})
		m.Resume(r, c.boot)
		m.want(c.name, c.after, c.safe)
	}
}

func TestMajority(t *testing.T) {
	m := newMachine(t, true)
	m.skew = year
	m.Expect("b")
	m.Expect("c")
	m.hear("b", 0)
	if !m.Check().NoMajority || m.Safe().Unix() != 0 {
		t.Errorf("with one other clock: %+v, safe until %v", m.Check(), m.Safe())
	}
	m.hear("c", time.Second)
	if !m.Check().Far() {
		t.Errorf("a year ahead of two others: %+v", m.Check())
	}
	m.want("outvoted", 0, 0)
	if got := m.Agreed(); !got.Equal(start) {
		t.Errorf("Agreed = %v, want %v", got, start)
	}
	m.elapsed += time.Hour
	m.Expect("c")
	m.hear("b", 0)
	m.want("one voter is silent, and the others disagree", 0, -time.Hour)
	m.skew = 0
	m.want("corrected", 0, 0)
	m.skew = year
	m.hear("b", year)
	m.Check()
	m.want("the majority jumps", year, 0)
}

// The zone of d and e is down, so the node hears two of the four clocks of its shards.
func TestMajorityOfEachShard(t *testing.T) {
	m := newMachine(t, true)
	want := func(when string, majority bool) {
		t.Helper()
		if m.Check().NoMajority == majority {
			t.Errorf("%s: %+v", when, m.Check())
		}
	}
	m.AddShard([]string{"", "b", "d"})
	m.AddShard([]string{"", "b", "e"})
	m.Expect("d")
	m.Expect("e")
	m.Expect("b")
	want("no shard has a majority", false)
	m.hear("b", 0)
	want("each shard has two of three", true)
	m.AddShard([]string{"", "d", "e"})
	want("a shard that cannot commit", true)
	remove := m.AddShard([]string{"", "c", "d"})
	m.hear("c", year)
	want("the two running voters of a shard disagree", false)
	remove()
	want("that shard has moved", true)
}

func TestInjectedClockIsFollowed(t *testing.T) {
	now := start
	m := New(Options{Injected: func() time.Time { return now }})
	for _, by := range []time.Duration{year, -2 * year} {
		now = now.Add(by)
		if !m.Now().Equal(now) || m.Safe().Sub(now).Abs() > time.Microsecond || m.Check().Held() {
			t.Errorf("at %v: Now = %v, Safe = %v, %+v", now, m.Now(), m.Safe(), m.Check())
		}
	}
}

func TestSystemClock(t *testing.T) {
	m := New(Options{})
	if n := testing.AllocsPerRun(100, func() { m.Now() }); n != 0 || m.Check().Held() {
		t.Errorf("Now allocates %v times; %+v", n, m.Check())
	}
}

func BenchmarkNow(b *testing.B) {
	for name, now := range map[string]func() time.Time{"monitor": New(Options{}).Now, "system": time.Now} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				now()
			}
		})
	}
}
