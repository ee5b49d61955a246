package engine

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wal"
)

// Entry is a committed entry of the consensus log.
type Entry struct {
	Index, Term uint64
	Data        []byte // as Take returned it on the leader; empty for the protocol's own entries
	Members     []byte // the protocol's configuration after this entry; it is kept
}

// feeder is the state of Feed. It follows from the entries alone.
type feeder struct {
	at      ReplicaCut // after the last entry
	lsn     wal.LSN
	indexes []uint64 // the last of each partition
	time    int64    // the newest timestamp

	slabs  *slabs
	file   uint64
	buffer []byte // of the open head; nil while that is empty
	weight int
	used   int // by the previous head
}

// entryWeight is added to the size of each entry when a head fills. It covers the padding
// of the consensus log's writes, so that a head's entries fit in about one of its files.
const entryWeight = 1152

// Feed has a committed entry applied. Call it from one goroutine, in log order. It waits for
// rows on disk, and while the applier is behind. After an error the engine has failed: a
// replica must not skip what others apply.
func (r *Replica) Feed(x Entry) error {
	if err := r.e.failure(); err != nil {
		return err
	}
	if s := r.Splitting(); s != nil {
		invariant.Violated("entry %d was fed before the split at entry %d was finished", x.Index, s.Index)
	}
	err := r.feed(&x)
	if err != nil && !isClosed(r.stopped) {
		r.e.fail(fmt.Errorf("entry %d: %w", x.Index, err))
	}
	return err
}

// Busy reports whether Feed might have to wait for the applier, or a split for its flush.
func (r *Replica) Busy() bool {
	s := r.Splitting()
	return len(r.e.commits)+2 > cap(r.e.commits) || (s != nil && r.Cut().Index < s.Index)
}

func (r *Replica) feed(x *Entry) error {
	f := &r.feeder
	if len(x.Data) > 0 && f.buffer != nil && f.weight+len(x.Data)+entryWeight > f.at.HeadSize && !r.hand(commit{cut: f.cut()}) {
		return ErrClosed
	}
	f.at.Index, f.at.Term, f.at.Members = x.Index, x.Term, x.Members
	if len(x.Data) == 0 {
		return nil
	}
	r.e.intake.Lock()
	own := r.elected == x.Term || (mutant.On(mutant.ReplicaMatchedByCount) && r.inFlight >= int(binary.LittleEndian.Uint32(x.Data[1:])))
	r.e.intake.Unlock()
	var foreign *Batch
	if !own {
		foreign = foreignBatch()
	}
	g, closes, err := f.copy(x.Data, foreign)
	if err == nil && foreign != nil {
		err = r.admit(foreign)
	}
	if err != nil {
		return err
	}
	c := commit{group: g}
	if s := r.Splitting(); s != nil {
		s.LSN = f.lsn
	}
	if closes {
		c.cut, f.used = f.cut(), 0 // it did not fill, so the next may stay small
	}
	if !r.hand(c) {
		return ErrClosed
	}
	r.e.intake.Lock()
	defer r.e.intake.Unlock()
	r.inFlight -= g.Count
	if own {
		r.bytes -= len(x.Data) - entryHeaderSize
		r.pace.uncommitted--
		r.announce()
	}
	return nil
}

// cut ends the open head.
func (f *feeder) cut() *ReplicaCut {
	at := f.at
	f.buffer, f.weight, f.used = nil, 0, len(f.buffer)
	return &at
}

// copy adds the records of an entry to the head, with their positions and timestamps, and
// their commands to a batch if there is one. It reports whether the head ends with them.
func (f *feeder) copy(entry []byte, into *Batch) (g wal.Group, closes bool, err error) {
	if len(entry) <= entryHeaderSize || entry[0] != entryVersion || len(entry) > f.at.HeadSize/2 {
		return g, false, fmt.Errorf("%w: it has version %d and %d bytes", ErrNewerRules, entry[0], len(entry))
	}
	if f.buffer == nil {
		f.file++
	}
	f.grow(len(entry))
	now := timing.Now()
	g = wal.Group{First: f.lsn + 1, File: f.file, Buffer: f.buffer[:cap(f.buffer)], Offset: len(f.buffer), Began: now, Durable: now}
	f.buffer, f.weight = append(f.buffer, entry[entryHeaderSize:]...), f.weight+len(entry)+entryWeight
	for rest := f.buffer[g.Offset:]; len(rest) > 0; g.Count++ {
		if len(rest) < 4 || int(binary.LittleEndian.Uint32(rest)) > len(rest)-4 {
			return g, false, fmt.Errorf("%w: record %d is cut off", ErrCorrupt, g.Count)
		}
		record := wal.RecordAt(rest, 0)
		rest = rest[4+len(record):]
		c, err := f.place(record)
		if err != nil {
			return g, false, err
		}
		closes = closes || closesHead(&c)
		if into != nil {
			into.Commands = append(into.Commands, c)
		}
	}
	f.lsn += wal.LSN(g.Count)
	if g.Count != int(binary.LittleEndian.Uint32(entry[1:])) {
		return g, false, fmt.Errorf("%w: it has %d records instead of %d", ErrCorrupt, g.Count, binary.LittleEndian.Uint32(entry[1:]))
	}
	return g, closes, nil
}

