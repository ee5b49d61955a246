package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/internal/store/pebblecheck"
	"github.com/parleychat/parley/wal"
)

// The catalogue is a Pebble store whose keys are, with numbers big-endian so
// that they sort:
//
//	"m"                                          the store: format, partitions
//	"v"                                          the rules version, in format 4
//	"a"                                          the name of the machine, in format 6
//	"c"                                          the cut
//	"d" minute(4) partition(2) conversation(16)  a line of the agenda
//	"e" partition(2) conversation(16) from(8)    messages whose bodies are to leave the disk
//	"i" partition(2) conversation(16)            a row whose older images are erased
//	"f"                                          the progress of a purge, after a split
//	"n"                                          the range of partitions, after a split
//	"g"                                          the cut of a replica, in format 5
//	"k" key                                      a value of a replicated store
//	"l"                                          since when the log has something that was erased
//	"o"                                          up to where the outbox was trimmed
//	"o" last(8)                                  a file of the outbox
//	"r" partition(2) table(1) A(16) B(16)        a row
//	"s" first(8) id(8)                           a segment
//	"p" first(8) id(8)                           a segment of pages
//	"x" name                                     an object of the archive that is to go
//	"u" user(16) conversation(16)                a line of a user's list
//	"w" user(16)                                 a summary of a user's list
//	"h"                                          the hand of the scrubber
//
// Its values are little-endian; docs/internals/format/keyspace.md draws them.
const (
	keyStore   = 'm'
	keyRules   = 'v'
	keyMachine = 'a'
	keyCut     = 'c'
	keyDue     = 'd'
	keyErasure = 'e'
	keyPurge   = 'f'
	keyRange   = 'n'
	keyReplica = 'g'
	keyValue   = 'k'
	keyLogged  = 'l'
	keyOutbox  = 'o'
	keyRow     = 'r'
	keySegment = 's'
	keyPages   = 'p'
	keyObject  = 'x'
	keyListed  = 'u'
	keySummary = 'w'
	keyHand    = 'h'

	keyRowErasure = 'i'

	storeFormat   = 3
	rulesFormat   = 4 // format 3 with a rules version; see RequireRules
	replicaFormat = 5 // format 4, replicated; see Replicate

	exclusiveFormat = 6 // format 4 with the name of its machine; see exclusive
)

type catalogue struct {
	db     kv.DB
	fs     vfs.FS
	dir    string
	logger *slog.Logger

	budget   *budget.Node // may be nil
	memtable uint64       // with a budget

	ownership atomic.Pointer[ownership]

	brief    bool                      // it is closed again at once, and begins no compaction
	readOnly bool                      // until makeWritable
	dropped  *pebblecheck.CorruptError // the unreadable end of Pebble's log, until makeWritable
	damaged  sync.Map                  // paths of corrupt tables

	erasing  atomic.Int64 // messages whose bodies are to go
	erasures sync.Mutex   // held by who changes their lines; guards log and purge
	log      renewal
	purge    purgeState
}

// cut is where replay starts: everything up to it is in segments and rows.
type cut struct {
	lsn        wal.LSN
	partitions []cutPartition
}

type cutPartition struct {
	index uint64
	time  int64
}

// time is the newest stamp up to there.
func (c *cut) time() (t int64) {
	for _, p := range c.partitions {
		t = max(t, p.time)
	}
	return t
}

func (c *catalogue) close() error {
	defer c.leaveBudget()
	return c.db.Close()
}

// works reports whether Pebble flushes or compacts. What it begins by itself it begins
// when something is written or has ended.
func (c *catalogue) works() bool {
	return c.db.Busy()
}

// store returns the partitions of the store, 0 for a new one.
func (c *catalogue) store() (partitions int, err error) {
	v, err := c.get([]byte{keyStore})
	if err != nil || v == nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("%w: invalid store record (%d bytes)", ErrCorrupt, len(v))
	}
	if f := binary.LittleEndian.Uint32(v); f < storeFormat || f > exclusiveFormat {
		return 0, fmt.Errorf("engine: the store has format version %d, but this build supports versions %d to %d", f, storeFormat, exclusiveFormat)
	}
	return int(binary.LittleEndian.Uint32(v[4:])), nil
}

func (c *catalogue) makeStore(partitions int) error {
	if err := c.makeWritable(); err != nil {
		return err
	}
	return c.db.Set([]byte{keyStore}, storeRecord(storeFormat, partitions), kv.Sync)
}

func (c *catalogue) get(key []byte) ([]byte, error) {
	v, err := c.db.Get(key)
	if err != nil {
		return nil, fmt.Errorf("catalogue: %w", err)
	}
	return v, nil
}

func (c *catalogue) cut(partitions int) (cut, error) {
	v, err := c.get([]byte{keyCut})
	if err != nil {
		return cut{}, err
	}
	if v == nil {
		return cut{partitions: make([]cutPartition, partitions)}, nil
	}
	if len(v) != 8+16*partitions {
		return cut{}, fmt.Errorf("%w: invalid checkpoint (%d bytes for %d partitions)", ErrCorrupt, len(v), partitions)
	}
	at := cut{lsn: wal.LSN(binary.LittleEndian.Uint64(v))}
	for v = v[8:]; len(v) > 0; v = v[16:] {
		at.partitions = append(at.partitions, cutPartition{
			index: binary.LittleEndian.Uint64(v), time: int64(binary.LittleEndian.Uint64(v[8:])),
		})
	}
	return at, nil
}

