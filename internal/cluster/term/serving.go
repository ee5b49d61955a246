package term

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
)

// Layers are the services that a node runs while it leads a shard.
type Layers interface {
	// Routes returns the handler for gateways, tools and other leaders. It is called once, before
	// the methods below.
	Routes() http.Handler

	// NeedsEvents reports whether a consumer needs the event outbox, and EnableEvents turns that on.
	NeedsEvents() bool
	EnableEvents(context.Context) error
	// StopEvents stops the consumers, and logs their positions.
	StopEvents()

	// Drain ends the links to gateways and the service, and refuses new requests.
	Drain() error
	// Close waits for the requests in flight, and stops the rest.
	Close() error
}

// Start starts the layers, and returns the leader's service with them. After an error none runs.
type Start func(*Serving) (*chat.Service, Layers, error)

// Serving is one run of a term's layers.
type Serving struct {
	// Set before Start is called.
	Term    *Term
	Table   *valuestore.Table
	Peers   *shard.Peers
	Context context.Context // ends when the layers stop
	Logger  *slog.Logger    // names the shard, unless that is shard 0

	// What Start has returned.
	Service *chat.Service
	Layers  Layers

	// Recovering is set by Layers.Routes if the handler serves no clients until a recovery has finished.
	Recovering bool

	handler http.Handler
	cancel  context.CancelFunc

	raised      atomic.Int64 // the rules version that maintain has enabled
	eventsTried atomic.Bool  // maintain has turned on the events that the leader needs
}

func (t *Term) start(layers Start) (s *Serving, err error) {
	e := t.Store.Engine()
	s = &Serving{Term: t, Table: valuestore.NewTable(e, t.Term), Logger: t.options.Logger}
	s.Peers = t.options.Calls.lead(engine.Owned(e), e.Partitions())
	s.Context, s.cancel = context.WithCancel(t.Context)
	if t.Store.ID != shard.Meta {
		s.Logger = s.Logger.With("shard", t.Store.ID)
	}
	s.Service, s.Layers, err = layers(s)
	if err != nil {
		s.cancel()
		s.Table.Close()
		return nil, err
	}
	connectArchive(e, s.Peers)
	s.handler = s.Layers.Routes()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.serving = s
	close(t.started)
	return s, nil
}

// stop ends the links first, so that the gateways take their requests elsewhere at once.
func (t *Term) stop(s *Serving) error {
	t.mu.Lock()
	t.serving, t.started, t.stopped = nil, make(chan struct{}), time.Now()
	t.mu.Unlock()
	err := s.Layers.Drain()
	s.cancel()
	err = errors.Join(err, s.Layers.Close())
	s.Table.Close()
	engine.ReplicaOf(t.Store.Engine()).SetArchivePeers(nil)
	return err
}

// Current returns nil while the layers do not run, and for a nil term.
func (t *Term) Current() *Serving {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.serving
}

// Await returns the layers once they run, or nil if the term or ctx ends first.
func (t *Term) Await(ctx context.Context) *Serving {
	for {
		t.mu.Lock()
		s, started := t.serving, t.started
		t.mu.Unlock()
		if s != nil {
			return s
		}
		select {
		case <-started:
		case <-ctx.Done():
			return nil
		case <-t.Context.Done():
			return nil
		}
	}
}

// WhileRunning returns a context that also ends when the layers stop, after which the store may be closed.
func (s *Serving) WhileRunning(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.Context, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}
