package logs

import (
	"context"
	"math/rand/v2"
)

// Append adds a record to a log, which it creates if necessary. It returns the record's sequence once the record
// is synced to disk. It does not keep data.
func (s *Store) Append(ctx context.Context, log string, data []byte) (seq uint64, err error) {
	return s.writeOne(ctx, command{kind: kindAppend, name: log, data: data})
}

// AppendIf is like Append, but returns [ErrConflict] unless the log's last sequence is last. That is 0 for a log
// that never had a record. Of several calls that require the same sequence, only one succeeds.
//
// Repeating a call whose outcome is unknown never stores the record twice. If the repetition returns ErrConflict,
// the record at last+1 shows whether the first attempt or another writer succeeded.
func (s *Store) AppendIf(ctx context.Context, log string, last uint64, data []byte) (seq uint64, err error) {
	return s.writeOne(ctx, command{kind: kindAppendIf, name: log, seq: last, data: data})
}

// Entry is a record for [Store.AppendBatch].
type Entry struct {
	Log  string
	Data []byte

	// IfLast, unless it is nil, is the last sequence that the log must have, as in AppendIf. The entry also fails with
	// ErrConflict if an earlier conditional entry of the batch failed for the same log.
	IfLast *uint64
}

// Result is the outcome of one [Entry]: its sequence, or an error.
type Result struct {
	Seq uint64
	Err error
}

// AppendBatch appends any number of records to any logs, and shares syncs between them. It always returns one result
// for each entry, and also the first of their errors.
//
// A batch is not atomic: each entry has its own result, and a crash can keep only some. Entries for the
// same log are appended in order, but records of other callers can come between them.
func (s *Store) AppendBatch(ctx context.Context, entries []Entry) ([]Result, error) {
	commands, results := make([]command, len(entries)), make([]Result, len(entries))
	var previous map[string]*command // the latest conditional entry of each log
	for i, e := range entries {
		commands[i] = command{kind: kindAppend, name: e.Log, data: e.Data}
		if e.IfLast != nil {
			commands[i].kind, commands[i].seq = kindAppendIf, *e.IfLast
			if previous == nil {
				previous = make(map[string]*command)
			}
			if p := previous[e.Log]; p != nil {
				commands[i].chainTo(p)
			}
			previous[e.Log] = &commands[i]
		}
	}
	s.write(ctx, commands, results)
	for _, r := range results {
		if r.Err != nil {
			return results, r.Err
		}
	}
	return results, nil
}

// chainTo makes a conditional append depend on the success of an earlier one.
func (c *command) chainTo(previous *command) {
	if previous.kind == kindAppendIf {
		previous.kind, previous.tag = kindChainFirst, rand.Uint64()
	}
	c.kind, c.tag = kindChainNext, previous.tag+1
}

// Trim removes a log's records up to and including the sequence through. They are unreadable when it returns, and
// their data leaves the disk within [Options.EraseWithin]. Records that are appended later are never affected.
// Trimming a log that does not exist does nothing.
func (s *Store) Trim(ctx context.Context, log string, through uint64) error {
	_, err := s.writeOne(ctx, command{kind: kindTrim, name: log, seq: through})
	return err
}

// Delete trims all records of a log, and removes it from [Store.List]. Another append brings the log back, with the
// next sequence. Deleting a log that does not exist does nothing.
//
// The log's name and last sequence stay on disk permanently, and so do the sequence and time of each record.
// Keep personal data out of names.
func (s *Store) Delete(ctx context.Context, log string) error {
	_, err := s.writeOne(ctx, command{kind: kindDelete, name: log})
	return err
}

func (s *Store) writeOne(ctx context.Context, c command) (uint64, error) {
	var results [1]Result
	s.write(ctx, []command{c}, results[:])
	return results[0].Seq, results[0].Err
}
