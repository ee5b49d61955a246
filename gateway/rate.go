package gateway

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/wire"
)

// rate is a bound over time.
type rate struct {
	each  float64       // nanoseconds that one takes
	burst time.Duration // that may be used up at once
}

// newRate allows so many a second, and so many at once.
func newRate(perSecond, atOnce int) rate {
	each := float64(time.Second) / float64(perSecond)
	return rate{each, time.Duration(each * float64(atOnce))}
}

// rates bound what comes of a session, or of a user by all of his.
type rates struct{ requests, bytes rate }

// meter is the moment until which what came has used up a rate. It is all that
// there is to remember, so that an idle session holds 8 bytes for a bound.
type meter time.Duration

// meters belong to the poller.
type meters struct{ requests, bytes meter }

// charge is what a frame takes of one bound.
type charge struct {
	meter   *meter
	cost    time.Duration
	burst   time.Duration
	refused *atomic.Uint64
}

func (m *meter) charge(r rate, n int, refused *atomic.Uint64) charge {
	return charge{m, min(time.Duration(r.each*float64(n)), r.burst), r.burst, refused}
}

// named is how many marks, members, users, ranges, messages and files some requests name: each is as much work as a
// request.
func named(requests []*wire.Request) (n int) {
	for _, r := range requests {
		switch {
		case r.Send != nil:
			n += len(r.Send.Media)
		case r.Acknowledge != nil:
			n += len(r.Acknowledge.Marks)
		case r.Create != nil:
			n += len(r.Create.Members)
		case r.ChangeMembers != nil:
			n += len(r.ChangeMembers.Add) + len(r.ChangeMembers.Remove) + len(r.ChangeMembers.Ban) + len(r.ChangeMembers.Unban)
		case r.Presence != nil:
			n += len(r.Presence.Users)
		case r.Profiles != nil:
			n += len(r.Profiles.Users)
		case r.Delete != nil:
			n += len(r.Delete.Ranges)
		case r.Report != nil:
			n += len(r.Report.Seqs)
		}
	}
	return n
}

// weight is how many requests one counts as. To read and to answer one in JSON
// takes that many times the processor, which all sessions share.
func weight(p wire.Subprotocol) int {
	if p == wire.JSON {
		return 10
	}
	return 1
}

// after is what the meter will show once this is paid.
func (c *charge) after(now time.Duration) time.Duration {
	return max(time.Duration(*c.meter), now) + c.cost
}

// allow asks every bound over time for a frame and the requests in it: it goes
// through whole or not at all, and what does not is charged to no bound. A client
// that goes on with what is refused does not listen, and is closed.
func (c *session) allow(requests, bytes int) bool {
	s, now, cost := c.server, c.now, time.Duration(0)
	charges := [...]charge{
		c.meters.requests.charge(s.sessionRates.requests, requests, &s.counters.rate),
		c.meters.bytes.charge(s.sessionRates.bytes, bytes, &s.counters.byteRate),
		c.user.meters.requests.charge(s.userRates.requests, requests, &s.counters.userRate),
		c.user.meters.bytes.charge(s.userRates.bytes, bytes, &s.counters.userByteRate),
	}
	for i := range charges {
		a := &charges[i]
		if a.after(now) > now+a.burst {
			a.refused.Add(uint64(requests))
			c.exceed(a)
			return false
		}
		cost = max(cost, a.cost)
	}
	for i := range charges {
		*charges[i].meter = meter(charges[i].after(now))
	}
	c.excess = max(c.excess-cost, 0)
	return true
}

// exceed counts what was refused against what went through. Where it is more by a
// whole burst, the session ends.
func (c *session) exceed(a *charge) {
	c.excess += a.cost
	if c.excess > a.burst {
		c.refuse(wire.CloseTooManyRequests, "rate limit exceeded repeatedly")
		c.server.counters.floods.Add(1)
	}
}
