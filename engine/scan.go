package engine

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// scanBudget is the number of rows after which Scan returns, however few it has found.
const scanBudget = 8192

// Position identifies a conversation or a companion in the order of Scan.
type Position struct {
	Partition    parley.PartitionID
	Conversation parley.ConversationID
}

// Scan lists up to limit conversations and companions for which keep returns true, ordered by partition and ID,
// starting after the given position (nil: at the beginning). Pass next to the following call; it is nil at the
// end. A call examines a limited number of rows, so it can return fewer than limit, or none, before the end.
//
// Everything that was applied before the call is included, flushed or not. keep is called once for each row, in
// order, with a version that is no older than the call. It must not block or retain the row.
func Scan(
	ctx context.Context, e *Engine, after *Position, limit int, keep func(row []byte) bool,
) (found []Position, next *Position, err error) {
	if limit < 1 {
		return nil, nil, fmt.Errorf("engine: scan limit must be at least 1, got %d", limit)
	}
	own := e.catalogue.owned()
	if own.From > 0 && (after == nil || after.Partition < own.From) {
		after = &Position{own.From - 1, parley.ConversationID(bytes.Repeat([]byte{0xff}, len(parley.ConversationID{})))}
	}
	// Memory is read first: a row leaves it only after its segment has joined the set.
	resident, more, err := residentKeys(e, (*segment.Key)(after), min(limit, scanBudget/2)+scanBudget/2)
	if err != nil {
		return nil, nil, err
	}
	set := e.segments.acquire()
	defer e.segments.release(set)
	if e.segments.isClosed() {
		return nil, nil, ErrClosed
	}
	stored, err := mergeRows(set, (*segment.Key)(after))
	defer stored.close()
	if err != nil {
		return nil, nil, err
	}
	for {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		row, ok := stored.first()
		ok = ok && row.Partition < own.To
		var kept bool
		switch {
		case ok && (len(resident) == 0 || row.Compare(resident[0]) < 0):
			err = e.checkImage(row.Image)
			if err == nil {
				kept = keep(row.Image[imageHeaderSize:])
				err = stored.skip(row.Key)
			}
		case len(resident) > 0:
			row.Key = resident[0]
			err = e.Look(ctx, row.Partition, row.Conversation, func(_ *View, c *Conversation) { kept = c != nil && keep(c.Row()) })
			if err == nil {
				err = stored.skip(row.Key)
			}
		default:
			return found, nil, nil
		}
		if err != nil {
			return nil, nil, err
		}
		if kept {
			found = append(found, Position(row.Key))
		}
		if len(resident) > 0 && resident[0] == row.Key {
			resident = resident[1:]
		}
		remains := more || len(resident) > 0 || len(stored.cursors) > 0
		if remains && (len(found) == limit || stored.skipped >= scanBudget || (more && len(resident) == 0)) {
			last := Position(row.Key)
			return found, &last, nil
		}
	}
}

// residentKeys returns the n lowest keys of rows in memory above after, sorted, and whether there may be more.
func residentKeys(e *Engine, after *segment.Key, n int) (keys []segment.Key, more bool, err error) {
	truncate := func() {
		slices.SortFunc(keys, segment.Key.Compare)
		keys = slices.Compact(keys)
		if len(keys) > n {
			keys, more = keys[:n], true
		}
	}
	for _, p := range e.partitions {
		if after != nil && p.id < after.Partition {
			continue
		}
		// Rows keep their slots while they are in memory, so the lock is needed for one page at a time.
		for page, done := 0, false; !done; page++ {
			p.mu.Lock()
			if p.closed {
				p.mu.Unlock()
				return nil, false, ErrClosed
			}
			end := uint32((page + 1) * conversationsPerPage)
			for i := uint32(page * conversationsPerPage); i < min(end, p.conversations.top); i++ {
				c := p.conversations.at(i)
				k := segment.Key{Partition: p.id, Conversation: c.id}
				if c.state == present && !p.foreign && (after == nil || k.Compare(*after) > 0) && (!more || k.Compare(keys[n-1]) < 0) {
					keys = append(keys, k)
				}
			}
			done = end >= p.conversations.top
			p.mu.Unlock()
			if len(keys) > 2*n {
				truncate()
			}
		}
		if more || len(keys) > n {
			break
		}
	}
	stoppedEarly := len(keys) > n
	truncate()
	return keys, more || stoppedEarly, nil
}

// rowMerge reads the rows of several segments in key order.
type rowMerge struct {
	cursors []*rowCursor // those that have a row left
	skipped int
}

type rowCursor struct {
	row  segment.RowEntry
	next func() (segment.RowEntry, error, bool)
	stop func()
}

// mergeRows starts above after. The result must be closed, even with an error.
func mergeRows(set *segmentSet, after *segment.Key) (*rowMerge, error) {
	var from segment.Key
	if after != nil {
		from = *after
	}
	m := &rowMerge{}
	for _, o := range set.all {
		c := &rowCursor{row: segment.RowEntry{Key: from}}
		c.next, c.stop = iter.Pull2(o.reader.RowsFrom(from))
		m.cursors = append(m.cursors, c)
	}
	err := m.skip(from) // moves every cursor to its first row
	if err == nil && after != nil {
		err = m.skip(from)
	}
	return m, err
}

// first returns the newest row with the lowest key. Its image is valid until skip is called.
func (m *rowMerge) first() (row segment.RowEntry, ok bool) {
	for _, c := range m.cursors {
		if !ok || c.row.Compare(row.Key) <= 0 {
			row, ok = c.row, true
		}
	}
	return row, ok
}

// skip advances every cursor that is at the key.
func (m *rowMerge) skip(k segment.Key) error {
	for i, c := range slices.Backward(m.cursors) {
		if c.row.Key != k {
			continue
		}
		m.skipped++
		row, err, ok := c.next()
		if err != nil {
			return err
		}
		c.row = row
		if !ok {
			m.cursors = slices.Delete(m.cursors, i, i+1)
		}
	}
	return nil
}

func (m *rowMerge) close() {
	for _, c := range m.cursors {
		c.stop()
	}
}
