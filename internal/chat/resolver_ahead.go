package chat

import (
	"cmp"
	"context"
	"slices"
	"sort"

	"github.com/parleychat/parley/engine"
)

// Segments are sorted by conversation, so the messages of one batch are spread over all of their
// blocks. Reading far ahead lets each block serve many messages.
const (
	aheadMax      = 128 << 10 // messages
	aheadBytesMax = 32 << 20
)

// readAhead makes r.ahead cover the current changes if those are in segments, and otherwise
// frees it.
func (r *Resolver) readAhead(ctx context.Context) error {
	if !r.ReadAhead || len(r.changes) == 0 {
		return nil
	}
	first, last := r.changes[0].Position, r.changes[len(r.changes)-1].Position
	if r.ahead != nil && r.aheadAfter < first && last <= r.aheadThrough {
		return nil
	}
	var changes []Change
	if r.ahead != nil {
		changes = r.ahead.changes[:0]
	}
	flushed := func(s engine.OutboxSpan) bool { return s.OnDisk && Position(s.Last) >= last }
	if len(r.cold) < coldReaders*coldReadsMin || !slices.ContainsFunc(engine.OutboxOf(r.Service.engine).Spans(), flushed) {
		r.ahead = nil
		return nil
	}
	bytes := 0
	r.ahead, r.aheadAfter, r.aheadThrough = cmp.Or(r.ahead, &Resolver{Service: r.Service}), first-1, 0
	_ = Outbox{r.Service}.Read(r.aheadAfter, func(c *Change) bool { // the consumer meets the same error when it gets there
		r.aheadThrough = c.Position
		if c.Type == MessageCreated {
			changes, bytes = append(changes, *c), bytes+c.Size
		}
		return len(changes) < aheadMax && bytes < aheadBytesMax
	})
	_, err := r.ahead.Resolve(ctx, changes)
	if err != nil {
		r.ahead = nil
	}
	return err
}

// fromAhead is messages for what was read ahead. It reports false if something was not.
func (r *Resolver) fromAhead(run []int32, o *overlay) bool {
	if r.ahead == nil {
		return false
	}
	for _, i := range run {
		c, read := &r.changes[i], r.ahead.changes
		at := sort.Search(len(read), func(at int) bool { return read[at].Position >= c.Position })
		if at == len(read) || read[at].Position != c.Position || c.Type != MessageCreated {
			return false
		}
		r.contents[i] = Content{Redacted: o.redaction(c.Seq, c.Time)}
		if r.contents[i].Redacted == 0 {
			r.contents[i] = r.ahead.contents[at]
		}
	}
	return true
}
