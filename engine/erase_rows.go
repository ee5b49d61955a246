package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/tiering/segment"
)

// Every segment whose heads changed a conversation has an image of its row, and only a merge with
// a newer one drops it. A row erasure removes the texts from those older images, within the same
// time as the bodies of messages. Its catalogue entry names the first head whose image is kept.

// RowEraser is a Machine that calls Tx.EraseRow.
type RowEraser interface {
	Machine
	// RowStays returns what remains of an outdated row of a conversation or companion. The result
	// must be a valid row that RowStays leaves as it is. It must not change its argument.
	RowStays(row []byte) []byte
}

// EraseRow has the earlier images of a row reduced to RowEraser.RowStays, within Options.EraseWithin.
// The row as this command leaves it, and its later images, are kept.
func (tx *Tx) EraseRow(c *Conversation) {
	tx.changed(c)
	s := tx.head.share(tx.p.id)
	s.rowErasures = append(s.rowErasures, rowErasure{segment.Key{Partition: tx.p.id, Conversation: c.id}, tx.head.number, tx.time})
	tx.head.erases(tx.time)
}

// rowErasure is an entry of the catalogue: "i" partition (2) conversation (16), with head (8) since (8).
type rowErasure struct {
	segment.Key
	head  uint64 // the images in segments before it are erased
	since int64
}

func (x *rowErasure) key() []byte {
	return append(binary.BigEndian.AppendUint16([]byte{keyRowErasure}, uint16(x.Partition)), x.Conversation[:]...)
}

func (x *rowErasure) value() []byte {
	return binary.LittleEndian.AppendUint64(numberValue(x.head), uint64(x.since))
}

// parseRowErasure takes a key without its first byte.
func parseRowErasure(k, v []byte) (rowErasure, error) {
	if len(k) != 2+16 || len(v) != 8+8 {
		return rowErasure{}, fmt.Errorf("%w: invalid row erasure entry (%d-byte key, %d-byte value)", ErrCorrupt, len(k)+1, len(v))
	}
	key := segment.Key{Partition: parley.PartitionID(binary.BigEndian.Uint16(k)), Conversation: parley.ConversationID(k[2:])}
	return rowErasure{key, binary.LittleEndian.Uint64(v), int64(binary.LittleEndian.Uint64(v[8:]))}, nil
}

// putRowErasures adds those of a head. One that replaces another keeps its deadline. The caller holds c.erasures.
func (c *catalogue) putRowErasures(b kv.Batch, h *head) error {
	for i := range h.shares {
		for _, x := range slices.Backward(h.shares[i].rowErasures) { // the oldest is set last
			key := x.key()
			v, err := c.get(key)
			if v != nil && err == nil {
				var earlier rowErasure
				earlier, err = parseRowErasure(key[1:], v)
				x.since = older(x.since, earlier.since)
			}
			if err := errors.Join(err, b.Set(key, x.value())); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *catalogue) eachRowErasure(f func(x rowErasure) error) error {
	return c.each(keyRowErasure, func(k, v []byte) error {
		x, err := parseRowErasure(k, v)
		if err != nil {
			return err
		}
		return f(x)
	})
}

// dropRowErasures deletes finished entries, unless a flush has replaced them.
func (c *catalogue) dropRowErasures(done []rowErasure) error {
	if err := c.makeWritable(); err != nil {
		return err
	}
	b := c.db.NewBatch()
	defer func() { _ = b.Close() }()
	c.erasures.Lock()
	defer c.erasures.Unlock()
	for i := range done {
		v, err := c.get(done[i].key())
		if bytes.Equal(v, done[i].value()) {
			err = b.Delete(done[i].key())
		}
		if err != nil {
			return err
		}
	}
	return commitBatch(b)
}

// erasedImage returns what remains of a row's image, and whether that differs from it.
func erasedImage(m Machine, image []byte) (_ []byte, differs bool) {
	x, ok := m.(RowEraser)
	if !ok || len(image) <= imageHeaderSize {
		return image, false
	}
	row := x.RowStays(image[imageHeaderSize:])
	if bytes.Equal(row, image[imageHeaderSize:]) {
		return image, false
	}
	return slices.Concat(image[:imageHeaderSize], row), true
}

// loadRows notes which rows are outdated and erased in a segment that ends with a head.
func (x *eraser) loadRows(c *catalogue, last uint64) error {
	x.rows = make(map[segment.Key]struct{})
	return c.eachRowErasure(func(e rowErasure) error {
		if last < e.head && len(x.rows) < erasedMax {
			x.rows[e.Key] = struct{}{}
		}
		return nil
	})
}

// EraseRow returns the image that a merge writes.
func (x *eraser) EraseRow(k segment.Key, image []byte) []byte {
	if _, listed := x.rows[k]; !listed {
		return image
	}
	image, differs := erasedImage(x.machine, image)
	x.erasedRows = x.erasedRows || differs
	return image
}

// dueRows adds the segments that still have an image which was erased before a time, and ends the
// erasures for which none has. It returns the timestamp of the oldest erasure that remains.
func (r *rewrites) dueRows(due []*openSegment, before int64) (_ []*openSegment, oldest int64, err error) {
	var done []rowErasure
	var image []byte
	// The set is acquired for each entry, so that it is never older than the entry's flush.
	pending := func(x rowErasure) (found bool) {
		set := r.segments.acquire()
		defer r.segments.release(set)
		for _, o := range set.all {
			if o.id >= x.head {
				break
			}
			var unread error
			image, _, unread = o.reader.Row(x.Partition, x.Conversation, image)
			if _, differs := erasedImage(r.merger.machine, image); differs || unread != nil {
				found = true
				if !slices.Contains(due, o) {
					due = append(due, o)
				}
			}
		}
		return found
	}
	err = r.catalogue.eachRowErasure(func(x rowErasure) error {
		switch {
		case r.merger.stopping.Load():
			return errMergeEnds
		case len(done) < erasedMax && r.opts.erasureDue(x.since, before) && !pending(x):
			done = append(done, x)
		default:
			oldest = older(oldest, x.since)
		}
		return nil
	})
	if err == nil && len(done) > 0 && r.space.roomForCatalogue() == nil {
		err = r.catalogue.dropRowErasures(done)
	}
	return due, oldest, err
}
