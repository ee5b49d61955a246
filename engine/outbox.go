package engine

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"sort"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/wal"
)

// Event is what a Machine emitted while it applied a command.
type Event struct {
	LSN       wal.LSN // of the command
	Partition parley.PartitionID
	Time      int64 // see Tx.Time
	Body      []byte
}

// EventMax is the size limit of an event's body.
const EventMax = 255

// LSN returns the position of the command in the log.
func (tx *Tx) LSN() wal.LSN { return tx.lsn }

// Emit copies an event into the store's Outbox. A command can emit one event. Like
// everything that apply does, the event must follow from the command and the rows alone:
// replay emits it again.
func (tx *Tx) Emit(body []byte) {
	if len(body) > EventMax || tx.emitted == tx.lsn {
		invariant.Violated("command of kind %d emitted a second event, or one of %d bytes (the limit is %d)", tx.cmd.Kind, len(body), EventMax)
	}
	tx.emitted = tx.lsn
	if tx == &tx.engine.tx { // the applier's
		tx.engine.outbox.add(tx.lsn, tx.p.id, tx.time, body)
		return
	}
	if mutant.On(mutant.EventsNotReplayed) {
		return
	}
	tx.events = append(tx.events, Event{tx.lsn, tx.p.id, tx.time, append([]byte(nil), body...)})
}

// Outbox holds the events of a store in log order, until they are trimmed. The events of a
// head stay in memory until its flush writes them to a file, which the catalogue names
// together with the cut. Later events are emitted again by replay.
//
// Its methods may be called from any goroutine.
type Outbox struct {
	engine *Engine

	// Owned by the applier; during Open, by Open.
	open   eventBlock   // being filled
	filled []eventBlock // the other blocks of the open head
	fresh  bool         // open has events that readers do not see yet

	trimming  sync.Mutex
	postponed postponed

	mu      sync.Mutex   // guards below; the elements of both slices are never overwritten
	files   []eventFile  // oldest first
	blocks  []eventBlock // not flushed, oldest first
	tail    eventBlock   // what readers see of open
	trimmed wal.LSN
	changed chan struct{} // closed by the next publish; nil if nobody waits
}

// OutboxOf returns the outbox of an engine.
func OutboxOf(e *Engine) *Outbox { return &e.outbox }

func (o *Outbox) add(lsn wal.LSN, p parley.PartitionID, time int64, body []byte) {
	if !o.open.fits(len(body)) {
		o.seal()
	}
	o.open.add(lsn, p, time, body)
	o.fresh = true
}

// addReplayed takes the events of replayers that worked side by side.
func (o *Outbox) addReplayed(replayers []*replayer) {
	var all []Event
	for _, x := range replayers {
		all, x.tx.events = append(all, x.tx.events...), nil
	}
	slices.SortFunc(all, func(a, b Event) int { return cmp.Compare(a.LSN, b.LSN) })
	for _, ev := range all {
		o.add(ev.LSN, ev.Partition, ev.Time, ev.Body)
	}
	o.publish()
}

// publish shows readers what was added.
func (o *Outbox) publish() {
	if !o.fresh {
		return
	}
	o.fresh = false
	o.mu.Lock()
	defer o.mu.Unlock()
	o.tail = o.open
	if o.changed != nil {
		close(o.changed)
		o.changed = nil
	}
}

// seal ends the open block.
func (o *Outbox) seal() {
	if o.open.data == nil {
		return
	}
	o.publish()
	o.mu.Lock()
	o.blocks, o.tail = append(o.blocks, o.open), eventBlock{}
	o.mu.Unlock()
	o.filled, o.open = append(o.filled, o.open), eventBlock{}
}

// cut returns the blocks of a head that is being closed.
func (o *Outbox) cut() []eventBlock {
	o.seal()
	blocks := o.filled
	o.filled = nil
	return blocks
}

