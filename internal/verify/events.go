package verify

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// This file checks the files under events/ against docs/internals/format/events.md.

const (
	eventsFolder   = "events"
	eventBlockSize = 32 << 10
)

// event is an entry of an events file.
type event struct {
	position  wal.LSN
	time      int64
	partition uint64

	kind, flags       uint8
	conversation      parley.ConversationID
	actor, user, heir parley.UserID
	tenant, version   uint64
	seq, size, detail uint64
	role              parley.Role
	emoji             string
	silent            bool
	last              uint64
}

// change decodes the body of an event.
func (e *event) change(b []byte) error {
	f := &fields{b: b}
	e.kind, e.flags, e.conversation, e.actor = uint8(f.num(1)), uint8(f.num(1)), f.conv(), f.user()
	e.tenant, e.version, e.seq, e.size = f.varint(), f.varint(), f.varint(), f.varint()
	if e.flags&1 != 0 {
		e.user = f.user()
	}
	if e.flags&2 != 0 {
		e.detail = f.varint()
	}
	if e.flags&4 != 0 {
		e.role = parley.Role(f.num(1))
	}
	if e.flags&8 != 0 {
		e.emoji = f.text()
	}
	if e.flags&64 != 0 {
		e.heir = f.user()
	}
	if len(f.b) > 0 {
		f.changeFields(e)
	}
	if e.kind < 1 || e.kind > 34 || (e.tenant|e.size)>>32 != 0 {
		return fmt.Errorf("invalid change (type %d, flags %#x, tenant %d, size %d)", e.kind, e.flags, e.tenant, e.size)
	}
	return f.left(b)
}

// decodeEventBlock returns the events of a block, which includes its padding.
func decodeEventBlock(block []byte) (events []event, err error) {
	f := &fields{b: block}
	sum, version, length := uint32(f.num(4)), f.num(1), int(f.num(3))
	switch {
	case f.short || length > len(f.b) || sum != crc32.Checksum(block[4:8+length], castagnoli):
		return nil, errors.New("checksum mismatch")
	case version != 1:
		return nil, fmt.Errorf("unknown version %d", version)
	case len(bytes.TrimLeft(f.b[length:], "\x00")) > 0:
		return nil, errors.New("padding is not zero")
	}
	f.b = f.b[:length]
	position, time := wal.LSN(f.num(8)), int64(f.num(8))
	for len(events) == 0 || len(f.b) > 0 {
		step, zigzag := f.varint(), f.varint()
		position, time = position+wal.LSN(step), time+(int64(zigzag>>1)^-int64(zigzag&1))
		e := event{position: position, time: time, partition: f.varint()}
		body := f.next(int(f.num(1)))
		if f.short || (len(events) == 0 && step|zigzag != 0) {
			return nil, fmt.Errorf("cannot decode event %d of the block", len(events)+1)
		}
		if err := e.change(body); err != nil {
			return nil, fmt.Errorf("event at position %d: %w", position, err)
		}
		events = append(events, e)
	}
	return events, nil
}

// eventFile is the catalogue's entry for a file.
type eventFile struct {
	after, last wal.LSN // its events are after the one and end with the other
	time, size  int64
}

func (e *eventFile) name() string { return fmt.Sprintf("%012d.events", e.last) }

// checkEvents checks the files that the catalogue lists, and notes the others. The model
// must be at the cut.
func (f *folder) checkEvents() error {
	var after wal.LSN
	var listed []string
	err := f.each('o', func(k, v []byte) {
		switch {
		case len(k) == 0 && len(v) == 8:
			after = wal.LSN(binary.LittleEndian.Uint64(v))
			if after > f.report.Cut {
				f.report.flaw("catalogue: events are trimmed to position %d, after the checkpoint at %d", after, f.report.Cut)
			}
		case len(k) == 8 && len(v) == 24:
			file := &eventFile{
				after,
				wal.LSN(binary.BigEndian.Uint64(k)),
				int64(binary.LittleEndian.Uint64(v)),
				int64(binary.LittleEndian.Uint64(v[8:])),
			}
			if err := f.checkEventFile(file); err != nil {
				f.report.flaw("%s/%s: %v", eventsFolder, file.name(), err)
			}
			after, listed = max(after, file.last), append(listed, file.name())
		default:
			f.report.flaw("catalogue: invalid outbox entry (%d-byte key, %d-byte value)", len(k), len(v))
		}
	})
	f.report.EventFiles = len(listed)
	names, failed := f.fs.List(f.fs.PathJoin(f.dir, eventsFolder))
	if failed != nil && !errors.Is(failed, os.ErrNotExist) {
		f.report.flaw("%s: %v", eventsFolder, failed)
	}
	slices.Sort(listed)
	slices.Sort(names)
	for _, name := range names {
		switch _, ok := slices.BinarySearch(listed, name); {
		case ok:
		case strings.HasSuffix(name, ".events"):
			f.report.note("%s/%s: left over from an unfinished flush or trim; the next start deletes it", eventsFolder, name)
		default:
			f.report.note("%s/%s: not a store file", eventsFolder, name)
		}
	}
	return err
}

func (f *folder) checkEventFile(entry *eventFile) error {
	if entry.last > f.report.Cut {
		return fmt.Errorf("ends after the checkpoint at record %d", f.report.Cut)
	}
	file, err := f.fs.Open(f.fs.PathJoin(f.dir, eventsFolder, entry.name()))
	if errors.Is(err, os.ErrNotExist) {
		return errors.New("is in the catalogue, but the file is missing")
	} else if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	if info, err := file.Stat(); err != nil {
		return err
	} else if info.Size() != entry.size {
		return fmt.Errorf("has %d bytes, but the catalogue has %d", info.Size(), entry.size)
	}
	newest, buffer := event{position: entry.after}, make([]byte, eventBlockSize)
	for at := int64(0); at < entry.size; at += eventBlockSize {
		block := buffer[:min(eventBlockSize, entry.size-at)]
		if _, err := io.ReadFull(file, block); err != nil {
			return err
		}
		events, err := decodeEventBlock(block)
		if err != nil {
			return fmt.Errorf("block at offset %d: %w", at, err)
		}
		for i := range events {
			if err := f.checkEvent(&events[i], newest.position); err != nil {
				return fmt.Errorf("event at position %d: %w", events[i].position, err)
			}
			newest = events[i]
			f.report.Events++
		}
	}
	if newest.position != entry.last || newest.time != entry.time || entry.size == 0 {
		return fmt.Errorf("ends at position %d and time %d, but the catalogue has %d and %d",
			newest.position, newest.time, entry.last, entry.time)
	}
	return nil
}

// checkEvent checks an event's place, and compares a created message with the stored one.
func (f *folder) checkEvent(e *event, after wal.LSN) error {
	switch {
	case e.position <= after:
		return fmt.Errorf("is out of order after position %d", after)
	case e.partition >= uint64(f.report.Partitions):
		return fmt.Errorf("belongs to partition %d, but there are %d partitions", e.partition, f.report.Partitions)
	case e.kind != 1 || f.damaged || !f.owns(parley.PartitionID(e.partition)) || f.at[e.conversation].broken:
		return nil
	}
	if t, gone := f.report.Model.tombstones[e.conversation]; gone && e.seq <= uint64(t.floor) {
		return nil
	}
	conv := f.report.Model.Conversations[e.conversation]
	if conv == nil || e.seq == 0 || e.seq > uint64(conv.last()) || conv.Messages[e.seq-1].From != e.actor {
		return fmt.Errorf("reports message %v/%d from %v, which no segment has", e.conversation, e.seq, e.actor)
	}
	return nil
}