func (c cut) appendTo(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(c.lsn))
	for _, p := range c.partitions {
		dst = binary.LittleEndian.AppendUint64(dst, p.index)
		dst = binary.LittleEndian.AppendUint64(dst, uint64(p.time))
	}
	return dst
}

func appendRowKey(b []byte, p parley.PartitionID, k Key) []byte {
	b = binary.BigEndian.AppendUint16(append(b, keyRow), uint16(p))
	b = append(b, k.Table)
	b = append(b, k.A[:]...)
	return append(b, k.B[:]...)
}

func (l *listed) key() []byte {
	prefix := byte(keySegment)
	if l.role == pages {
		prefix = keyPages
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{prefix}, l.first), l.id)
}

// appendTo appends a segment's value: its level (1 byte), size (6), edition (2), messages (8),
// rows (4), and until when its messages are (8); of one in the archive also the incarnation that
// sent it (8), and if a cluster did, the term (8) and the random part (8) of the object's name.
func (l *listed) appendTo(dst []byte) []byte {
	level := l.level
	if l.role == rest {
		level = restLevel
	}
	dst = binary.LittleEndian.AppendUint64(append(dst, level), uint64(l.size)|uint64(l.edition)<<editionShift)
	dst = binary.LittleEndian.AppendUint64(dst, l.messages)
	dst = binary.LittleEndian.AppendUint32(dst, l.rows)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(l.until))
	if l.away != 0 {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(l.away))
	}
	if l.upload.Term != 0 {
		dst = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, l.upload.Term), l.upload.Random)
	}
	return dst
}

const (
	listedSize   = 1 + 6 + 2 + 8 + 4 + 8
	awaySize     = listedSize + 8
	uploadSize   = awaySize + 8 + 8
	editionShift = 8 * 6
	restLevel    = 255 // of the rest, which has no level
)

func appendListedKey(b []byte, t touch) []byte {
	b = append(append(b, keyListed), t.user[:]...)
	return append(b, t.conversation[:]...)
}

func (s stamp) appendTo(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, s.hour)
	if s.left {
		dst = append(dst, 1)
	} else {
		dst = append(dst, s.note<<1)
	}
	if s.place != 0 {
		dst = binary.LittleEndian.AppendUint16(dst, s.place-1)
	}
	return dst
}

const (
	listedKeySize = 1 + 16 + 16
	stampSize     = 5
)

func stampOf(v []byte) stamp {
	s := stamp{hour: binary.LittleEndian.Uint32(v), left: v[4]&1 != 0, note: v[4] >> 1}
	if len(v) == placedStampSize {
		s.place = binary.LittleEndian.Uint16(v[stampSize:]) + 1
	}
	return s
}

// each calls f for every key with the prefix. The slices are valid until f
// returns.
func (c *catalogue) each(prefix byte, f func(key, value []byte) error) error {
	it, err := c.db.NewIter([]byte{prefix}, []byte{prefix + 1})
	if err != nil {
		return fmt.Errorf("catalogue: %w", err)
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		err = f(it.Key()[1:], it.Value())
	}
	return errors.Join(err, it.Error(), it.Close())
}