// flushed replaces the oldest blocks by their file, which is nil if there are none.
func (o *Outbox) flushed(f *eventFile, blocks int) {
	if f == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.files, o.blocks = append(o.files, *f), slices.Clone(o.blocks[blocks:])
}

// Last returns the position of the newest event, or 0 if there never was one.
func (o *Outbox) Last() wal.LSN {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last()
}

func (o *Outbox) last() wal.LSN {
	switch {
	case o.tail.data != nil:
		return o.tail.last
	case len(o.blocks) > 0:
		return o.blocks[len(o.blocks)-1].last
	case len(o.files) > 0:
		return o.files[len(o.files)-1].last
	}
	return o.trimmed
}

// Changed returns a channel that is closed once there may be an event after a position.
func (o *Outbox) Changed(after wal.LSN) <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last() > after {
		closed := make(chan struct{})
		close(closed)
		return closed
	}
	if o.changed == nil {
		o.changed = make(chan struct{})
	}
	return o.changed
}

// OutboxSpan describes consecutive events: a file, or a block in memory.
type OutboxSpan struct {
	Last   wal.LSN
	Time   int64 // of the last event
	Bytes  int64
	OnDisk bool
}

// Spans lists what the outbox holds, oldest first.
func (o *Outbox) Spans() (spans []OutboxSpan) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range o.files {
		spans = append(spans, OutboxSpan{f.last, f.time, f.size, true})
	}
	for _, b := range append(slices.Clip(o.blocks), o.tail) {
		if b.data != nil {
			spans = append(spans, OutboxSpan{b.last, b.time, int64(len(b.data)), false})
		}
	}
	return spans
}

// MissingEventsError reports events that cannot be read. Reading can continue after Through.
type MissingEventsError struct {
	Through wal.LSN
	Damage  error // nil if the events were trimmed
}

// Error names the position and the cause.
func (e *MissingEventsError) Error() string {
	if e.Damage == nil {
		return fmt.Sprintf("events up to position %d were trimmed", e.Through)
	}
	return fmt.Sprintf("events up to position %d are damaged: %v", e.Through, e.Damage)
}

// Unwrap returns Damage.
func (e *MissingEventsError) Unwrap() error { return e.Damage }

// Read calls f for the events after a position, in order, until f returns false or the
// newest has been shown. An event is valid until f returns. If the next events are gone,
// Read returns a *MissingEventsError.
func (o *Outbox) Read(after wal.LSN, f func(*Event) bool) error {
	r := eventReader{after: after, f: f}
	for !r.stopped {
		file, block, err := o.next(r.after)
		switch {
		case err != nil:
			return err
		case file != nil:
			err = o.readFile(file, &r)
		case block.data != nil:
			err = r.read(block.data)
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Messages is Engine.Read for a range whose last message was made by the command of the event at
// a position. It goes straight to that message's segment, unless that is sealed.
func (o *Outbox) Messages(
	ctx context.Context, at wal.LSN, p parley.PartitionID, c parley.ConversationID, want parley.SeqRange,
) iter.Seq2[Message, error] {
	var head uint64
	if file, _, _ := o.next(at - 1); file != nil {
		head = file.head
	}
	return o.engine.read(ctx, p, c, want, head)
}

// next finds the file or block that has the first event after a position.
func (o *Outbox) next(after wal.LSN) (*eventFile, eventBlock, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if after < o.trimmed {
		return nil, eventBlock{}, &MissingEventsError{Through: o.trimmed}
	}
	if i := sort.Search(len(o.files), func(i int) bool { return o.files[i].last > after }); i < len(o.files) {
		return &o.files[i], eventBlock{}, nil
	}
	if i := sort.Search(len(o.blocks), func(i int) bool { return o.blocks[i].last > after }); i < len(o.blocks) {
		return nil, o.blocks[i], nil
	}
	if o.tail.last > after {
		return nil, o.tail, nil
	}
	return nil, eventBlock{}, nil
}
