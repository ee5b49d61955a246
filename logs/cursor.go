package logs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/segment"
)

// A cursor copies a page of records before it yields them, so that a slow loop keeps no file from being erased.
// Pages start small, because many loops end early, and grow to these limits.
const (
	pageRecordsMax = 4096
	pageBytesMax   = 1 << 20
)

// cursor is one reader's position in a log.
type cursor struct {
	engine    *engine.Engine
	machine   *machine
	cache     *recordCache
	name      string
	id        parley.ConversationID
	partition parley.PartitionID

	// As of the last refresh.
	trimmed, last uint64
	trims         uint64

	next     uint64
	floating bool // the caller named no sequence and has seen no record, so next may move past a trim
	page     []Record
	pageSize uint64
}

func (s *Store) cursor(ctx context.Context, name string) (*cursor, error) {
	c := &cursor{engine: s.engine, machine: &s.machine, cache: &s.cache, name: name, pageSize: segment.PageMessages}
	if err := checkName(name); err != nil {
		return c, err
	}
	c.id = s.machine.id([]byte(name))
	c.partition = s.engine.Partition(parley.DefaultTenant, c.id)
	defer s.cache.shrink()
	return c, c.refresh(ctx)
}

// refresh reads the ends of the log.
func (c *cursor) refresh(ctx context.Context) error {
	c.trims = c.machine.trims.Load()
	return translate(c.engine.Look(ctx, c.partition, c.id, func(_ *engine.View, log *engine.Conversation) {
		if log != nil && string(row(log.Row()).name()) == c.name {
			c.trimmed, c.last = row(log.Row()).trimmed(), uint64(log.Last())
		}
	}))
}

// noticeTrims refreshes the cursor if any log was trimmed, which may have removed records of its page.
func (c *cursor) noticeTrims(ctx context.Context) error {
	if c.trims == c.machine.trims.Load() {
		return ctx.Err()
	}
	return c.refresh(ctx)
}

// seek sets where forward starts.
func (c *cursor) seek(from uint64) error {
	c.next, c.floating = from, from == Oldest || from == Newest
	if from == Newest {
		c.next = c.last
	}
	if c.next > c.last+1 {
		return fmt.Errorf("%w: wanted sequence %d of %q, which ends at %d", ErrBeyondEnd, from, c.name, c.last)
	}
	return nil
}

// forward yields the records from c.next to c.last, and reports whether the loop wants more.
func (c *cursor) forward(ctx context.Context, yield func(Record, error) bool) (more bool, err error) {
	var page []Record
	for end := c.last; ; {
		if err := c.noticeTrims(ctx); err != nil {
			return false, err
		}
		switch {
		case c.next > end:
			return true, nil
		case c.next <= c.trimmed && c.floating:
			c.next, page = c.trimmed+1, nil
		case c.next <= c.trimmed:
			return false, fmt.Errorf("%w: wanted sequence %d of %q, which now starts at %d", ErrTrimmed, c.next, c.name, c.trimmed+1)
		case len(page) == 0:
			if err := c.load(ctx, c.next, min(end, c.next+c.pageSize-1)); err != nil {
				return false, err
			}
			page = c.page
		case !yield(page[0], nil):
			return false, nil
		default:
			c.next, c.floating, page = c.next+1, false, page[1:]
		}
	}
}

// backward yields the records from c.next down to the oldest.
func (c *cursor) backward(ctx context.Context, yield func(Record, error) bool) error {
	for c.next > c.trimmed {
		n := min(c.pageSize, c.next-c.trimmed)
		if err := c.load(ctx, c.next-n+1, c.next); err != nil {
			return err
		}
		if uint64(len(c.page)) < n {
			continue // the newest records did not fit, and load has reduced the page size
		}
		for _, r := range slices.Backward(c.page) {
			if err := c.noticeTrims(ctx); err != nil || r.Seq <= c.trimmed || !yield(r, nil) {
				return err
			}
		}
		c.next -= n
	}
	return nil
}

// load fills the page with the first records of a range, at least one, and adapts the page size to them.
// Call noticeTrims before using a record: it may have been erased meanwhile.
func (c *cursor) load(ctx context.Context, from, to uint64) error {
	clear(c.page)
	key, size := pageKey{c.id, c.trimmed, from}, 0
	if to == c.last {
		key.from = 0
	}
	c.page, size = c.cache.get(slices.Grow(c.page[:0], int(to-from+1)), key, from, to)
	from += uint64(len(c.page))
	if from <= to && size < pageBytesMax {
		added, err := c.read(ctx, from, to, pageBytesMax-size)
		if err != nil {
			return err
		}
		size += added
		c.cache.put(key, c.page, size)
	}
	if size >= pageBytesMax {
		c.pageSize = uint64(len(c.page))
	} else if size < pageBytesMax/2 {
		c.pageSize = min(2*c.pageSize, pageRecordsMax)
	}
	return nil
}

// read appends a range from the engine to the page, and stops early once its data has reached a size.
func (c *cursor) read(ctx context.Context, from, to uint64, sizeMax int) (size int, _ error) {
	var slab slab
	for m, err := range c.engine.Read(ctx, c.partition, c.id, parley.SeqRange{From: parley.Seq(from), To: parley.Seq(to)}) {
		if err != nil {
			return 0, translate(err)
		}
		_, _, data, ok := parseBody(&m.Command)
		if !ok && !m.Erased {
			return 0, fmt.Errorf("%w: cannot decode record %d of %q", ErrCorrupt, m.Seq, c.name)
		}
		r := Record{Seq: uint64(m.Seq), Time: time.UnixMicro(m.Time), Data: slab.take(len(data), int(to-uint64(m.Seq)+1))}
		size += copy(r.Data, data)
		c.page = append(c.page, r)
		if size >= sizeMax {
			break
		}
	}
	return size, nil
}

// slabSize limits the memory that a small record keeps alive.
const slabSize = 4 << 10

// slab lets neighbouring records share an allocation.
type slab []byte

// take returns n bytes for the first of several records.
func (s *slab) take(n, records int) []byte {
	if *s == nil || n > len(*s) {
		*s = make([]byte, n*min(records, max(slabSize/max(n, 1), 1)))
	}
	b := (*s)[:n:n]
	*s = (*s)[n:]
	return b
}
