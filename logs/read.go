package logs

import (
	"context"
	"iter"
	"math"
	"time"

	"github.com/parleychat/parley/engine"
)

// Record is a stored record. The caller may keep and change it.
type Record struct {
	Seq  uint64
	Time time.Time // of the append, to the microsecond; never earlier than that of the log's previous record
	Data []byte
}

// Sequences that stand for the ends of a log.
const (
	// Oldest makes Read and Follow start at the oldest record that was not trimmed.
	Oldest uint64 = 0

	// Newest makes Read, ReadBackward and Follow start at the last record.
	Newest uint64 = math.MaxUint64
)

// Last returns the sequence of the last record that was appended to a log, even if it was trimmed or deleted since.
// It returns 0 if there never was one.
func (s *Store) Last(ctx context.Context, log string) (uint64, error) {
	c, err := s.cursor(ctx, log)
	return c.last, err
}

// Read yields a log's records in order, from the sequence from to the one that is last when the loop starts.
// Pass [Oldest] to read them all. It never skips a record: if the next one was trimmed, it yields [ErrTrimmed].
// A start after the log's next sequence yields [ErrBeyondEnd].
func (s *Store) Read(ctx context.Context, log string, from uint64) iter.Seq2[Record, error] {
	return s.iterate(ctx, log, func(c *cursor, yield func(Record, error) bool) error {
		if err := c.seek(from); err != nil {
			return err
		}
		_, err := c.forward(ctx, yield)
		return err
	})
}

// ReadBackward yields a log's records with sequences up to from, newest first. Pass [Newest] to read them all.
// It ends at the oldest record that was not trimmed.
func (s *Store) ReadBackward(ctx context.Context, log string, from uint64) iter.Seq2[Record, error] {
	return s.iterate(ctx, log, func(c *cursor, yield func(Record, error) bool) error {
		c.next = min(from, c.last)
		return c.backward(ctx, yield)
	})
}

// iterate returns an iterator that calls walk with a new cursor, and yields its error.
func (s *Store) iterate(ctx context.Context, log string, walk func(*cursor, func(Record, error) bool) error) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		c, err := s.cursor(ctx, log)
		if err == nil {
			err = walk(c, yield)
		}
		if err != nil {
			yield(Record{}, err)
		}
	}
}

// listPage is the number of names that List holds at a time.
const listPage = 4096

// List yields the name of each log once, in no particular order. It includes logs that were trimmed to nothing, but
// not deleted ones. A log that is created or deleted during the loop may or may not appear.
func (s *Store) List(ctx context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		var after *engine.Position
		for {
			var names []string
			_, next, err := engine.Scan(ctx, s.engine, after, listPage, func(b []byte) bool {
				if !row(b).deleted() {
					names = append(names, string(row(b).name()))
				}
				return true
			})
			if err != nil {
				yield("", translate(err))
				return
			}
			for _, name := range names {
				if !yield(name, nil) {
					return
				}
			}
			if next == nil {
				return
			}
			after = next
		}
	}
}