// place writes the index and the final timestamp into a record. A new leader's clock may be
// behind, and sync cursors rely on time never running backwards.
func (f *feeder) place(record []byte) (Command, error) {
	c, err := ParseRecord(record)
	switch {
	case err != nil || int(c.Partition) >= len(f.indexes):
		return c, fmt.Errorf("%w: cannot decode record", ErrCorrupt)
	case isControl(&c) && !validControl(c.Body):
		return c, fmt.Errorf("%w: it has the unknown operation %d", ErrNewerRules, c.Body[0])
	case isControl(&c) && c.Body[0] == controlSplit:
		f.split(&c)
	case isControl(&c) && c.Body[0] == controlIncarnation:
		f.at.tear = f.at.incarnation ^ incarnationIn(&c)
	}
	f.time = advance(f.time, &c)
	if !mutant.On(mutant.ReplicaTimeUnclamped) {
		c.Time = f.time
	}
	f.indexes[c.Partition]++
	c.Index = f.indexes[c.Partition]
	appendRecordHeader(record[:0], &c)
	return c, nil
}

var foreignBatches sync.Pool // of *Batch

func recycleForeign(b *Batch) {
	clear(b.Commands)
	foreignBatches.Put(b)
}

// foreignBatch returns a batch for commands that another leader proposed.
func foreignBatch() *Batch {
	b, ok := foreignBatches.Get().(*Batch)
	if !ok {
		b = &Batch{Done: recycleForeign, foreign: true}
	}
	b.Commands, b.Err, b.asked = b.Commands[:0], nil, timing.Now()
	return b
}

// Knower is implemented by a Machine that later releases give more commands. A replica stops
// at a command that its machine does not know: to refuse it would be to diverge from the leader.
type Knower interface {
	Knows(*Command) bool
}

// admit pins and loads the rows of a foreign batch, and queues it for the applier.
func (r *Replica) admit(b *Batch) error {
	e, own, onDisk := r.e, r.feeder.at.Range, false
	known, _ := e.machine.(Knower)
	for i := range b.Commands {
		c := &b.Commands[i]
		if known != nil && !isControl(c) && !known.Knows(c) {
			return fmt.Errorf("%w: this release cannot apply a command of kind %d, version %d; upgrade this node", ErrNewerRules, c.Kind, c.Version)
		}
		id, ok := e.machine.Conversation(c)
		if !ok || (!own.Has(c.Partition) && !mutant.On(mutant.SplitForeignApplied)) {
			continue
		}
		p := e.partitions[c.Partition]
		p.mu.Lock()
		c.place = e.place(p, &id)
		if c.place != nil {
			c.place.pins++
		}
		ok = c.place != nil && e.accompany(p, b, c)
		onDisk = onDisk || (ok && c.lacks() != nil)
		p.mu.Unlock()
		if !ok {
			return ErrClosed
		}
	}
	for i := 0; onDisk && i < len(b.Commands) && !mutant.On(mutant.ReplicaRowsNotLoaded); i++ {
		if err := r.awaitRows(&b.Commands[i]); err != nil {
			return err
		}
	}
	b.Results = append(b.Results[:0], make([]Result, len(b.Commands))...)
	b.left.Store(int32(len(b.Commands)))
	e.batches.Add(1)
	e.intake.Lock()
	defer e.intake.Unlock()
	e.pending.add(piece{b, 0, len(b.Commands), b.asked})
	r.inFlight += len(b.Commands)
	return nil
}

func (r *Replica) awaitRows(c *Command) error {
	for p := r.e.partitions[c.Partition]; c.place != nil; {
		var id parley.ConversationID
		p.mu.Lock()
		at := c.lacks()
		if at != nil {
			id = at.id
		}
		p.mu.Unlock()
		if at == nil {
			break
		}
		if err := r.e.Look(context.Background(), p.id, id, func(*View, *Conversation) {}); err != nil {
			return fmt.Errorf("load conversation %v: %w", id, err)
		}
	}
	return nil
}
