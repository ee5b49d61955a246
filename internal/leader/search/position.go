package search

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// depths says how many of the newest messages of each conversation the passes have read, so that
// one busy conversation does not hide the others. The pass after them reads the rest.
var depths = [...]parley.Seq{1_000, 10_000}

// position is where a search goes on. A pass visits conversations by partition and ID, and reads
// each from its newest message backwards.
type position struct {
	Pass         uint8
	Deeper       bool // some conversation has messages for the next pass
	Partition    parley.PartitionID
	Conversation parley.ConversationID
	Seq          parley.Seq // the next to read; 0 if the conversation is done
}

func (p position) startOf(partition parley.PartitionID) position {
	return position{Pass: p.Pass, Deeper: p.Deeper, Partition: partition}
}

// window returns the part of a conversation that belongs to the pass. It moves up as messages
// arrive, so passes may overlap but leave no gap.
func (p position) window(all parley.SeqRange) parley.SeqRange {
	w := all
	if p.Pass > 0 {
		w.To -= min(w.To, depths[p.Pass-1])
	}
	if int(p.Pass) < len(depths) {
		w.From = max(w.From, all.To-min(all.To, depths[p.Pass])+1)
	}
	return w
}

func compareKeys(a, b engine.Position) int {
	if a.Partition != b.Partition {
		return cmp.Compare(a.Partition, b.Partition)
	}
	return bytes.Compare(a.Conversation[:], b.Conversation[:])
}

// A cursor, little-endian: version (1), pass (1), deeper (1), partition (2), conversation (16), sequence (8).
const (
	cursorVersion = 1
	cursorSize    = 29
)

func (p position) encode() []byte {
	b := append(make([]byte, 0, cursorSize), cursorVersion, p.Pass, 0)
	if p.Deeper {
		b[2] = 1
	}
	b = append(binary.LittleEndian.AppendUint16(b, uint16(p.Partition)), p.Conversation[:]...)
	return binary.LittleEndian.AppendUint64(b, uint64(p.Seq))
}

// newest is above every sequence.
const newest = ^parley.Seq(0)

var errCursor = fmt.Errorf("%w: invalid cursor; use one that this search has returned", parley.BadRequest)

// start returns the position of a query's cursor. A cursor grants nothing, so it needs no signature.
func start(e *engine.Engine, q *Query) (p position, err error) {
	b, one := q.Cursor, !q.Conversation.IsZero()
	switch {
	case len(b) == 0 && one:
		return position{Partition: e.Partition(q.By.Tenant, q.Conversation), Conversation: q.Conversation, Seq: newest}, nil
	case len(b) == 0:
		return p, nil
	case len(b) != cursorSize || b[0] != cursorVersion || b[2] > 1 || int(b[1])+int(b[2]) > len(depths):
		return p, errCursor
	}
	p = position{
		b[1],
		b[2] == 1,
		parley.PartitionID(binary.LittleEndian.Uint16(b[3:])),
		parley.ConversationID(b[5:21]),
		parley.Seq(binary.LittleEndian.Uint64(b[21:])),
	}
	otherScope := one && (p.Conversation != q.Conversation || p.Seq == 0)
	if int(p.Partition) >= e.Partitions() || otherScope || (p.Seq != 0 && p.Partition != e.Partition(q.By.Tenant, p.Conversation)) {
		return p, errCursor
	}
	return p, nil
}