// listed calls f for the lines of a user's list, in the order of conversations,
// until f returns false.
func (c *catalogue) listed(u parley.UserID, f func(c parley.ConversationID, s stamp) bool) error {
	lower, own := append([]byte{keyListed}, u[:]...), c.owned()
	upper := append(slices.Clone(lower), bytes.Repeat([]byte{0xff}, 17)...)
	it, err := c.db.NewIter(lower, upper)
	if err != nil {
		return fmt.Errorf("catalogue: %w", err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		k, v := it.Key(), it.Value()
		if len(k) != listedKeySize || !validStamp(v) {
			err = fmt.Errorf("%w: invalid list entry (%d-byte key, %d-byte value)", ErrCorrupt, len(k), len(v))
			break
		}
		if s := stampOf(v); !s.foreign(own) && !f(parley.ConversationID(k[17:]), s) {
			break
		}
	}
	return errors.Join(err, it.Error(), it.Close())
}

// line is one line of a user's list; false where there is none.
func (c *catalogue) line(t touch) (stamp, bool, error) {
	v, err := c.get(appendListedKey(nil, t))
	if err != nil || v == nil {
		return stamp{}, false, err
	}
	if !validStamp(v) {
		return stamp{}, false, fmt.Errorf("%w: invalid list entry (%d bytes)", ErrCorrupt, len(v))
	}
	return stampOf(v), !stampOf(v).foreign(c.owned()), nil
}

// segments are those that the catalogue names, in the order of their heads; those of
// pages are under a key of their own.
func (c *catalogue) segments(key byte) (all []listed, err error) {
	err = c.each(key, func(k, v []byte) error {
		if len(k) != 16 || len(v) != listedSize && (key != keyPages || len(v) != awaySize && len(v) != uploadSize) {
			return fmt.Errorf("%w: invalid segment entry (%d-byte key, %d-byte value)", ErrCorrupt, len(k), len(v))
		}
		l := listed{
			first: binary.BigEndian.Uint64(k), id: binary.BigEndian.Uint64(k[8:]), level: v[0],
			size: int64(binary.LittleEndian.Uint64(v[1:]) & (1<<editionShift - 1)), edition: binary.LittleEndian.Uint16(v[7:]), messages: binary.LittleEndian.Uint64(v[9:]), rows: binary.LittleEndian.Uint32(v[17:]),
			until: int64(binary.LittleEndian.Uint64(v[21:])),
		}
		if len(v) >= awaySize {
			l.away = parley.Incarnation(binary.LittleEndian.Uint64(v[listedSize:]))
		}
		if len(v) == uploadSize {
			l.upload = upload{binary.LittleEndian.Uint64(v[awaySize:]), binary.LittleEndian.Uint64(v[awaySize+8:])}
		}
		switch {
		case key == keyPages:
			l.role = pages
		case l.level == restLevel && len(all) == 0:
			l.role, l.level = rest, 0
		}
		if n := len(all); l.first > l.id || n > 0 && all[n-1].id >= l.first {
			return fmt.Errorf("%w: segment of heads %d to %d is out of order; the previous segment ends at head %d", ErrCorrupt, l.first, l.id, all[max(n, 1)-1].id)
		}
		all = append(all, l)
		return nil
	})
	return all, err
}

// flush names a head's segment, writes the rows of other tables, and moves the
// cut, in one atomic, synced batch. What is many is given in the order of the keys:
// Pebble sorts a large batch.
func (c *catalogue) flush(h *head, s *listed, summaries map[parley.UserID][]byte) error {
	b := c.db.NewBatch()
	defer func() { _ = b.Close() }()
	if err := b.Set([]byte{keyCut}, h.cut.appendTo(nil)); err != nil {
		return err
	}
	if err := putPlans(b, h); err != nil {
		return err
	}
	c.erasures.Lock()
	defer c.erasures.Unlock()
	fresh, err := c.putErasures(b, h.erasures())
	if err := errors.Join(err, c.putRowErasures(b, h), c.logged(b, h)); err != nil {
		return err
	}
	if err := errors.Join(h.replica.put(b), h.values.put(b), putEventFile(b, h.written), putSlots(b, h)); err != nil {
		return err
	}
	if s != nil {
		if err := b.Set(s.key(), s.appendTo(nil)); err != nil {
			return err
		}
	}
	for i := range h.shares {
		if err := putTouches(b, &h.shares[i].touches); err != nil {
			return err
		}
	}
	for _, u := range slices.SortedFunc(maps.Keys(summaries), func(a, b parley.UserID) int { return bytes.Compare(a[:], b[:]) }) {
		if err := b.Set(append([]byte{keySummary}, u[:]...), summaries[u]); err != nil {
			return err
		}
	}
	if err := commitBatch(b); err != nil {
		return err
	}
	c.erasing.Add(fresh)
	return nil
}

func putTouches(b kv.Batch, t *touches) error {
	var key, value []byte
	return t.sorted(func(l *touched) error {
		key, value = appendListedKey(key[:0], l.touch), l.stamp.appendTo(value[:0])
		return b.Set(key, value)
	})
}

func putSlots(b kv.Batch, h *head) error {
	var key []byte
	for i := range h.slots {
		s := &h.slots[i]
		key = appendRowKey(key[:0], s.partition, s.slot.key)
		err := error(nil)
		if s.removed {
			err = b.Delete(key)
		} else {
			err = b.Set(key, *s.image)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// merge names segments in place of those that were merged into them, and takes the lines
// of messages away that are erased with it, in one atomic, synced batch. Of what was in the
// archive it notes when.
func (c *catalogue) merge(now int64, from []listed, erased []erasure, to ...listed) error {
	b := c.db.NewBatch()
	defer func() { _ = b.Close() }()
	c.erasures.Lock()
	defer c.erasures.Unlock()
	gone, err := c.takeErasures(b, erased)
	if err != nil {
		return err
	}
	for _, l := range from {
		if err := b.Delete(l.key()); err != nil {
			return err
		}
		if l.away != 0 {
			if err := putObject(b, l.object(), now); err != nil {
				return err
			}
		}
	}
	for _, l := range to {
		if err := b.Set(l.key(), l.appendTo(nil)); err != nil {
			return err
		}
		if l.away != 0 {
			if err := b.Delete(objectKey(l.object())); err != nil {
				return err
			}
		}
	}
	if err := commitBatch(b); err != nil {
		return err
	}
	c.erasing.Add(-gone)
	return nil
}

// commitBatch makes a batch durable.
func commitBatch(b kv.Batch) error {
	if mutant.On(mutant.CommitNotSynced) {
		return b.Commit(kv.NoSync)
	}
	return b.Commit(kv.Sync)
}
