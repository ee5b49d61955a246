package bench

import (
	"context"
	"runtime/metrics"
	"time"
)

// usage is what the machine and the two processes have used so far.
type usage struct {
	at          time.Time
	harness     time.Duration      // CPU
	server      time.Duration      // CPU; 0 without a server of ours
	machine     time.Duration      // CPU of everybody
	written     uint64             // bytes that the server gave to its disk
	metrics     map[string]float64 // of the server; nil where unknown
	allocations uint64             // of the harness
	way         map[string]*stageTimes
	pid         int // of the server that way is of
}

// used reads what processes have used; s may be nil.
func (s *Server) used() (usage, error) {
	u, err := readUsage(s.pid())
	if s != nil {
		u.server += s.past.server
		u.written += s.past.written
	}
	return u, err
}

// usage reads everything; s may be nil.
func (s *Server) usage(ctx context.Context) (usage, error) {
	u, err := s.used()
	if err != nil {
		return u, err
	}
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:objects"}}
	metrics.Read(sample)
	if sample[0].Value.Kind() == metrics.KindUint64 {
		u.allocations = sample[0].Value.Uint64()
	}
	u.metrics = s.metrics(ctx)
	u.pid, u.way = s.pid(), s.way(ctx)
	return u, nil
}
