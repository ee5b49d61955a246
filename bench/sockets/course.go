package sockets

import "time"

// Step is a part of a load with its own rate, in messages per second.
type Step struct {
	Rate     float64
	Duration time.Duration
}

// TickLength is the resolution of a Course.
const TickLength = 100 * time.Millisecond

// InTime is how soon after its scheduled time a message must be acknowledged to count as timely.
const InTime = time.Second

// Course is what clients with Options.SDK have seen since the command "load" or "crowd".
// Other clients have only Causes, since their start.
type Course struct {
	Ticks  []Tick
	Dials  int
	Causes map[string]int // of refused requests and of failed connections
}

// Tick is one TickLength of a Course.
type Tick struct {
	// Of the messages that were scheduled in this tick.
	Offered, Timely int
	Longest         time.Duration // until the acknowledgement

	// Of what happened in this tick.
	Acknowledged, Refused int
	Back                  int // devices of a crowd that have synced and opened their chat
}

// Add adds another tick's counts.
func (t *Tick) Add(other Tick) {
	t.Offered += other.Offered
	t.Timely += other.Timely
	t.Longest = max(t.Longest, other.Longest)
	t.Acknowledged += other.Acknowledged
	t.Refused += other.Refused
	t.Back += other.Back
}

// Add adds the course of another process.
func (c *Course) Add(other Course) {
	for i, t := range other.Ticks {
		c.tick(i).Add(t)
	}
	c.Dials += other.Dials
	for cause, n := range other.Causes {
		c.addCause(cause, n)
	}
}

// Between returns the sum of the ticks from one time up to another.
func (c *Course) Between(from, to time.Duration) (sum Tick) {
	for i := int(from / TickLength); i < min(int(to/TickLength), len(c.Ticks)); i++ {
		sum.Add(c.Ticks[i])
	}
	return sum
}

func (c *Course) tick(i int) *Tick {
	for len(c.Ticks) <= i {
		c.Ticks = append(c.Ticks, Tick{})
	}
	return &c.Ticks[i]
}

func (c *Course) addCause(cause string, n int) {
	if c.Causes == nil {
		c.Causes = map[string]int{}
	}
	c.Causes[cause] += n
}

// Ramp is a rate that changes in steps.
type Ramp struct{ Steps []Step }
