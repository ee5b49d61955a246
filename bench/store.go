package bench

import (
	"context"
	"log/slog"
	"math"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

// store is an engine under load, with the rules or without.
type store interface {
	// newBatch makes an append, empty. done is called when it is answered, and
	// must not wait.
	newBatch(done func()) storeBatch
	// acknowledge raises a mark for which old messages must be read. It may wait.
	acknowledge(ctx context.Context, m *markDue) error
	// sendWait and markWait do what one caller wants, and wait.
	sendWait(ctx context.Context, r *room, end uint8, number uint32, body []byte, kind parley.Kind) (parley.Seq, error)
	markWait(ctx context.Context, m *markDue) error
	// read gives the messages of a conversation, in order.
	read(ctx context.Context, r *room, want parley.SeqRange, f func(m *parley.Message) error) error
	// last is the sequence of its newest message, 0 where there is none.
	last(ctx context.Context, r *room) (parley.Seq, error)
	// marks are the watermarks of one end; ok is false where the store has none.
	marks(ctx context.Context, r *room, end uint8) (m parley.Watermarks, ok bool, err error)
	// create makes conversations, so that they can be written to.
	create(ctx context.Context, pairs [][2]parley.UserID) error

	engine() *engine.Engine
	close() error
}

// storeBatch is one append. It can be used again after reset.
type storeBatch interface {
	reset()
	// send and mark add to it and return where the answer will be; an error
	// refuses at once.
	send(r *room, end uint8, number uint32, body []byte, kind parley.Kind) (at int, err error)
	mark(m *markDue) (at int, err error)
	append() error
	err() error
	// answer of a mark with facts says that it is for store.acknowledge.
	answer(at int) (code parley.Code, seq parley.Seq, facts bool)
}

// openStore opens the engine in a folder as the options want it.
func openStore(o *EngineOptions, fs vfs.FS, dir string) (store, error) {
	tune := engine.Options{
		HeadSize: o.HeadSize, HeadsMax: o.Heads, RowMemory: o.RowMemory, MergeRaw: o.MergeRaw,
		HeadGrowth: 4, // as in a server with memory to spare
		RowsMax:    math.MaxInt32, Logger: slog.New(slog.DiscardHandler),
	}
	if o.without("sync") {
		fs, tune.Buffered = unsynced{fs}, true
	}
	if o.priced() {
		m := newPriceMachine(o)
		e, err := engine.Open(fs, dir, m, tune)
		if err != nil {
			return nil, err
		}
		return &priceStore{logStore{e}, m.members, m.counts}, nil
	}
	if o.Semantics == SemanticsLog {
		e, err := engine.Open(fs, dir, engine.Plain{}, tune)
		if err != nil {
			return nil, err
		}
		return &logStore{e}, nil
	}
	s, err := chat.Open(fs, dir, chat.Options{Engine: tune})
	if err != nil {
		return nil, err
	}
	return &chatStore{s}, nil
}

// settle pays what the load left to do: when it returns, all heads are flushed
// and no merge is due.
func settle(ctx context.Context, e *engine.Engine) error {
	return e.Settle(ctx)
}

// lastOf is store.last, of each.
func lastOf(ctx context.Context, e *engine.Engine, r *room) (last parley.Seq, err error) {
	err = e.Look(ctx, e.Partition(parley.DefaultTenant, r.id), r.id, func(_ *engine.View, c *engine.Conversation) {
		if c != nil {
			last = c.Last()
		}
	})
	return last, err
}
