package events

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wal"
)

// The defaults of Options.
const (
	DefaultRetention  = 24 * time.Hour
	DefaultBacklogMax = 4 << 30
)

// Options tune a Hub. The zero value is ready for production.
type Options struct {
	// Retention is how long events stay for the pull feed and for replays, also after every
	// consumer has them.
	Retention time.Duration
	// BacklogMax limits the outbox's files, in bytes. Beyond it the oldest events are dropped,
	// and whoever has not read them gets a gap.
	BacklogMax int64
	// DiskReserve is the free disk space below which the outbox shrinks further.
	DiskReserve uint64

	// Term is set in a cluster, and ends when this node stops leading. The hub then stops, and
	// stores nothing more. Default context.Background().
	Term context.Context

	// Everywhere, if set, reports whether this shard needs the events of all others, as it does to
	// notify its users. The hub then turns their outboxes on.
	Everywhere func() bool

	// Node is shared by the hubs of a cluster node. Default: one for this hub alone.
	Node *Node

	Now    func() time.Time // default time.Now
	Safe   func() time.Time // the time by which events outlive Retention; default Now
	Logger *slog.Logger     // default slog.Default()
}

// Hub runs the consumers of a store, serves its pull feed and trims its outbox.
type Hub struct {
	outbox  chat.Outbox
	files   *engine.Outbox
	opts    Options
	peers   *shard.Peers // nil unless there are other shards
	readers sync.Pool    // of *reader, for the feed
	runners []*runner    // fixed by Start

	stop    context.CancelFunc
	running sync.WaitGroup

	saving sync.Mutex // held while the outbox is switched or positions are stored; guards below
	wanted bool       // the outbox is to be on
	synced bool       // it is as wanted
	on     atomic.Bool

	// Only with several shards.
	unspread chan struct{} // EnableAll has not reached every shard
	replayed chan struct{} // wakes keep
	storing  sync.Mutex    // held while readers' cursors are read or stored
	peeked   atomic.Pointer[peeked]
	peeking  sync.RWMutex // shared by other hubs while they read this one's store; guards closed
	closed   bool
}

// New returns a hub that does nothing before Start.
func New(s *chat.Service, o Options) *Hub {
	o.Retention = cmp.Or(o.Retention, DefaultRetention)
	o.BacklogMax = cmp.Or(o.BacklogMax, DefaultBacklogMax)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Safe == nil {
		o.Safe = o.Now
	}
	if o.Term == nil {
		o.Term = context.Background()
	}
	o.Node = cmp.Or(o.Node, new(Node))
	h := &Hub{
		outbox:   chat.Outbox{Service: s},
		files:    engine.OutboxOf(s.Engine()),
		opts:     o,
		peers:    peersOf(s),
		stop:     func() {},
		replayed: make(chan struct{}, 1),
		unspread: make(chan struct{}, 1),
	}
	h.readers.New = func() any { return newReader(s, o.Logger) }
	return h
}

// Add adds a consumer. It must precede Start.
func (h *Hub) Add(c Consumer) error {
	switch {
	case c.Name == "" || len(c.Name) > chat.ConsumerNameMax:
		return fmt.Errorf("event consumer name %q must have 1 to %d bytes", c.Name, chat.ConsumerNameMax)
	case h.runner(c.Name) != nil:
		return fmt.Errorf("two event consumers are named %q", c.Name)
	case len(h.runners) == chat.ConsumersMax:
		return fmt.Errorf("event consumer %q exceeds the limit of %d consumers", c.Name, chat.ConsumersMax)
	}
	h.runners = append(h.runners, &runner{Consumer: c, hub: h, moved: make(chan struct{}, 1)})
	return nil
}

func (h *Hub) runner(name string) *runner {
	if i := slices.IndexFunc(h.runners, func(r *runner) bool { return r.Name == name }); i >= 0 {
		return h.runners[i]
	}
	return nil
}

