package rules

import (
	"cmp"
	"slices"

	"github.com/parleychat/parley"
)

// annotationSet is a message's annotations of one type. An amendment with flagAnnotated ends with a
// count (1) and its sets, in the order of their types:
//
//	type (1)  flags (1)  version (5)  count (4)
//	tallies: count (1), each (4)
//	values: count (2), each user (16), value (text) and, if the set is encrypted, entry (5)
//
// A set stays when its last value is removed, so that devices learn of that from its version.
type annotationSet struct {
	typ     parley.AnnotationType
	flags   uint8
	version parley.Version
	count   uint32   // of the values, including those in the rows of a channel's followers
	tallies []uint32 // how many of them have each bit set
	values  []annotationValue
}

type annotationValue struct {
	user  parley.UserID
	value string     // the digest, if it is encrypted
	entry parley.Seq // of the group log; 0 unless it is encrypted
}

// The flags of an annotationSet.
const (
	setAnonymous uint8 = 1 << iota // no reader learns whose the values are
	setEncrypted
	setRaised // the counts include votes that have no value; see raiseTotals
)

const (
	digestSize = 16

	// annotationsMax is the size of a block's annotations from which no user can add a personal value. They do
	// not count towards amendmentsMax, so they never prevent an edit. It is part of the rules.
	annotationsMax = 1 << 20
)

func appendAnnotations(b []byte, sets []annotationSet) []byte {
	b = append(b, byte(len(sets)))
	for i := range sets {
		s := &sets[i]
		b = AppendU32(append40(append(b, byte(s.typ), s.flags), uint64(s.version)), s.count)
		b = append(b, byte(len(s.tallies)))
		for _, n := range s.tallies {
			b = AppendU32(b, n)
		}
		b = AppendU16(b, uint16(len(s.values)))
		for _, v := range s.values {
			b = AppendText(append(b, v.user[:]...), v.value)
			if s.flags&setEncrypted != 0 {
				b = append40(b, uint64(v.entry))
			}
		}
	}
	return b
}

func (d *Decoder) annotations() []annotationSet {
	sets := make([]annotationSet, d.U8())
	d.Bad = d.Bad || len(sets) == 0
	for i := 0; i < len(sets) && !d.Bad; i++ {
		s := &sets[i]
		s.typ, s.flags, s.version, s.count = parley.AnnotationType(d.U8()), d.U8(), parley.Version(d.u40()), d.U32()
		for range d.U8() {
			s.tallies = append(s.tallies, d.U32())
		}
		s.values = listOf(d, 16+1, func() annotationValue { return d.annotationValue(s.flags) })
		unsorted := i > 0 && sets[i-1].typ >= s.typ
		d.Bad = d.Bad || annotationTypes[s.typ] == nil || s.flags >= 2*setRaised || unsorted
	}
	return sets
}

func (d *Decoder) annotationValue(flags uint8) annotationValue {
	v := annotationValue{user: d.User(), value: d.Text()}
	if flags&setEncrypted != 0 {
		v.entry = parley.Seq(d.u40())
		d.Bad = d.Bad || len(v.value) != digestSize
	}
	return v
}

// annotationsSize returns how many bytes of the stored row are annotations.
func (list AmendedBlock) annotationsSize() (n int) {
	for i := range list {
		n += list[i].annotationsSize
	}
	return n
}

func (a *AmendedMessage) findSet(t parley.AnnotationType) (int, bool) {
	return slices.BinarySearchFunc(a.annotations, t, func(s annotationSet, t parley.AnnotationType) int { return cmp.Compare(s.typ, t) })
}

// setOf returns the set of a type, and adds it if there is none.
func (a *AmendedMessage) setOf(t parley.AnnotationType) *annotationSet {
	i, ok := a.findSet(t)
	if !ok {
		a.annotations = slices.Insert(a.annotations, i, annotationSet{typ: t})
	}
	return &a.annotations[i]
}

// has reports whether the message has a value of a type.
func (a *AmendedMessage) has(t parley.AnnotationType) bool {
	i, ok := a.findSet(t)
	return ok && a.annotations[i].count > 0
}

// find returns the index of the value that a user would replace, or -1.
func (s *annotationSet) find(u parley.UserID) int {
	if !annotationTypes[s.typ].personal {
		return len(s.values) - 1
	}
	return slices.IndexFunc(s.values, func(v annotationValue) bool { return v.user == u })
}

// valueOf returns the value that a user would replace, which is empty if there is none.
func (s *annotationSet) valueOf(u parley.UserID) annotationValue {
	if i := s.find(u); i >= 0 {
		return s.values[i]
	}
	return annotationValue{}
}

// put replaces a value, or removes it if the new one is empty. The newest value is the last.
func (s *annotationSet) put(v annotationValue) {
	if i := s.find(v.user); i >= 0 {
		s.tally(s.values[i].value, -1)
		s.values = slices.Delete(s.values, i, i+1)
	}
	if v.value != "" {
		s.tally(v.value, 1)
		s.values = append(s.values, v)
	}
}

// tally adds a value to the counts, or with -1 subtracts it. An empty value changes nothing.
func (s *annotationSet) tally(value string, by int) {
	if value == "" {
		return
	}
	s.count += uint32(by)
	for option := range s.tallies {
		if chooses(value, option) {
			s.tallies[option] += uint32(by)
		}
	}
}

// chooses reports whether a little-endian value has a bit set.
func chooses(value string, option int) bool {
	return option/8 < len(value) && value[option/8]>>(option%8)&1 != 0
}
