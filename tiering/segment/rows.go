package segment

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
)

// Row appends the row of a conversation, whose image means nothing to this
// package. Rows come in ascending order, and before all runs.
func (w *Writer) Row(p parley.PartitionID, c parley.ConversationID, image []byte) error {
	k := Key{p, c}
	if w.blocks > 0 || w.info.Rows > 0 && w.lastRow.Compare(k) >= 0 {
		invariant.Violated("row of %v written after a run, or out of order after %v", c, w.lastRow.Conversation)
	}
	if len(image) > RowMax {
		return fmt.Errorf("%w: row is %d bytes", ErrTooLarge, len(image))
	}
	if w.inRow > 0 && len(w.row)+keySize+binary.MaxVarintLen32+len(image) > sector {
		if err := w.flushRows(); err != nil {
			return err
		}
	}
	if w.inRow == 0 {
		w.row = append(w.row[:0], make([]byte, blockHeaderSize)...)
		w.rowIndex = appendKey(w.rowIndex, k)
		w.rowIndex = binary.LittleEndian.AppendUint32(w.rowIndex, uint32(w.out.Offset()/sector))
	}
	w.row = appendKey(w.row, k)
	w.row = binary.AppendUvarint(w.row, uint64(len(image)))
	w.row = append(w.row, image...)
	w.inRow++
	w.info.Rows++
	w.lastRow = k
	w.filter.row(keyHash(k))
	return nil
}

// flushRows writes the row block.
func (w *Writer) flushRows() error {
	if w.inRow == 0 {
		return nil
	}
	length := len(w.row) - blockHeaderSize
	if pad := -len(w.row) & (sector - 1); pad > 0 {
		w.row = append(w.row, zeros[:pad]...)
	}
	sealBlock(w.row, w.info.ID, w.out.Offset(), length, codecRaw, kindRows, w.inRow)
	w.inRow = 0
	w.info.RowBlocks++
	return w.write(w.row)
}

var zeros [sector]byte

func (w *Writer) endRows() error {
	if err := w.flushRows(); err != nil {
		return err
	}
	w.blocks = w.out.Offset()
	return nil
}
