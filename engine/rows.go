package engine

import (
	"context"
	"fmt"
	"iter"

	"github.com/parleychat/parley"
)

// StoredRow is that of a conversation or a companion, as a segment has it. A newer one may
// stand in another segment, or in memory. Its bytes are valid until the next one.
type StoredRow struct {
	Partition    parley.PartitionID
	Conversation parley.ConversationID
	Row          []byte
}

// Rows reads all rows that stand in segments, some of them several times. What was applied
// before the last Checkpoint is among them. What is flushed while it reads need not be, so it
// ends also where whoever asks changes each row. It takes as long as reading them all does, and
// is for what need be done to every conversation once. Rows never leave for the archive:
// nothing is read there. Each block of rows that can not be read is an error, behind which it
// goes on with the next one.
func (e *Engine) Rows(ctx context.Context) iter.Seq2[StoredRow, error] {
	return func(yield func(StoredRow, error) bool) {
		last := e.segments.lastHead()
		for head := uint64(1); head != 0 && head <= last; { // whatever is merged meanwhile holds the heads behind it
			next, err := e.rowsFrom(ctx, head, yield)
			if err != nil {
				yield(StoredRow{}, err)
				return
			}
			head = next
		}
	}
}

// rowsFrom reads the rows of the segment that holds a head, and returns the head behind it, or 0
// where it ends.
func (e *Engine) rowsFrom(ctx context.Context, head uint64, yield func(StoredRow, error) bool) (next uint64, err error) {
	set, err := e.segments.acquireOne(head)
	if err != nil {
		return 0, err
	}
	defer e.segments.release(set)
	for _, o := range set.all {
		for row, err := range o.reader.AllRows() {
			if err == nil && len(row.Image) < imageHeaderSize {
				err = fmt.Errorf("%w: invalid row (%d bytes)", ErrCorrupt, len(row.Image))
			}
			switch {
			case ctx.Err() != nil:
				return 0, ctx.Err()
			case err != nil:
				if !yield(StoredRow{}, err) {
					return 0, nil
				}
			case !e.catalogue.owned().Has(row.Partition):
			case !yield(StoredRow{row.Partition, row.Conversation, row.Image[imageHeaderSize:]}, nil):
				return 0, nil
			}
		}
		next = o.id + 1
	}
	return next, nil
}
