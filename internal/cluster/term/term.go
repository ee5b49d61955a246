package term

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/handover"
	"github.com/parleychat/parley/internal/shard/values"
)

// Options are what a term needs of its node.
type Options struct {
	Calls *Calls
	// Group returns the shard's raft group, or nil while it has none.
	Group func() *replica.Group
	// RulesMax is the newest rules version that the node may enable.
	RulesMax int
	// Placement returns the options of shard 0's controller, without those that come from the store.
	Placement func() placement.Options
	// Server returns the server for the connections from this process.
	Server func(http.Handler) *http.Server
	// Fail is called if the node cannot lead, and must stop.
	Fail   func(error)
	Logger *slog.Logger
}

// Term is one period in which a node leads a shard. It runs the leader's layers, and starts them
// again after a change of settings or a split. Its handler serves gateways and tools.
type Term struct {
	*replica.Term
	Store     *Store
	Context   context.Context       // ends with the term
	Placement *placement.Controller // nil except for shard 0; set before the layers start

	options Options
	cancel  context.CancelFunc
	local   *controlapi.Listener // for the node's own gateway and leaders

	requests, calls handover.Gate // of the REST API, and of other shards

	upkeep  chan struct{} // holds one while maintain has work; see Stores.Tend
	changes chan change
	leaving chan chan struct{} // see prepareHandOver

	mu      sync.Mutex    // guards below
	serving *Serving      // nil while the layers do not run
	started chan struct{} // closed when serving is set
	stopped time.Time     // when serving became nil
}

// New takes the arguments of member.Options.Lead. Run must follow.
func New(store *Store, raft *replica.Term, o Options) *Term {
	t := &Term{
		Term: raft, Store: store, options: o, local: controlapi.NewListener(),
		upkeep: make(chan struct{}, 1), changes: make(chan change), leaving: make(chan chan struct{}), started: make(chan struct{}),
	}
	t.stopped = time.Now()
	t.Context, t.cancel = context.WithCancel(context.Background())
	return t
}

// Group returns the shard's raft group, or nil while it has none.
func (t *Term) Group() *replica.Group { return t.options.Group() }

// Run passes the term's handler to serve, and returns when the term is over and its layers have stopped.
func (t *Term) Run(layers Start, serve func(http.Handler)) {
	t.Store.led.Store(t.Term)
	if t.Store.ID == shard.Meta {
		table := valuestore.NewTable(t.Store.Engine(), t.Term) // it lasts for the whole term, also through splits
		defer table.Close()
		if err := t.startPlacement(table); err != nil {
			t.fail(err)
			t.cancel()
			return
		}
		defer t.Placement.Close()
	}
	server := t.options.Server(t)
	idle := handover.Follow(server)
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(t.local) }) // it ends only when it is closed
	running.Go(func() {
		if err := t.run(layers); err != nil && t.Context.Err() == nil {
			t.fail(err)
		}
	})
	t.Store.term.Store(t)
	serve(t)
	<-t.Done()
	t.Store.term.Store(nil)
	t.cancel()
	_ = t.local.Close() // it never fails
	idle.Dismiss()      // requests in flight get their answers
	running.Wait()
	idle.Wait()
	_ = server.Close() // its listener is closed already
}

func (t *Term) fail(err error) {
	t.options.Fail(fmt.Errorf("node: start as the leader of shard %d: %w", t.Store.ID, err))
}

// entryOverhead is more than the headers and keys that a log entry needs beside the plan.
const entryOverhead = 1 << 10

func (t *Term) startPlacement(table values.Table) error {
	incarnation, err := engine.FoundingIncarnation(t.Store.Engine())
	if err != nil { // another would make the controller discard the plan
		return err
	}
	o := t.options.Placement()
	o.Incarnation, o.Table = incarnation, table
	t.Store.Use(func(s *chat.Service) { o.ValueMax = max(engine.ReplicaOf(s.Engine()).EntryMax()-entryOverhead, 0) })
	t.Placement = placement.Start(o)
	return nil
}

// startAgainAfter is the pause after a start that the log had no room for.
const startAgainAfter = 50 * time.Millisecond

// run returns when the term is over, or with an error that a retry cannot fix.
func (t *Term) run(layers Start) error {
	var logged parley.Code
	for t.Context.Err() == nil {
		began := time.Now()
		s, err := t.start(layers)
		if code, ok := errors.AsType[parley.Code](err); ok && code.Retry() {
			if code != logged && t.Context.Err() == nil {
				t.options.Logger.Warn("cannot serve as the leader yet; retrying", "term", t.Number, "err", err)
				logged = code
			}
			select {
			case <-time.After(startAgainAfter):
			case <-t.Context.Done():
			}
			continue
		} else if err != nil {
			return err
		}
		s.Logger.Info("serving as the leader", "term", t.Number, "took", time.Since(began).Round(100*time.Microsecond))
		change := t.maintain(s)
		if err := t.stop(s); err != nil {
			t.options.Logger.Warn("cannot stop the leader's services cleanly", "err", err)
		}
		if change != nil {
			change.done <- change.apply(s.Service)
		}
	}
	return nil
}

// change is logged while the leader's layers are stopped, because they read the settings and the
// range when they start. apply gets the service that they had.
type change struct {
	apply func(*chat.Service) error
	done  chan error // holds one
}

// ErrLeaderChanged reports that the term ended before a request was carried out.
var ErrLeaderChanged = errors.New("the leader has changed; try again")

// PauseFor stops the layers, calls apply, and starts them again. ctx limits only the wait for
// an earlier change.
func (t *Term) PauseFor(ctx context.Context, apply func(*chat.Service) error) error {
	c := change{apply, make(chan error, 1)}
	select {
	case t.changes <- c:
		return <-c.done
	case <-t.Context.Done():
		return ErrLeaderChanged
	case <-ctx.Done():
		return ctx.Err()
	}
}
