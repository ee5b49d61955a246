// Package shard describes which partitions each shard owns, and carries calls between the
// leaders of shards. docs/operate/sharding.md describes the design.
package shard

import (
	"fmt"
	"iter"
	"slices"

	"github.com/parleychat/parley"
)

// ID names a shard. It is the shard's first partition, which no split changes.
type ID = parley.PartitionID

// Meta is the shard whose raft group also holds the state of the whole cluster.
const Meta ID = 0

// Range is the partitions of one shard: from From up to, but excluding, To.
type Range struct {
	From parley.PartitionID `json:"from"`
	To   parley.PartitionID `json:"to"`
}

// Has reports whether a partition is in the range.
func (r Range) Has(p parley.PartitionID) bool { return r.From <= p && p < r.To }

// String returns the first and the last partition, as in "0-127".
func (r Range) String() string { return fmt.Sprintf("%d-%d", r.From, int(r.To)-1) }

// Map lists the shards in order, and covers every partition. Shards are split but never joined,
// so an outdated map has too few boundaries and no wrong one. A Map is never modified.
type Map []Range

// NewMap returns the map with the given boundaries, which may repeat and be in any order.
func NewMap(partitions int, boundaries ...parley.PartitionID) Map {
	end := parley.PartitionID(partitions)
	all := slices.Compact(slices.Sorted(slices.Values(append([]parley.PartitionID{0, end}, boundaries...))))
	var m Map
	for i := 1; i < len(all) && all[i] <= end; i++ {
		m = append(m, Range{all[i-1], all[i]})
	}
	return m
}

// Partitions returns the number of partitions.
func (m Map) Partitions() int { return int(m[len(m)-1].To) }

// Owner returns the shard of a partition, which must be less than Partitions.
func (m Map) Owner(p parley.PartitionID) Range {
	i, starts := slices.BinarySearchFunc(m, p, func(r Range, p parley.PartitionID) int { return int(r.From) - int(p) })
	if !starts {
		i--
	}
	return m[i]
}

// With returns the map that also has the boundaries of the given shards.
func (m Map) With(shards ...Range) Map {
	end := m[len(m)-1].To
	has := func(p parley.PartitionID) bool { return p >= end || m.Owner(p).From == p }
	if !slices.ContainsFunc(shards, func(r Range) bool { return !has(r.From) || !has(r.To) }) {
		return m
	}
	var boundaries []parley.PartitionID
	for _, r := range slices.Concat(m, shards) {
		boundaries = append(boundaries, r.From, r.To)
	}
	return NewMap(m.Partitions(), boundaries...)
}

// Set is a set of partitions. Partition p is bit p%8 of byte p/8.
type Set []byte

// SetOf returns the set of the given partitions.
func SetOf(partitions ...parley.PartitionID) (s Set) {
	for _, p := range partitions {
		s.Add(p)
	}
	return s
}

// Set returns the partitions of the range.
func (r Range) Set() (s Set) {
	for p := r.From; p < r.To; p++ {
		s.Add(p)
	}
	return s
}

// Add adds a partition.
func (s *Set) Add(p parley.PartitionID) {
	for len(*s) <= int(p/8) {
		*s = append(*s, 0)
	}
	(*s)[p/8] |= 1 << (p % 8)
}

// Has reports whether a partition is in the set.
func (s Set) Has(p parley.PartitionID) bool { return int(p/8) < len(s) && s[p/8]&(1<<(p%8)) != 0 }

// In yields the partitions of the set that are in a range.
func (s Set) In(r Range) iter.Seq[parley.PartitionID] {
	return func(yield func(parley.PartitionID) bool) {
		for p := r.From; p < r.To; p++ {
			if s.Has(p) && !yield(p) {
				return
			}
		}
	}
}

// Meets reports whether a partition of the set is in a range.
func (s Set) Meets(r Range) bool {
	for range s.In(r) {
		return true
	}
	return false
}