// Start turns the outbox on or off and starts the consumers. Call it before the store takes
// requests. On a full disk it succeeds, and switches the outbox once there is space.
func (h *Hub) Start(on bool) error {
	state := h.outbox.State()
	h.wanted = on
	for _, r := range h.runners {
		r.position, _ = state.PositionOf(r.Name)
	}
	err := h.begin(&state)
	if errors.Is(err, parley.Overloaded) { // the replay has filled the row memory
		err = h.outbox.Service.Engine().Checkpoint(h.opts.Term)
		if err == nil {
			err = h.begin(&state)
		}
	}
	if errors.Is(err, parley.DiskFull) {
		h.opts.Logger.Warn("disk is nearly full; the event settings take effect once space is freed")
	} else if err != nil {
		return fmt.Errorf("events: %w", err)
	}
	var ctx context.Context
	ctx, h.stop = context.WithCancel(h.opts.Term)
	for _, r := range h.runners {
		h.running.Go(func() { r.run(ctx) })
	}
	h.running.Go(func() { h.keep(ctx) })
	if h.peers != nil {
		h.serveShards()
	}
	if h.peers != nil && h.opts.Everywhere != nil {
		h.running.Go(func() { h.spread(ctx) })
	}
	return nil
}

// begin switches the outbox, and stores a position for each consumer that state lacks.
func (h *Hub) begin(state *chat.OutboxState) error {
	err := h.sync(h.opts.Term)
	for _, r := range h.runners {
		if _, known := state.PositionOf(r.Name); known {
			continue
		}
		r.position = h.last()
		if position, known := state.PositionOf(r.Parent); known {
			r.position = position
		}
	}
	if err != nil {
		return err
	}
	return h.save(h.opts.Term)
}

// Enable turns the outbox on until the next start, if it is not.
func (h *Hub) Enable(ctx context.Context) error {
	if h.on.Load() {
		return nil
	}
	h.saving.Lock()
	defer h.saving.Unlock()
	h.wanted, h.synced = true, h.on.Load()
	if err := h.sync(ctx); err != nil {
		return err
	}
	return h.save(ctx)
}

// sync switches the outbox if that is still to be done.
func (h *Hub) sync(ctx context.Context) error {
	if h.synced {
		return nil
	}
	err := h.outbox.SetEnabled(ctx, h.wanted)
	h.synced = err == nil
	h.on.Store(h.synced && h.wanted)
	return err
}

// Replay moves a consumer to a cursor of the feed, backwards or forwards, and resumes it if
// it is suspended. An empty cursor leaves the position as it is.
func (h *Hub) Replay(ctx context.Context, consumer, cursor string) error {
	if h.peers != nil {
		return h.replayAll(ctx, consumer, cursor)
	}
	return h.replay(ctx, replay{Consumer: consumer, Cursor: cursor})
}

func (h *Hub) replay(ctx context.Context, to replay) error {
	consumer, cursor := to.Consumer, to.Cursor
	r := h.runner(consumer)
	switch {
	case r == nil:
		return fmt.Errorf("%w: no event consumer is named %.80q", parley.BadRequest, consumer)
	case !h.on.Load():
		return ErrOff
	}
	h.saving.Lock()
	defer h.saving.Unlock()
	if cursor != "" {
		after, restored, err := h.resolve(cursor)
		if restored {
			return fmt.Errorf("%w: the cursor is from another store, or from after the backup that this one was restored from", parley.BadRequest)
		}
		if err == nil && h.foreignID(cursor) {
			after, err = h.before(to.Time - replayMargin.Microseconds())
		}
		after = min(after, h.last())
		if err == nil {
			err = h.outbox.SavePosition(ctx, consumer, after)
		}
		if err != nil {
			return err
		}
		r.mu.Lock()
		r.position, r.moves, r.recent, r.stats.Error = after, r.moves+1, nil, ""
		r.mu.Unlock()
	}
	signal(r.moved)
	signal(h.replayed)
	return nil
}

// Close stops the consumers and stores their positions. The store must still be open.
func (h *Hub) Close() {
	h.opts.Node.remove(h)
	h.peeking.Lock()
	h.closed = true
	h.peeking.Unlock()
	h.stop()
	h.running.Wait()
	h.saving.Lock()
	defer h.saving.Unlock()
	if h.opts.Term.Err() != nil {
		return
	}
	for _, r := range h.runners {
		if r.Finish == nil || r.Finish(h.opts.Term) {
			r.Redo = 0
		}
	}
	if err := h.save(h.opts.Term); err != nil {
		h.opts.Logger.Warn("cannot store the positions of event consumers; some events will be published again", "err", err)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (h *Hub) last() chat.Position { return chat.Position(h.files.Last()) }

func (h *Hub) changed(after chat.Position) <-chan struct{} { return h.files.Changed(wal.LSN(after)) }

// awaitChange reports false if ctx ended first.
func (h *Hub) awaitChange(ctx context.Context, after chat.Position) bool {
	select {
	case <-h.changed(after):
		return true
	case <-ctx.Done():
		return false
	}
}
