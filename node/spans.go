package node

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/base/tracing"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/rest"
)

// sampler makes spans of a share of the messages.
type sampler struct {
	leader   func() *shardLeader              // returns nil on a follower
	leaderOf func(engine.Sample) *shardLeader // if set, it finds the leader of a message's shard
	logger   *slog.Logger
	exporter *tracing.Exporter
	every    int
	samples  chan engine.Sample
	settling chan settling
	dropped  atomic.Uint64 // samples
	stop     context.CancelFunc
	loops    sync.WaitGroup
}

// settling is a message that becomes spans once its writes have left.
type settling struct {
	engine.Sample
	way chat.Way
}

const (
	settleAfter = time.Second // by then what is to leave has left, or is late

	// samplesMax is how many settle at once, and so how many a second become spans: which
	// writes took one is looked up among all of that second.
	samplesMax = 100
)

// openSampler is nil where no spans are wanted.
func openSampler(c *Config, current func() *shardLeader) *sampler {
	if c.TraceShare <= 0 || !tracing.Wanted() {
		return nil
	}
	e, err := tracing.Open()
	if err != nil {
		// OTEL_* variables are often set for a whole cluster, and tracing is optional.
		c.Logger.Warn("tracing is disabled; check the OTEL_EXPORTER_OTLP_* variables", "err", err)
		return nil
	}
	return &sampler{
		leader: current, logger: c.Logger, exporter: e, every: int(min(math.Round(1/c.TraceShare), math.MaxInt32)),
		samples: make(chan engine.Sample, samplesMax), settling: make(chan settling, samplesMax),
	}
}

// sampled is called by the applier.
func (s *sampler) sampled(m engine.Sample) {
	select {
	case s.samples <- m:
	default:
		s.dropped.Add(1)
	}
}

// start begins to look up what was sampled. The store is open.
func (s *sampler) start() {
	if s == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.stop = cancel
	s.loops.Go(func() { s.lookUp(ctx) })
	s.loops.Go(func() { s.export(ctx) })
}

// lookUp finds the times of messages at once: only those of the newest are remembered.
func (s *sampler) lookUp(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-s.samples:
			l := s.leader()
			if s.leaderOf != nil {
				l = s.leaderOf(m)
			}
			if l == nil {
				continue
			}
			w, err := l.service.Way(ctx, m.Tenant, m.Conversation, m.Seq)
			if err != nil || !w.Timed { // of another kind
				s.dropped.Add(1)
				continue
			}
			select {
			case s.settling <- settling{m, w}:
			default:
				s.dropped.Add(1)
			}
		}
	}
}

// export makes spans of messages, each when it has settled.
func (s *sampler) export(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-s.settling:
			select {
			case <-ctx.Done():
				return
			case <-time.After(m.way.Timing.Told + settleAfter - timing.Now()):
			}
			s.exporter.Add(s.spansOf(&m))
		}
	}
}

// close sends what there is. The store is still open.
func (s *sampler) close() error {
	if s == nil {
		return nil
	}
	if s.stop != nil {
		s.stop()
		s.loops.Wait()
	}
	if err := s.exporter.Close(); err != nil {
		s.logger.Warn("cannot export trace spans", "err", err)
	}
	return nil
}

func (s *sampler) stats() tracing.Stats {
	if s == nil {
		return tracing.Stats{}
	}
	all := s.exporter.Stats()
	all.Dropped += s.dropped.Load()
	return all
}

func (s *sampler) spansOf(m *settling) *tracing.Message {
	var p rest.Passages
	if l := s.leader(); l != nil && l.gateway != nil {
		p = l.passages(&m.way)
	}
	t := &m.way.Timing
	began := timing.Date(t.Asked)
	out := &tracing.Message{Tenant: uint32(m.Tenant), Conversation: m.Conversation.String(), Seq: uint64(m.Seq), Sessions: len(p.Left)}
	add := func(name string, from, to time.Duration) {
		out.Stages = append(out.Stages, tracing.Stage{Name: name, From: began.Add(from - t.Asked), To: began.Add(to - t.Asked)})
	}
	if p.Reading > 0 {
		add("socket in", p.Reading, p.Read)
		add("decode", p.Read, t.Asked)
	}
	add("admission", t.Asked, t.Proposed)
	add("log", t.Proposed, t.Writing)
	add("sync", t.Writing, t.Durable)
	add("apply", t.Durable, t.Applied)
	add("fan-out", t.Applied, t.Told)
	if n := len(p.Left); n > 0 {
		add("socket out", t.Told, max(t.Told, p.Left[n-1].Left))
	}
	return out
}
