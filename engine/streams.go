package engine

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
)

// StreamsMax is how many streams of one writer a conversation remembers.
const StreamsMax = 8

// Stream is what a conversation remembers of one stream: the rule of an
// idempotent producer, without a window of time.
type Stream struct {
	ID   parley.StreamID
	Last parley.Number
	Seq  parley.Seq // of Last
	Hash uint32     // of its body
}

// Streams are the streams that one writer used last in one conversation, the
// longest unused first. They are bytes of a row, read and changed where they
// stand; none are no bytes.
//
//	0    8      12    17     21
//	+----+------+-----+------+-----+-----------+
//	| id | last | seq | hash | ... | forgotten |
//	+----+------+-----+------+-----+-----------+
//
// forgotten is the newest birth (4 bytes) of a stream that was forgotten, 0 while
// none was; one without a birth counts as born in second 1. It stands only behind
// StreamsMax streams: before there are so many, none is forgotten.
type Streams []byte

// StreamSize is the size of one stream in Streams.
const StreamSize = 21

const forgottenSize = 4

// StreamsSize is the size of so many streams.
func StreamsSize(n int) int {
	if n == StreamsMax {
		return n*StreamSize + forgottenSize
	}
	return n * StreamSize
}

// Len is how many streams are remembered.
func (s Streams) Len() int { return len(s) / StreamSize }

// At is the stream at a place, the longest unused at 0.
func (s Streams) At(i int) Stream {
	b := s[i*StreamSize : (i+1)*StreamSize]
	return Stream{
		ID: s.id(i), Last: parley.Number(binary.LittleEndian.Uint32(b[8:])),
		Seq:  parley.Seq(binary.LittleEndian.Uint32(b[12:])) | parley.Seq(b[16])<<32,
		Hash: binary.LittleEndian.Uint32(b[17:]),
	}
}

func (s Streams) id(i int) parley.StreamID {
	return parley.StreamID(binary.LittleEndian.Uint64(s[i*StreamSize:]))
}

func (s Streams) put(i int, k Stream) {
	b := s[i*StreamSize : (i+1)*StreamSize]
	binary.LittleEndian.PutUint64(b, uint64(k.ID))
	binary.LittleEndian.PutUint32(b[8:], uint32(k.Last))
	binary.LittleEndian.PutUint32(b[12:], uint32(k.Seq))
	b[16] = byte(k.Seq >> 32)
	binary.LittleEndian.PutUint32(b[17:], k.Hash)
}

// Forgotten is the newest birth of a stream that was forgotten, 0 while none was.
func (s Streams) Forgotten() uint32 {
	if s.Len() < StreamsMax {
		return 0
	}
	return binary.LittleEndian.Uint32(s[StreamsMax*StreamSize:])
}

// Decide says what becomes of a send: parley.OK to accept it (or, with Repeat,
// to answer that it was accepted before), or a refusal. It changes nothing.
func (s Streams) Decide(id parley.StreamID, n parley.Number, hash uint32) Result {
	if n == 0 {
		return Result{Code: parley.BadRequest}
	}
	at := s.find(id)
	if at < 0 {
		forgotten := s.Forgotten()
		switch {
		case forgotten != 0 && id.Birth() <= forgotten:
			return Result{Code: parley.ResendUnknown}
		case n != 1 && !mutant.On(mutant.NumberOutOfOrder):
			return Result{Code: parley.RetryInOrder, Expected: 1}
		}
		return Result{}
	}
	known := s.At(at)
	switch {
	case n > known.Last+1 && !mutant.On(mutant.NumberOutOfOrder):
		return Result{Code: parley.RetryInOrder, Expected: known.Last + 1}
	case n == known.Last && hash != known.Hash:
		return Result{Code: parley.NumberReused}
	case n == known.Last && !mutant.On(mutant.RepeatAsNew):
		return Result{Repeat: true, Seq: known.Seq}
	case n < known.Last:
		return Result{Repeat: true} // a reader finds its sequence and its body
	}
	return Result{}
}

// Room is how many zero bytes must be put behind the streams before a send of the
// stream is accepted: 0 where it is remembered, or takes another's place.
func (s Streams) Room(id parley.StreamID) int {
	if s.Len() == StreamsMax || s.find(id) >= 0 {
		return 0
	}
	return StreamsSize(s.Len()+1) - len(s)
}

// Accept remembers, in place, a send that Decide let pass. There must be Room.
func (s Streams) Accept(id parley.StreamID, n parley.Number, seq parley.Seq, hash uint32) {
	newest := s.Len() - 1
	at := s.find(id)
	switch {
	case at >= 0:
	case s.isRoom(newest):
		at = newest
	default:
		at = 0
		forgotten := max(s.Forgotten(), s.id(0).Birth(), 1)
		binary.LittleEndian.PutUint32(s[StreamsMax*StreamSize:], forgotten)
	}
	if at < newest {
		copy(s[at*StreamSize:newest*StreamSize], s[(at+1)*StreamSize:])
	}
	s.put(newest, Stream{ID: id, Last: n, Seq: seq, Hash: hash})
}

// isRoom reports whether no stream stands at a place yet: every stream has a last
// number.
func (s Streams) isRoom(i int) bool { return binary.LittleEndian.Uint32(s[i*StreamSize+8:]) == 0 }

// Known is the stream, if it is remembered.
func (s Streams) Known(id parley.StreamID) (Stream, bool) {
	if at := s.find(id); at >= 0 {
		return s.At(at), true
	}
	return Stream{}, false
}

func (s Streams) find(id parley.StreamID) int {
	for i := s.Len() - 1; i >= 0; i-- {
		if s.id(i) == id && !s.isRoom(i) {
			return i
		}
	}
	return -1
}

// Check refuses bytes that are no streams.
func (s Streams) Check() error {
	if n := s.Len(); n > StreamsMax || len(s) != StreamsSize(n) {
		return fmt.Errorf("%w: invalid stream table (%d bytes)", ErrCorrupt, len(s))
	}
	for i := range s.Len() {
		if s.isRoom(i) || s.find(s.id(i)) != i {
			return fmt.Errorf("%w: stream %x is duplicated or has no number", ErrCorrupt, uint64(s.id(i)))
		}
	}
	return nil
}
