package rules

import (
	"encoding/binary"
	"slices"
	"sort"

	"github.com/parleychat/parley"
)

// userValues is a field that gives some users a number above 0. It is how a member's place is extended: the
// number outlasts the membership, and a channel's follower can have one too.
//
//	each, in ascending order: user (16)  value (8)
type userValues []byte

const userValueSize = 16 + 8

func (v userValues) len() int { return len(v) / userValueSize }

func (v userValues) at(i int) (parley.UserID, int64) {
	b := v[i*userValueSize:]
	return parley.UserID(b), int64(binary.LittleEndian.Uint64(b[16:]))
}

func (v userValues) find(u parley.UserID) (int, bool) {
	return sort.Find(v.len(), func(i int) int { return CompareUsers(u, parley.UserID(v[i*userValueSize:])) })
}

// get returns 0 for a user without a value.
func (v userValues) get(u parley.UserID) (value int64) {
	if i, ok := v.find(u); ok {
		_, value = v.at(i)
	}
	return value
}

// with returns a copy in which a user has a value, or none for 0. Of the other entries it has those that keep accepts.
func (v userValues) with(u parley.UserID, value int64, keep func(parley.UserID, int64) bool) (out userValues) {
	for i := range v.len() {
		if other, held := v.at(i); other != u && keep(other, held) {
			out = AppendU64(append(out, other[:]...), uint64(held))
		}
	}
	if value == 0 {
		return out
	}
	i, _ := out.find(u)
	return slices.Insert(out, i*userValueSize, AppendU64(u[:], uint64(value))...)
}

func (v userValues) valid(limit int) bool {
	for i := range v.len() {
		u, value := v.at(i)
		unsorted := i > 0 && CompareUsers(parley.UserID(v[(i-1)*userValueSize:]), u) >= 0
		if value <= 0 || unsorted {
			return false
		}
	}
	return len(v) > 0 && len(v)%userValueSize == 0 && v.len() <= limit
}

// endsAfter is a filter for values that are times.
func endsAfter(now int64) func(parley.UserID, int64) bool {
	return func(_ parley.UserID, until int64) bool { return until > now }
}
