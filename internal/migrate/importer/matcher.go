package importer

import (
	"errors"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// Matcher maps the messages of an export, by position from 1, to those of a conversation. Unlike Run, it takes any
// message with the same author and time for the same one, because uploads and edits in the source change the content.
type Matcher struct{ x index }

// NewMatcher returns a Matcher that keeps its data in a directory, and under a prefix of a shared database.
func NewMatcher(dir string, db *pebble.DB, prefix []byte) (*Matcher, error) {
	seqs, err := os.CreateTemp(dir, "sequences-")
	return &Matcher{index{db: db, prefix: prefix, seqs: seqs}}, err
}

// Close removes the Matcher's file.
func (m *Matcher) Close() error { return errors.Join(m.x.seqs.Close(), os.Remove(m.x.seqs.Name())) }

// Err returns the first failure of the disk, after which all results are void.
func (m *Matcher) Err() error { return m.x.err }

// AddStored adds a message of the conversation.
func (m *Matcher) AddStored(r Record) {
	m.x.addRecord(&r)
	if !r.Deleted {
		m.x.set(editedKey(originOf(r.From, r.At), r.Seq), uint64Bytes(r.Seq))
	}
}

// AddExported adds a message of the export.
func (m *Matcher) AddExported(position uint64, from string, at time.Time, digest []byte) {
	m.x.addLine(position, originOf(from, at), digest)
}

// Match pairs the messages. It calls absent for each stored one that is neither deleted nor in the export.
func (m *Matcher) Match(absent func(seq uint64)) {
	x := &m.x
	x.join(tableLines, tableStored, originSize+digestSize)
	if x.matched == x.records {
		return
	}
	x.joinEdited()
	x.scan(tableRest, func(line *pebble.Iterator) {
		for more := line.First(); more; more = line.Next() {
			x.noteAligned(lastNumber(line.Key()), false)
		}
	})
	x.align(true)
	x.align(false)
	x.scan(tableEdited, func(stored *pebble.Iterator) {
		for more := stored.First(); more; more = stored.Next() {
			if seq := lastNumber(stored.Key()); !x.claimed(seq) {
				absent(seq)
			}
		}
	})
}

// Seq returns the sequence of the message at a position, or 0 if it is not stored.
func (m *Matcher) Seq(position uint64) uint64 {
	if position == 0 {
		return 0
	}
	return m.x.seqOf(position)
}

// SetSeq records where a message was stored.
func (m *Matcher) SetSeq(position, seq uint64) { m.x.setSeq(position, seq) }

// Unmatch makes the message at a position count as not stored.
func (m *Matcher) Unmatch(position uint64) {
	m.x.setSeq(position, 0)
	m.x.set(numberKey(tableMatches, position), uint64Bytes(0))
}

// Differs reports whether the stored message that Match found for a position has other content, or is deleted.
func (m *Matcher) Differs(position uint64) (changed, deleted bool) {
	how := m.x.howMatched(position)
	return how == matchChanged, how == matchDeleted
}
