package engine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/kv"
)

// Due is a line of the agenda: a conversation that is to be looked at, and from when on.
type Due struct {
	Minute       uint32 // since 1970
	Partition    parley.PartitionID
	Conversation parley.ConversationID
}

func (d Due) compare(o Due) int {
	return cmp.Or(cmp.Compare(d.Minute, o.Minute), cmp.Compare(d.Partition, o.Partition), bytes.Compare(d.Conversation[:], o.Conversation[:]))
}

// plans are the lines that came while a head was open, by 1, and those that went, by -1. One that
// went again is not among them: most do, and a head may be open for months. The applier changes
// them.
type plans struct {
	mu  sync.RWMutex // guards below
	net map[Due]int
}

func (p *plans) add(d Due, n int) {
	if p.net == nil {
		p.net = make(map[Due]int)
	}
	if p.net[d] += n; p.net[d] == 0 {
		delete(p.net, d)
	}
}

// Plan moves the command's conversation on the agenda from one minute to another, where 0 is
// off it. Where it stands is the machine's to know.
func (tx *Tx) Plan(c *Conversation, from, to uint32) {
	if from == to {
		return
	}
	p := &tx.head.share(tx.p.id).plans
	p.mu.Lock()
	defer p.mu.Unlock()
	if from != 0 {
		p.add(Due{from, tx.p.id, c.id}, -1)
	}
	if to != 0 {
		p.add(Due{to, tx.p.id, c.id}, 1)
	}
}

// Agenda lists the conversations that stand on the agenda up to a minute, the earliest
// first, at most so many. Whatever was applied before the call is in it. One that was
// planned anew meanwhile may be listed as it was. It reads the catalogue, and so may wait
// for a disk.
func (e *Engine) Agenda(ctx context.Context, until uint32, most int) ([]Due, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := e.hold(); err != nil {
		return nil, err
	}
	defer e.readers.RUnlock()
	newer := make(map[Due]bool)         // those that came or went since, and whether they stand
	for _, h := range *e.heads.Load() { // before the catalogue is read: what is flushed meanwhile is in both
		h.eachPlan(func(d Due, stands bool) {
			if d.Minute <= until {
				newer[d] = stands
			}
		})
	}
	var list []Due
	err := e.catalogue.agenda(until, func(d Due) bool {
		if _, ok := newer[d]; !ok {
			list = append(list, d)
		}
		return len(list) < most
	})
	for d, stands := range newer {
		if stands {
			list = append(list, d)
		}
	}
	slices.SortFunc(list, Due.compare)
	return list[:min(len(list), most)], err
}

func (h *head) eachPlan(f func(d Due, stands bool)) {
	for i := range h.shares {
		p := &h.shares[i].plans
		p.mu.RLock()
		for d, n := range p.net {
			f(d, n > 0)
		}
		p.mu.RUnlock()
	}
}

const dueKeySize = 1 + 4 + 2 + 16

func appendDueKey(b []byte, d *Due) []byte {
	b = binary.BigEndian.AppendUint32(append(b, keyDue), d.Minute)
	b = binary.BigEndian.AppendUint16(b, uint16(d.Partition))
	return append(b, d.Conversation[:]...)
}

// agenda calls f for the lines up to a minute, in their order, until f returns false.
func (c *catalogue) agenda(until uint32, f func(d Due) bool) error {
	upper := binary.BigEndian.AppendUint32([]byte{keyDue}, until)
	it, err := c.db.NewIter([]byte{keyDue}, append(upper, bytes.Repeat([]byte{0xff}, 19)...))
	if err != nil {
		return fmt.Errorf("catalogue: %w", err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		k := it.Key()
		if len(k) != dueKeySize {
			err = fmt.Errorf("%w: invalid expiry index entry (%d-byte key)", ErrCorrupt, len(k))
			break
		}
		d := Due{binary.BigEndian.Uint32(k[1:]), parley.PartitionID(binary.BigEndian.Uint16(k[5:])), parley.ConversationID(k[7:])}
		if c.owned().Has(d.Partition) && !f(d) {
			break
		}
	}
	return errors.Join(err, it.Error(), it.Close())
}

// putPlans writes what has changed on the agenda while a head was open.
func putPlans(b kv.Batch, h *head) error {
	changed := make(map[Due]bool)
	h.eachPlan(func(d Due, stands bool) { changed[d] = stands })
	var key []byte
	for _, d := range slices.SortedFunc(maps.Keys(changed), Due.compare) {
		key = appendDueKey(key[:0], &d)
		err := error(nil)
		if changed[d] {
			err = b.Set(key, nil)
		} else {
			err = b.Delete(key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
