package rules

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// followerHasFields, in the stored flags of a follower row, says that fields precede the reactions.
const followerHasFields uint8 = 1 << 6

// The fields of a follower row.
const (
	followerSends   uint8 = 1 // count (5)  last (5)  streams
	followerRemoved uint8 = 2 // no value
	followerErased  uint8 = 3 // no value
	followerJoined  uint8 = 4 // time (8)
	followerHides   uint8 = 5 // no value; since Version9
)

// sends is what a channel remembers of one user's messages. It is stored in their place in the channel's row if they
// have or had a role, and otherwise in their follower row. So it moves only once, with their first promotion.
type sends struct {
	count   uint64
	last    parley.Seq
	streams engine.Streams
}

// with returns a copy that includes an accepted send.
func (s sends) with(body []byte, seq parley.Seq) sends {
	_, stream, number, _ := SendOf(body)
	streams := slices.Concat(s.streams, make(engine.Streams, s.streams.Room(stream)))
	streams.Accept(stream, number, seq, SendHash(body))
	return sends{s.count + 1, seq, streams}
}

func (m Member) sends() sends { return sends{m.Own(), m.LastOwn(), m.Streams()} }

// withSends returns the place in a copy of its row, with other sends. They must have at least as many streams.
func (m Member) withSends(s sends) Member {
	had := len(m.Streams())
	m = m.in(slices.Concat(m.Row, make(Conversation, len(s.streams)-had)))
	m.shift(m.part()+m.intervals()*IntervalSize+had, len(s.streams)-had)
	m.Row[m.At+atStreams] = byte(s.streams.Len())
	copy(m.Streams(), s.streams)
	put40(m.Row[m.At+atOwn:], s.count)
	put40(m.Row[m.At+atLastOwn:], uint64(s.last))
	m.setReplyFailed(false)
	return m
}

// withReadSends is withSends for a new place, whose read watermark is past all of them.
func (m Member) withReadSends(s sends) Member {
	if s.last == 0 {
		return m
	}
	m = m.withSends(s)
	m.setRead(m.Read(), m.ordinal(), s.count)
	return m
}

// Removed reports whether somebody else has ended the user's following of an Open channel.
func (f *Follower) Removed() bool { return f.removed }

// appendFields continues a follower row after its fixed part.
func (f *Follower) appendFields(row []byte) []byte {
	var list fields
	if s := f.sends; s.last != 0 {
		list = list.with(followerSends, append(append40(append40(nil, s.count), uint64(s.last)), s.streams...))
	}
	if f.removed {
		list = list.with(followerRemoved, present)
	}
	if f.erased {
		list = list.with(followerErased, present)
	}
	if f.joined != 0 {
		list = list.with(followerJoined, AppendU64(nil, uint64(f.joined)))
	}
	if f.hides {
		list = list.with(followerHides, present)
	}
	if list == nil {
		return row
	}
	row[1] |= followerHasFields
	return list.appendTo(row)
}

func (f *Follower) readFields(d *Decoder) {
	if f.Flags&followerHasFields == 0 {
		return
	}
	f.Flags &^= followerHasFields
	list := d.fields(validFollowerField)
	f.removed, f.erased, f.hides = list.has(followerRemoved), list.has(followerErased), list.has(followerHides)
	if b := list.get(followerJoined); b != nil {
		f.joined = int64(binary.LittleEndian.Uint64(b))
	}
	if b := list.get(followerSends); b != nil {
		f.sends = sends{u40(b), parley.Seq(u40(b[5:])), slices.Clone(b[10:])}
	}
}

func validFollowerField(tag uint8, value []byte) bool {
	if tag == followerJoined {
		return len(value) == 8 && slices.Max(value) > 0
	}
	if tag == followerSends {
		return len(value) > 10 && u40(value[5:]) != 0 && engine.Streams(value[10:]).Check() == nil
	}
	return (tag == followerRemoved || tag == followerErased || tag == followerHides) && len(value) == 0
}
