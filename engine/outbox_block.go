package engine

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// eventBlock is consecutive events, in the encoding of docs/internals/format/events.md. Its data
// only grows, so a reader can keep a copy of the struct while the applier adds to the block.
type eventBlock struct {
	data []byte // the first event's position (8) and time (8), then the events
	last wal.LSN
	time int64 // of the last event
}

const (
	// eventBlockSize is the size of a block in a file. It is fixed so that files need no index.
	eventBlockSize  = 32 << 10
	eventFrameSize  = 4 + 1 + 3 // checksum, version and length, before a block's data in a file
	eventBaseSize   = 8 + 8
	eventHeaderMax  = 1 + 3*binary.MaxVarintLen64
	eventBlockSpace = eventBlockSize - eventFrameSize
)

func (b *eventBlock) fits(body int) bool { return len(b.data)+eventHeaderMax+body <= eventBlockSpace }

func (b *eventBlock) add(lsn wal.LSN, p parley.PartitionID, time int64, body []byte) {
	if b.data == nil {
		b.data = binary.LittleEndian.AppendUint64(make([]byte, 0, eventBlockSpace), uint64(lsn))
		b.data = binary.LittleEndian.AppendUint64(b.data, uint64(time))
		b.last, b.time = lsn, time
	}
	d := binary.AppendUvarint(b.data, uint64(lsn-b.last))
	d = binary.AppendUvarint(binary.AppendVarint(d, time-b.time), uint64(p))
	b.data = append(append(d, byte(len(body))), body...)
	b.last, b.time = lsn, time
}

// eventReader is one call of Outbox.Read.
type eventReader struct {
	after   wal.LSN // the last event shown
	f       func(*Event) bool
	stopped bool
	event   Event
}

// read shows the events of a block that are after r.after.
func (r *eventReader) read(data []byte) error {
	ev := &r.event
	ev.LSN, ev.Time = wal.LSN(binary.LittleEndian.Uint64(data)), int64(binary.LittleEndian.Uint64(data[8:]))
	for data = data[eventBaseSize:]; len(data) > 0 && !r.stopped; {
		lsn, a := binary.Uvarint(data)
		time, b := binary.Varint(data[max(a, 0):])
		p, c := binary.Uvarint(data[max(a, 0)+max(b, 0):])
		at := a + b + c
		if min(a, b, c) <= 0 || at >= len(data) || at+1+int(data[at]) > len(data) {
			return fmt.Errorf("%w: cannot decode the event after position %d", ErrCorrupt, ev.LSN)
		}
		end := at + 1 + int(data[at])
		ev.LSN, ev.Time, ev.Partition, ev.Body = ev.LSN+wal.LSN(lsn), ev.Time+time, parley.PartitionID(p), data[at+1:end:end]
		data = data[end:]
		if ev.LSN > r.after {
			r.after, r.stopped = ev.LSN, !r.f(ev)
		}
	}
	return nil
}
