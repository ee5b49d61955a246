package importer

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parleychat/parley/internal/base/digest"
)

// The tables of the index. A key is the table's byte and the listed fields. Numbers are
// big-endian, so they sort by value.
const (
	tableLines   = 'l' // origin, digest, position
	tableStored  = 's' // origin, digest, sequence
	tableEdited  = 'e' // origin, sequence → sequence
	tableRest    = 'u' // origin, position; the lines that are unmatched before joinEdited
	tableOrigins = 'o' // position → origin
	tableRecords = 'r' // sequence → origin, or only the author if the message was deleted
	tableClaimed = 'c' // sequence → position
	tableMatches = 'm' // position → how it matched, if not by content
	tableIDs     = 'i' // the file's ID → position
	tableRoots   = 't' // position of a reply in a thread → position of the root
)

// The values of tableMatches.
const (
	matchDeleted = 1 + iota // the stored message was deleted
	matchChanged            // the stored message has other content
)

// An origin is the hash of a message's author, followed by its original timestamp.
const (
	authorSize = 12
	originSize = authorSize + 8
	digestSize = digest.Size
)

func originOf(from string, at time.Time) []byte {
	sum := sha256.Sum256([]byte(from))
	return binary.BigEndian.AppendUint64(sum[:authorSize], uint64(at.UnixMicro()))
}

// index is a temporary on-disk database that maps the messages of the input, by position, to
// those of the conversation. Its first failure is kept in err; later results are void.
type index struct {
	db     *pebble.DB
	prefix []byte   // of all keys, if the database is shared
	seqs   *os.File // the sequence of each position, 8 bytes each; the most frequent lookup
	err    error

	records uint64 // imported messages in the conversation
	matched uint64 // those that belong to a position
	edited  bool   // tableEdited is not empty
	first   uint64 // lowest matched sequence, or 0
	aligned bool   // tableMatches is not empty
}

type silentLogger struct{ pebble.Logger }

// Infof drops Pebble's progress messages.
func (silentLogger) Infof(string, ...any) {}

// OpenScratch creates a database for temporary data in a directory.
func OpenScratch(dir string) (*pebble.DB, error) {
	return pebble.Open(filepath.Join(dir, "index"), &pebble.Options{
		DisableWAL:   true,
		MemTableSize: 8 << 20,
		Logger:       silentLogger{pebble.DefaultLogger},
	})
}

func openIndex(dir string) (*index, error) {
	seqs, err := os.CreateTemp(dir, "sequences-")
	if err != nil {
		return nil, err
	}
	db, err := OpenScratch(dir)
	if err != nil {
		return nil, errors.Join(err, seqs.Close())
	}
	return &index{db: db, seqs: seqs}, nil
}

func (x *index) close() error { return errors.Join(x.db.Close(), x.seqs.Close()) }

func uint64Bytes(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func numberKey(table byte, n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{table}, n) }

func editedKey(origin []byte, seq uint64) []byte {
	return slices.Concat([]byte{tableEdited}, origin, uint64Bytes(seq))
}

