package gateway

import (
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/shed"
	"github.com/parleychat/parley/wire"
)

// pollersMax limits Options.Pollers.
const pollersMax = 32

// lane is one poller with the state that its reads and writes use.
type lane struct {
	poller   *poller      // set by Start
	thread   atomic.Int32 // of the poller; 0 until it runs
	flusher  flusher
	input    shed.Input
	passages passages

	requests, frames, writes, bytes atomic.Uint64 // for Stats

	// Owned by the poller.
	decoder  wire.RequestDecoder
	gathered []*wire.Request // of the read that is being handled
	inflater inflater
	deflater deflater

	partialBytes int // what its sessions hold of incomplete messages
}

func newLanes(count int) []*lane {
	lanes := make([]*lane, count)
	for i := range lanes {
		lanes[i] = new(lane)
		lanes[i].passages.reads.Max, lanes[i].passages.writes.Max = readsMax, writesMax
	}
	return lanes
}

// laneOf returns the lane of all sessions of a user. Their shared rate meters have no lock, and claim
// needs the reads of an old and a new connection in one order.
func (s *Server) laneOf(u parley.UserID) *lane {
	return s.lanes[int(crc32.ChecksumIEEE(u[:])>>1)%len(s.lanes)]
}

// startPollers starts the poller of every lane, or none.
func (s *Server) startPollers() error {
	pollers := make([]*poller, 0, len(s.lanes))
	for _, l := range s.lanes {
		p, err := openPoller(s, l)
		if err != nil {
			for _, started := range pollers {
				started.stop()
			}
			return err
		}
		pollers = append(pollers, p)
	}
	for _, p := range pollers {
		p.lane.poller = p
		p.lane.flusher.start(func() { p.post(task{kind: taskFlush}) })
	}
	return nil
}

// stop writes the close frames, ends the streams, and stops the poller.
func (l *lane) stop() {
	if l.poller == nil {
		return
	}
	for l.flusher.waits() {
		l.flusher.ask()
		l.poller.barrier()
	}
	l.poller.stop()
}

// wrote counts one write.
func (l *lane) wrote(frames, bytes int) {
	l.writes.Add(1)
	l.frames.Add(uint64(frames)) //nolint:gosec // a count
	l.bytes.Add(uint64(bytes))   //nolint:gosec // a length
}

// addLaneStats adds what each lane counts for itself.
func (s *Server) addLaneStats(stats *Stats) {
	stats.Pollers, stats.Overloaded = len(s.lanes), s.Overloaded()
	for i, l := range s.lanes {
		stats.Requests += l.requests.Load()
		stats.Frames += l.frames.Load()
		stats.Writes += l.writes.Load()
		stats.Bytes += l.bytes.Load()
		stats.PollerCPUs[i] = threadCPU(l.thread.Load())
		stats.PollerCPU += stats.PollerCPUs[i] / time.Duration(len(s.lanes))
		stages := l.passages.stats()
		stats.Stages.In.Merge(&stages.In)
		stats.Stages.Decode.Merge(&stages.Decode)
		stats.Stages.Out.Merge(&stages.Out)
	}
}

// Overloaded returns Stats.Overloaded without a lock or a system call.
func (s *Server) Overloaded() bool {
	return slices.ContainsFunc(s.lanes, func(l *lane) bool { return l.input.Overload.Raised() })
}
