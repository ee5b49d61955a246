package events

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat"
)

// Sink receives the events of a consumer, one batch at a time and in order.
type Sink interface {
	// Publish returns nil once the whole batch is safe at its destination. After an error it
	// is given the same events again. It must return when ctx ends, and must neither keep the
	// batch nor deliver it later: the text in it may be deleted by then.
	Publish(ctx context.Context, b *Batch) error
}

// Batch is one or more events.
type Batch struct {
	ID     string // the same in retries; letters, digits, "-" and "_"; empty for a raw consumer
	Events []Event
}

// Errors by which a Sink asks for something other than a retry with backoff.
var (
	// ErrGone suspends the consumer until Hub.Replay or the next start.
	ErrGone = errors.New("the destination is gone")
	// ErrTooLarge has the batch split, and then a large event sent without its content.
	ErrTooLarge = errors.New("the batch is too large")
)

// RetryAfterError is a failure of a Sink that says how long to wait, up to an hour.
type RetryAfterError struct {
	Err   error
	After time.Duration
}

// Error returns the text of Err.
func (e *RetryAfterError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *RetryAfterError) Unwrap() error { return e.Err }

// Consumer describes a sink and how it is fed. It has its own goroutine and its own stored
// position, and a new one starts after the newest event.
type Consumer struct {
	Name string // identifies the position and labels the metrics; at most chat.ConsumerNameMax bytes
	Sink Sink
	Filter

	BatchMax   int           // events; default 100
	BatchBytes int           // a batch ends with the event that reaches about this size; default 256 KiB
	BackoffMax time.Duration // between retries, which start at 100 ms and never end; default 5 minutes

	// ReadAhead spends memory on catching up with a backlog; see chat.Resolver.
	ReadAhead bool
	// Raw events have no ID, Key or JSON, and their content is not read.
	Raw bool
	// Delay holds each event back until it is this old.
	Delay time.Duration
	// Redo is for a sink that finishes its work after Publish: after a crash, it also gets the
	// events again that it accepted this long before.
	Redo time.Duration
	// Unfinished, if set, returns the first event whose work takes longer than Redo may cover, or 0.
	// After a crash the sink gets the events again from there.
	Unfinished func() chat.Position
	// Parent names the consumer that had these events in an earlier release. Without a position of
	// its own, this one starts at the parent's.
	Parent string
	// Finish, if set, is called by Hub.Close after the last Publish. If it reports that work is
	// left, the next start is like one after a crash. Its context is Options.Term.
	Finish func(context.Context) (done bool)
}

const (
	backoffMin    = 100 * time.Millisecond
	retryAfterMax = time.Hour
	// linger follows a batch that was not full, so that a busy server does not wake a consumer for every write.
	linger = 10 * time.Millisecond
	// buffersKept is how long an idle consumer keeps the memory of its batches.
	buffersKept = 5 * time.Second
)

// runner feeds one consumer.
type runner struct {
	Consumer
	hub   *Hub
	moved chan struct{} // Replay has set the position

	mu       sync.Mutex // guards below
	position chat.Position
	moves    int   // calls of Replay
	oldest   int64 // the time of the next event; 0 if there is none
	stats    ConsumerStats

	// Guarded by Hub.saving.
	recent []checkpoint // of the last Redo, oldest first
}

// attempt is the state of the batch that a runner is trying to publish.
type attempt struct {
	selection
	moves    int
	failures int
	fits     int // the count that the sink took after ErrTooLarge; 0 for no such limit
	detail   detail
}

func (r *runner) newReader() *reader {
	reader := newReader(r.hub.outbox.Service, r.hub.opts.Logger)
	reader.resolver.ReadAhead = r.ReadAhead
	return reader
}

func (r *runner) run(ctx context.Context) {
	reader := r.newReader()
	var a attempt
	for ctx.Err() == nil {
		r.prepare(&a)
		err := r.publish(ctx, reader, &a)
		switch {
		case err != nil && ctx.Err() != nil:
		case err != nil:
			r.failed(ctx, reader, &a, err)
		case reader.through != a.after || a.failures > 0:
			r.advance(reader, &a)
			if !reader.full {
				timing.Sleep(ctx, linger)
			}
		case reader.oldest != 0: // held back
			r.pause(ctx, nil, min(max(time.UnixMicro(reader.oldest).Add(r.Delay).Sub(r.hub.opts.Now()), linger), r.Delay))
		case cap(reader.changes) == 0:
			r.pause(ctx, r.hub.changed(a.after), retryAfterMax)
		default:
			if r.pause(ctx, r.hub.changed(a.after), buffersKept); r.hub.last() <= a.after {
				reader = r.newReader()
			}
		}
	}
}