// lastNumber is the number at the end of a key.
func lastNumber(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

func (x *index) prefixed(key ...byte) []byte { return slices.Concat(x.prefix, key) }

func (x *index) set(key, value []byte) {
	if x.err == nil {
		x.err = x.db.Set(x.prefixed(key...), value, pebble.NoSync)
	}
}

// get returns the number stored under a key, or 0.
func (x *index) get(key []byte) uint64 {
	if x.err != nil {
		return 0
	}
	value, closer, err := x.db.Get(x.prefixed(key...))
	if err != nil {
		if !errors.Is(err, pebble.ErrNotFound) {
			x.err = err
		}
		return 0
	}
	n := lastNumber(value)
	x.err = closer.Close()
	return n
}

// scan calls f with an iterator over a table.
func (x *index) scan(table byte, f func(*pebble.Iterator)) {
	if x.err != nil {
		return
	}
	it, err := x.db.NewIter(&pebble.IterOptions{LowerBound: x.prefixed(table), UpperBound: x.prefixed(table + 1)})
	if err == nil {
		f(it)
		err = it.Close()
	}
	x.err = errors.Join(x.err, err)
}

func (x *index) addID(id string, position uint64) {
	x.set(append([]byte{tableIDs}, id...), uint64Bytes(position))
}

// positionOf is the position of the latest message with an ID, or 0.
func (x *index) positionOf(id string) uint64 { return x.get(append([]byte{tableIDs}, id...)) }

// joinThread returns the root for a reply to parent, which can be a reply itself.
func (x *index) joinThread(position, parent uint64) (root uint64) {
	root = cmp.Or(x.get(numberKey(tableRoots, parent)), parent)
	x.set(numberKey(tableRoots, position), uint64Bytes(root))
	return root
}

func (x *index) addLine(position uint64, origin, sum []byte) {
	x.set(slices.Concat([]byte{tableLines}, origin, sum, uint64Bytes(position)), nil)
	x.set(numberKey(tableOrigins, position), origin)
}

func (x *index) addRecord(r *Record) {
	x.records++
	origin := originOf(r.From, r.At)
	switch {
	case r.Deleted:
		origin = origin[:authorSize]
	case len(r.Digest) != digestSize:
		x.edited = true
		x.set(editedKey(origin, r.Seq), uint64Bytes(r.Seq))
	default:
		x.set(slices.Concat([]byte{tableStored}, origin, r.Digest, uint64Bytes(r.Seq)), nil)
	}
	x.set(numberKey(tableRecords, r.Seq), origin)
}

// seqOf is the sequence of the message at a position, or 0 if it is not stored.
func (x *index) seqOf(position uint64) uint64 {
	var seq [8]byte
	if _, err := x.seqs.ReadAt(seq[:], int64(position)*8); !errors.Is(err, io.EOF) {
		x.err = cmp.Or(x.err, err)
	}
	return lastNumber(seq[:])
}

func (x *index) setSeq(position, seq uint64) {
	_, err := x.seqs.WriteAt(uint64Bytes(seq), int64(position)*8)
	x.err = cmp.Or(x.err, err)
}

// match finds which of the input's messages the conversation already has. Each stored message
// accounts for at most one, so identical lines are counted.
func (x *index) match(count uint64) error {
	incomplete := func() bool { return x.matched < min(count, x.records) }
	align := func() {
		for _, forward := range []bool{true, false} {
			if x.matched > 0 && incomplete() {
				x.align(forward)
			}
		}
	}
	x.join(tableLines, tableStored, originSize+digestSize)
	align()
	if x.edited && incomplete() {
		x.joinEdited()
		align() // from the new matches
	}
	return x.err
}

// joinEdited pairs the edited messages that align could not reach with the unmatched lines of
// the same origin, in file order.
func (x *index) joinEdited() {
	x.scan(tableOrigins, func(line *pebble.Iterator) {
		for more := line.First(); more; more = line.Next() {
			if position := lastNumber(line.Key()); x.seqOf(position) == 0 {
				x.set(slices.Concat([]byte{tableRest}, line.Value(), uint64Bytes(position)), nil)
			}
		}
	})
	x.join(tableRest, tableEdited, originSize)
}

func (x *index) claimed(seq uint64) bool { return x.get(numberKey(tableClaimed, seq)) != 0 }

func (x *index) claim(position, seq uint64) {
	x.setSeq(position, seq)
	x.set(numberKey(tableClaimed, seq), uint64Bytes(position))
	x.matched++
	if x.first == 0 || seq < x.first {
		x.first = seq
	}
}

// join pairs a table of unmatched lines with the unclaimed messages of another table whose keys
// agree in the first width bytes. It is a merge join.
func (x *index) join(lines, messages byte, width int) {
	fresh, start := x.matched == 0, len(x.prefix)+1
	x.scan(lines, func(line *pebble.Iterator) {
		x.scan(messages, func(stored *pebble.Iterator) {
			for more := stored.First() && line.First(); more; {
				order := bytes.Compare(line.Key()[start:start+width], stored.Key()[start:start+width])
				switch seq := lastNumber(stored.Key()); {
				case order < 0:
					more = line.Next()
				case order > 0, !fresh && x.claimed(seq):
					more = stored.Next()
				default:
					x.claim(lastNumber(line.Key()), seq)
					more = line.Next() && stored.Next()
				}
			}
		})
	})
}

// align matches a line whose content the conversation does not have, because the message was
// edited or deleted or the line was changed. The line's neighbour must be matched, and the imported
// message next to that neighbour must be unclaimed and have the line's author and, if known, timestamp.
func (x *index) align(forward bool) {
	start, step := (*pebble.Iterator).First, (*pebble.Iterator).Next
	if !forward {
		start, step = (*pebble.Iterator).Last, (*pebble.Iterator).Prev
	}
	x.scan(tableOrigins, func(line *pebble.Iterator) {
		x.scan(tableRecords, func(stored *pebble.Iterator) {
			var neighbour uint64
			for more := start(line); more; more = step(line) {
				position := lastNumber(line.Key())
				seq := x.seqOf(position)
				if seq == 0 && neighbour != 0 && stored.SeekGE(x.prefixed(numberKey(tableRecords, neighbour)...)) && step(stored) {
					next := lastNumber(stored.Key())
					if bytes.HasPrefix(line.Value(), stored.Value()) && !x.claimed(next) {
						seq = next
						x.claim(position, seq)
						if x.get(editedKey(line.Value(), seq)) == 0 {
							x.noteAligned(position, len(stored.Value()) == authorSize)
						}
					}
				}
				neighbour = seq
			}
		})
	})
}

func (x *index) noteAligned(position uint64, deleted bool) {
	how := uint64(matchChanged)
	if deleted {
		how = matchDeleted
	}
	x.aligned = true
	x.set(numberKey(tableMatches, position), uint64Bytes(how))
}

// howMatched is matchDeleted or matchChanged for a position that needs a warning, and otherwise 0.
func (x *index) howMatched(position uint64) uint64 {
	if !x.aligned {
		return 0
	}
	return x.get(numberKey(tableMatches, position))
}
