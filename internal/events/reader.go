package events

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// The reasons for a gap.
const (
	gapTrimmed  = "trimmed"  // by retention or the backlog limit
	gapDisabled = "disabled" // the server ran without the outbox
	gapDamaged  = "damaged"
	gapRestored = "restored"
)

// scanMax limits the changes that one scan looks at, most of which a filter may drop.
const scanMax = 100_000

// eventOverhead is about the size of an event without its content.
const eventOverhead = 512

// selection says which changes a scan takes.
type selection struct {
	Filter
	after, until     chat.Position // until is 0 for no limit
	heldFrom, heldTo int64         // the scan ends at a change whose time is between these
	count, bytes     int           // the scan ends when either is reached
}

// reader turns stretches of the outbox into events. It reuses its memory.
type reader struct {
	outbox   chat.Outbox
	peers    *shard.Peers // nil unless there are other shards
	logger   *slog.Logger
	resolver chat.Resolver
	encoder  encoder

	// The result of the last scan.
	changes []chat.Change
	reason  string        // of a gap among them
	through chat.Position // the last one looked at
	oldest  int64         // the time of the first one looked at, taken or not; 0 if there was none
	full    bool          // a limit ended the scan

	events []Event
}

func newReader(s *chat.Service, logger *slog.Logger) *reader {
	return &reader{
		outbox:   chat.Outbox{Service: s},
		peers:    peersOf(s),
		logger:   logger,
		resolver: chat.Resolver{Service: s},
		encoder:  encoder{subject: s.Subject},
	}
}

// scan collects the next changes. Missing ones become a gap, which is a batch of its own.
func (r *reader) scan(sel *selection) error {
	r.changes, r.reason, r.through, r.oldest, r.full = r.changes[:0], gapDisabled, sel.after, 0, false
	seen, bytes := 0, 0
	err := r.outbox.Read(sel.after, func(c *chat.Change) bool {
		if r.oldest == 0 {
			r.oldest = c.Time
		}
		pastEnd := sel.until != 0 && c.Position > sel.until
		heldBack := c.Time > sel.heldFrom && c.Time < sel.heldTo
		if pastEnd || heldBack {
			return false
		}
		r.through, seen = c.Position, seen+1
		if sel.passes(c) && (r.peers.Owns(c.Partition) || mutant.On(mutant.ShardPublishesForeignEvent)) {
			r.changes, bytes = append(r.changes, *c), bytes+eventOverhead+c.Size
		}
		r.full = len(r.changes) >= sel.count || bytes >= sel.bytes || seen >= scanMax
		return !r.full
	})
	missing, ok := errors.AsType[*engine.MissingEventsError](err)
	switch {
	case !ok:
		return err
	case r.through != sel.after:
		r.full = true
	case missing.Damage != nil:
		r.logger.Error("events are damaged; consumers get a gap in their place", "err", missing)
		r.gap(chat.Position(missing.Through), gapDamaged)
	default:
		r.gap(chat.Position(missing.Through), gapTrimmed)
	}
	return nil
}

// scanForSink is scan with a gap at each point to which the store was restored. A consumer's
// position is restored too, so nothing says whether its sink has had the events that were lost.
func (r *reader) scanForSink(sel selection) error {
	epochs := r.outbox.State().Epochs
	epochs = epochs[min(len(epochs), 1):] // the first began when the outbox was turned on
	i := slices.IndexFunc(epochs, func(e chat.Epoch) bool { return e.From > sel.after })
	if i < 0 || (sel.until != 0 && sel.until < epochs[i].From) {
		return r.scan(&sel)
	}
	return r.scanToEpoch(sel, epochs[i].From)
}

// scanToEpoch takes the changes before the position at which an epoch begins, or if there are none, a gap.
func (r *reader) scanToEpoch(sel selection, restored chat.Position) error {
	sel.until = max(restored-1, 1) // 0 would mean no limit, and no change has the position of an epoch
	if err := r.scan(&sel); err != nil || r.through != sel.after {
		return err
	}
	r.gap(restored, gapRestored) // it also stands for a gap that the epoch's own command has emitted
	return nil
}

// gapNumber is the last part of the ID of a gap that stands for missing events.
const gapNumber = 2

// gap makes the result of a scan a gap that ends at a position.
func (r *reader) gap(through chat.Position, reason string) {
	r.changes = append(r.changes[:0], chat.Change{Type: Gap, Position: through, Number: gapNumber, Time: time.Now().UnixMicro()})
	if r.peers != nil { // so that the gaps of two shards have different IDs
		r.changes[0].Partition = r.peers.Own().From
	}
	r.reason, r.through, r.full = reason, through, true
}

// encodedKeptMax limits the buffer that a reader keeps between batches.
const encodedKeptMax = 16 << 20

// detail says how much of an event is rendered.
type detail uint8

const (
	complete     detail = iota
	withoutLarge        // an event for which isLarge holds has no content
	changeOnly          // see Consumer.Raw
)

// isLarge reports whether an event has so much content that a sink may refuse it for that.
func isLarge(e Event) bool { return len(e.JSON) > 2*eventOverhead && e.Size > 0 }

// render returns the events of the last scan, with their content as it is now.
func (r *reader) render(ctx context.Context, d detail) ([]Event, error) {
	r.events = r.events[:0]
	for i := range r.changes {
		r.events = append(r.events, Event{Change: r.changes[i]})
	}
	if d == changeOnly || len(r.events) == 0 {
		return r.events, nil
	}
	contents, err := r.resolver.Resolve(ctx, r.changes)
	if err != nil {
		return nil, err
	}
	r.encoder.b = r.encoder.b[:0]
	if cap(r.encoder.b) > encodedKeptMax {
		r.encoder.b = nil
	}
	state, users := r.outbox.State(), chat.DirectoryOf(r.outbox.Service)
	failures := users.Failures()
	for i := range r.events {
		e := &r.events[i]
		r.encoder.encode(e, &contents[i], &state, r.reason)
		if d == withoutLarge && isLarge(*e) {
			r.encoder.encode(e, &chat.Content{Redacted: redactedTooLarge, ExternalID: contents[i].ExternalID}, &state, r.reason)
		}
	}
	if users.Failures() != failures { // a user would appear as erased
		return nil, fmt.Errorf("%w: the home shard of a user does not answer", parley.Unavailable)
	}
	return r.events, nil
}
