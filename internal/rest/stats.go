package rest

import "sync/atomic"

type counters struct{ requests, overloaded, failed atomic.Uint64 }

// Stats tells what the interface has done, and how near its limit is.
type Stats struct {
	Requests   uint64
	Overloaded uint64 // refused: too many at once, or too many of their caller
	Failed     uint64 // met an error without a code

	Running, RunningMax int // requests that are carried out
}

// Stats returns the counts so far.
func (a *API) Stats() Stats {
	return Stats{
		Requests: a.counters.requests.Load(), Overloaded: a.counters.overloaded.Load(), Failed: a.counters.failed.Load(),
		Running: a.ordinary.running.Used(), RunningMax: a.ordinary.limit.Max,
	}
}