// prepare begins a new batch, unless the last one is to be retried.
func (r *runner) prepare(a *attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a.failures > 0 && a.moves == r.moves {
		return
	}
	*a = attempt{
		moves:     r.moves,
		fits:      a.fits,
		selection: selection{Filter: r.Filter, after: r.position, count: cmp.Or(r.BatchMax, 100), bytes: cmp.Or(r.BatchBytes, 256<<10)},
	}
	if r.Raw {
		a.detail = changeOnly
	}
	if a.fits > 0 { // grow back slowly
		a.count = min(a.count, a.fits)
		a.fits = a.count + 1 + a.count/32
	}
	if r.Delay > 0 {
		now := r.hub.opts.Now()
		a.heldFrom, a.heldTo = now.Add(-r.Delay).UnixMicro(), now.Add(r.Delay).UnixMicro() // later ones are from before the clock was set back
	}
}

// publish reads the batch, also for a retry, and gives it to the sink.
func (r *runner) publish(ctx context.Context, reader *reader, a *attempt) error {
	var err error
	if r.Raw {
		err = reader.scan(&a.selection)
	} else {
		err = reader.scanForSink(a.selection)
	}
	r.mu.Lock()
	if reader.oldest != 0 || len(reader.changes) == 0 { // a gap has no time of its own
		r.oldest = reader.oldest
	}
	r.mu.Unlock()
	if err != nil || len(reader.changes) == 0 {
		return err
	}
	var b Batch
	b.Events, err = reader.render(ctx, a.detail)
	if err != nil {
		return fmt.Errorf("read the content of events: %w", err)
	}
	if !r.Raw {
		b.ID = fmt.Sprintf("%s_%d", b.Events[0].ID, len(b.Events))
		if p := r.hub.peers; p != nil { // before a split, the same ID named other events
			b.ID += "_" + p.Own().String()
		}
	}
	return r.Sink.Publish(ctx, &b)
}

func (r *runner) advance(reader *reader, a *attempt) {
	gaps := uint64(0)
	for i := range reader.changes {
		if reader.changes[i].Type == Gap {
			gaps++
			r.hub.opts.Logger.Warn("event consumer has missed events", "consumer", r.Name, "reason", reader.reason)
		}
	}
	if a.detail == withoutLarge {
		r.hub.opts.Logger.Warn("an event was too large for its destination, and was delivered without its content; raise the size limit there",
			"consumer", r.Name, "position", reader.through)
	} else if a.failures > 0 {
		r.hub.opts.Logger.Info("event consumer has recovered", "consumer", r.Name, "failures", a.failures)
	}
	a.failures = 0
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stats.Published, r.stats.Gaps, r.stats.Error = r.stats.Published+uint64(len(reader.changes)), r.stats.Gaps+gaps, ""
	if a.moves == r.moves {
		r.position = reader.through
	}
}

// failed waits before the next attempt at the same events.
func (r *runner) failed(ctx context.Context, reader *reader, a *attempt, err error) {
	a.failures++
	if reader.through != a.after {
		a.until = reader.through
	}
	if errors.Is(err, ErrTooLarge) && len(reader.changes) > 1 && a.count > 1 {
		a.count = len(reader.changes) / 2
		a.fits = a.count
		return
	}
	if a.detail == withoutLarge { // the content was not the cause, so the next attempt has it again
		a.detail = complete
	} else if errors.Is(err, ErrTooLarge) && slices.ContainsFunc(reader.events, isLarge) {
		a.detail = withoutLarge
		return
	}
	gone := errors.Is(err, ErrGone)
	r.mu.Lock()
	r.stats.Failures, r.stats.Error, r.stats.Suspended = r.stats.Failures+1, err.Error(), gone
	r.mu.Unlock()
	if gone {
		r.hub.opts.Logger.Error("event consumer is suspended until a replay or restart", "consumer", r.Name, "err", err)
		select {
		case <-r.moved:
		case <-ctx.Done():
		}
		r.mu.Lock()
		r.stats.Suspended = false
		r.mu.Unlock()
		return
	}
	wait := min(backoffMin<<min(a.failures-1, 20), cmp.Or(r.BackoffMax, 5*time.Minute))
	if errors.Is(err, parley.Unavailable) { // a shard is down, not the destination
		wait = min(wait, time.Second)
	}
	wait -= rand.N(wait/4 + 1) //nolint:gosec // jitter
	if retry, ok := errors.AsType[*RetryAfterError](err); ok {
		wait = max(wait, min(retry.After, retryAfterMax))
	}
	if a.failures&(a.failures-1) == 0 {
		r.hub.opts.Logger.Warn("event consumer failed; retrying", "consumer", r.Name, "failures", a.failures, "err", err)
	}
	r.pause(ctx, nil, wait)
}

// pause waits for a channel, which may be nil, for a duration, or for a replay.
func (r *runner) pause(ctx context.Context, ready <-chan struct{}, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ready:
	case <-t.C:
	case <-r.moved:
	case <-ctx.Done():
	}
}
