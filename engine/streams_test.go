package engine

import (
	"bytes"
	"errors"
	"math"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// streamsOf is streams that accepted the numbers 1 to last of each id, in order.
func streamsOf(last parley.Number, ids ...parley.StreamID) Streams {
	var s Streams
	for _, id := range ids {
		for n := parley.Number(1); n <= last; n++ {
			s = accept(s, id, n, parley.Seq(n)*10)
		}
	}
	return s
}

// accept makes room where it must.
func accept(s Streams, id parley.StreamID, n parley.Number, seq parley.Seq) Streams {
	s = append(s, make([]byte, s.Room(id))...)
	s.Accept(id, n, seq, 7)
	return s
}

func TestDecide(t *testing.T) {
	strict.Test(t)
	known, other := born(100, 1), born(100, 2)
	for _, c := range []struct {
		what   string
		id     parley.StreamID
		number parley.Number
		hash   uint32
		want   Result
	}{
		{"first of a new stream", other, 1, 7, Result{}},
		{"second of a new stream", other, 2, 7, Result{Code: parley.RetryInOrder, Expected: 1}},
		{"none of a new stream", other, 0, 7, Result{Code: parley.BadRequest}},
		{"next", known, 4, 7, Result{}},
		{"next but one", known, 5, 7, Result{Code: parley.RetryInOrder, Expected: 4}},
		{"far ahead", known, math.MaxUint32, 7, Result{Code: parley.RetryInOrder, Expected: 4}},
		{"newest again", known, 3, 7, Result{Repeat: true, Seq: 30}},
		{"newest with another body", known, 3, 8, Result{Code: parley.NumberReused}},
		{"older again", known, 2, 7, Result{Repeat: true}},
		{"older with another body", known, 1, 8, Result{Repeat: true}},
		{"none", known, 0, 7, Result{Code: parley.BadRequest}},
	} {
		s := streamsOf(3, known)
		before := bytes.Clone(s)
		if got := s.Decide(c.id, c.number, c.hash); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.what, got, c.want)
		}
		if !bytes.Equal(s, before) {
			t.Errorf("%s: to decide changed the streams", c.what)
		}
	}
}

// A conversation remembers eight streams of a writer. The one unused for longest
// goes, and what was born no later than it is not taken for new.
func TestEviction(t *testing.T) {
	var s Streams
	for i := range uint32(StreamsMax) {
		s = accept(s, born(100+i, 1), 1, 1)
	}
	if s.Forgotten() != 0 {
		t.Fatalf("forgotten %d of %d streams", s.Forgotten(), StreamsMax)
	}
	s = accept(s, born(100, 1), 2, 2) // used again: 101 is the oldest now
	s = accept(s, born(200, 1), 1, 3)
	if s.Forgotten() != 101 {
		t.Errorf("forgotten %d, want 101", s.Forgotten())
	}
	if _, ok := s.Known(born(101, 1)); ok {
		t.Error("the stream unused for longest is known")
	}
	if k, ok := s.Known(born(100, 1)); !ok || k.Last != 2 || k.Seq != 2 {
		t.Errorf("a stream used lately: %+v, %v", k, ok)
	}
	for _, c := range []struct {
		what string
		id   parley.StreamID
		want Result
	}{
		{"forgotten", born(101, 1), Result{Code: parley.ResendUnknown}},
		{"unknown, of that second", born(101, 9), Result{Code: parley.ResendUnknown}},
		{"unknown, older", born(50, 9), Result{Code: parley.ResendUnknown}},
		{"unknown, younger", born(102, 9), Result{}},
		{"known, older", born(100, 1), Result{Repeat: true}},
	} {
		if got := s.Decide(c.id, 1, 7); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.what, got, c.want)
		}
	}
}

// What is forgotten stays forgotten when an older stream is forgotten later.
func TestForgottenOnlyRises(t *testing.T) {
	s := streamsOf(1, born(500, 1), born(20, 1))
	for i := range uint32(StreamsMax) {
		s = accept(s, born(600+i, 1), 1, 1)
	}
	if s.Forgotten() != 500 {
		t.Errorf("forgotten %d, want 500", s.Forgotten())
	}
}

// A stream without a birth is forgotten like the others: never twice.
func TestEvictionWithoutBirth(t *testing.T) {
	var s Streams
	for i := range uint32(StreamsMax) + 1 {
		if r := s.Decide(born(0, i+1), 1, 7); r.Code != parley.OK {
			t.Fatalf("stream %d: %v", i, r.Code)
		}
		s = accept(s, born(0, i+1), 1, parley.Seq(i+1))
	}
	if r := s.Decide(born(0, 1), 1, 7); r.Code != parley.ResendUnknown {
		t.Errorf("the forgotten stream again: %+v, want ResendUnknown", r)
	}
}

// A send of a stream that is remembered moves nothing and allocates nothing.
func TestAcceptInPlace(t *testing.T) {
	s := streamsOf(3, 1, 2, 3)
	if s.Room(2) != 0 || s.Room(4) != StreamSize || streamsOf(1, 1, 2, 3, 4, 5, 6, 7).Room(8) != StreamSize+4 || streamsOf(1, 1, 2, 3, 4, 5, 6, 7, 8).Room(9) != 0 {
		t.Error("room where none is needed, or none where it is")
	}
	next := parley.Number(3)
	if n := testing.AllocsPerRun(100, func() {
		next++
		if r := s.Decide(2, next, 7); r != (Result{}) {
			t.Fatalf("%+v", r)
		}
		s.Accept(2, next, 1<<40-1, 1<<32-1)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
	if k, ok := s.Known(2); !ok || k != (Stream{2, next, 1<<40 - 1, 1<<32 - 1}) || s.At(2) != k || s.Len() != 3 {
		t.Errorf("%+v", k)
	}
	if err := s.Check(); err != nil {
		t.Error(err)
	}
}

func TestStreamsDamaged(t *testing.T) {
	b := streamsOf(1, 1, 2, 3)
	twice := append(b[:len(b):len(b)], b[:StreamSize]...)
	for what, bad := range map[string]Streams{
		"too short": b[:len(b)-1], "too long": append(b[:len(b):len(b)], 0), "a stream twice": twice,
		"a stream without a number": make(Streams, StreamSize), "too many": make(Streams, 9*StreamSize),
		"eight without what is forgotten": make(Streams, 8*StreamSize),
	} {
		if err := bad.Check(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v, want ErrCorrupt", what, err)
		}
	}
}

// FuzzStreams takes anything for streams: what Check lets pass can be used.
func FuzzStreams(f *testing.F) {
	f.Add([]byte{}, uint64(1), uint32(1))
	f.Add([]byte(streamsOf(3, born(5, 1), born(6, 2))), uint64(born(5, 1)), uint32(4))
	f.Add([]byte(streamsOf(1, 1, 2, 3, 4, 5, 6, 7, 8, 9)), uint64(9)<<32, uint32(1))
	f.Fuzz(func(t *testing.T, b []byte, id uint64, n uint32) {
		s := Streams(b)
		if err := s.Check(); err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Fatalf("%v, want ErrCorrupt", err)
			}
			return
		}
		stream, number := parley.StreamID(id), parley.Number(n)
		if r := s.Decide(stream, number, 7); r.Code != parley.OK || r.Repeat {
			return
		}
		s = accept(s, stream, number, 3)
		if k, ok := s.Known(stream); !ok || k.Last != number || s.At(s.Len()-1) != k || s.Check() != nil {
			t.Fatalf("%x: %+v, %v", s, k, s.Check())
		}
	})
}
