package sockets

import (
	"time"

	"github.com/parleychat/parley/wire"
)

// course records a Course.
type course struct {
	Course
	began time.Duration
}

func (c *course) at(t time.Duration) *Tick { return c.tick(int(max(t-c.began, 0) / TickLength)) }

func (c *course) count(cause string) { c.addCause(cause, 1) }

func (c *course) acknowledged(scheduled, now time.Duration) {
	c.at(now).Acknowledged++
	t := c.at(scheduled)
	t.Longest = max(t.Longest, now-scheduled)
	if now-scheduled <= InTime {
		t.Timely++
	}
}

func (c *clients) countRefusal(request string, e *wire.Error) {
	c.tally.Refused++
	c.course.count(request + "_" + e.Name)
}

// broken handles a connection that has ended without a close code.
func (c *clients) broken(u *client) {
	if u.state < in {
		c.course.count("dial_closed")
	} else {
		c.course.count("session_closed")
	}
	c.dropped(u)
}

// rate returns the rate at the time of the next message, or 0 after the last step.
func (c *clients) rate() float64 {
	if c.Ramp == nil {
		return c.Rate
	}
	end := c.course.began
	for _, s := range c.Ramp.Steps {
		end += s.Duration
		if c.next < end {
			return s.Rate
		}
	}
	return 0
}
