package engine

import (
	"hash/maphash"
	"iter"
)

// slots are a partition's rows of the tables other than that of conversations, and those
// removed and not flushed.
//
// They form a hash table that is chained through Slot.next. A Go map would hold a second
// copy of each key, which more than doubles the size of a slot, and every user has three.
//
// A table may have one row alone, whose key holds no ids: what a partition obeys, for
// instance, which is asked for with each command. Such a row is found without hashing.
type slots struct {
	buckets []*Slot // a power of two, and at least count
	count   int
	alone   *[aloneMax]*Slot // by table
}

// aloneMax bounds the tables whose only row is found without hashing.
const aloneMax = 16

// slotSeed is random, so that clients cannot choose keys that collide.
var slotSeed = maphash.MakeSeed()

// The tables of all empty partitions. put replaces them before it writes.
var (
	noBuckets = make([]*Slot, 1)
	noneAlone = new([aloneMax]*Slot)
)

func newSlots() slots { return slots{buckets: noBuckets, alone: noneAlone} }

func (k *Key) alone() bool { return k.Table < aloneMax && k.A == [16]byte{} && k.B == [16]byte{} }

func (k *Key) hash() uint32 { return uint32(maphash.Comparable(slotSeed, *k)) }

func (s *slots) bucket(hash uint32) **Slot { return &s.buckets[hash&uint32(len(s.buckets)-1)] }

func (s *slots) find(k *Key) *Slot {
	if k.alone() {
		return s.alone[k.Table]
	}
	x := *s.bucket(k.hash())
	for x != nil && x.key != *k {
		x = x.next
	}
	return x
}

// singleton returns the row whose key has only a table, or nil.
func (s *slots) singleton(table uint8) Row {
	var x *Slot
	if table < aloneMax {
		x = s.alone[table]
	} else {
		x = s.find(&Key{Table: table})
	}
	if x == nil {
		return nil
	}
	return x.row
}

// put adds a slot, and replaces any with the same key.
func (s *slots) put(x *Slot) {
	if old := s.find(&x.key); old != nil {
		s.remove(old)
	}
	if s.alone == noneAlone {
		s.buckets, s.alone = make([]*Slot, 8), new([aloneMax]*Slot)
	}
	if s.count == len(s.buckets) {
		s.grow()
	}
	x.hash = x.key.hash()
	s.link(x)
	s.count++
	if x.key.alone() {
		s.alone[x.key.Table] = x
	}
}

func (s *slots) link(x *Slot) {
	first := s.bucket(x.hash)
	x.next, *first = *first, x
}

func (s *slots) grow() {
	old := s.buckets
	s.buckets = make([]*Slot, 2*len(old))
	for _, x := range old {
		for x != nil {
			next := x.next
			s.link(x)
			x = next
		}
	}
}

// remove does nothing for a slot that is not in the table, as after a split.
func (s *slots) remove(x *Slot) {
	at := s.bucket(x.hash)
	for *at != x {
		if *at == nil {
			return
		}
		at = &(*at).next
	}
	*at, x.next = x.next, nil
	s.count--
	if x.key.alone() {
		s.alone[x.key.Table] = nil
	}
}

// all yields every slot, in no order. The table must not change meanwhile.
func (s *slots) all() iter.Seq2[Key, *Slot] {
	return func(yield func(Key, *Slot) bool) {
		for _, x := range s.buckets {
			for ; x != nil; x = x.next {
				if !yield(x.key, x) {
					return
				}
			}
		}
	}
}
