package placement

import (
	"math"
	"slices"

	"github.com/parleychat/parley/internal/shard"
)

const (
	// Every partition counts as having its share of at least these bytes and commands a second. A
	// smaller cluster is therefore placed by partitions alone, which no noise changes.
	bytesFloor = 16 << 30
	rateFloor  = 1000

	// meanWeight is that of an average partition.
	meanWeight = 1000

	// A shard below smallShard is placed without regard to disk space.
	smallShard = 64 << 20

	// Percentages of a disk that are free. The gap between the last two keeps replicas from returning.
	freeMin   = 5  // no replica is placed if it would leave less
	freeShort = 10 // a node with less gives replicas away
	freeRoomy = 20 // balancing leaves a node at least this
)

// usage is what the shards of a layout cost, and what room its nodes have.
type usage struct {
	// Sums over the partitions before each, so that they also hold for shards that are only planned.
	bytes, keep, lead []int64

	measured bool            // some shard is above a floor
	disks    map[string]disk // those that are known
}

type disk struct{ free, size int64 }

// measure gives the layout the usage of an observation. rates has the commands a second of each shard.
func (l *Layout) measure(seen *Observation, rates map[shard.ID]float64) {
	partitions := int(l.Shards[len(l.Shards)-1].To)
	u := &usage{
		bytes: make([]int64, partitions+1),
		keep:  make([]int64, partitions+1),
		lead:  make([]int64, partitions+1),
		disks: make(map[string]disk),
	}
	stored, busy := slices.Repeat([]float64{bytesFloor}, partitions), slices.Repeat([]float64{rateFloor}, partitions)
	for _, s := range seen.Shards {
		for p := s.From; p < s.To; p++ {
			scale := float64(partitions) / float64(size(s.Range))
			u.bytes[p+1] = s.Bytes / int64(size(s.Range))
			stored[p], busy[p] = max(stored[p], float64(s.Bytes)*scale), max(busy[p], rates[s.From]*scale)
			u.measured = u.measured || stored[p] > bytesFloor || busy[p] > rateFloor
		}
	}
	normalize(stored)
	normalize(busy)
	for p := range partitions {
		u.bytes[p+1] += u.bytes[p]
		u.keep[p+1] = u.keep[p] + int64(math.Ceil((stored[p]+busy[p])/2))
		u.lead[p+1] = u.lead[p] + int64(math.Ceil(busy[p]))
	}
	for address, m := range seen.Machines {
		if m.DiskSize > 0 {
			u.disks[address] = disk{m.DiskFree, m.DiskSize}
		}
	}
	l.usage = u
}

// normalize scales values to a mean of meanWeight.
func normalize(values []float64) {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	for i := range values {
		values[i] = values[i] * meanWeight * float64(len(values)) / sum
	}
}

// keeping is the cost of a replica: half its share of the bytes, and half that of the commands.
func (l *Layout) keeping(s *Shard) int64 { return l.usage.keep[s.To] - l.usage.keep[s.From] }

// leading is the cost of a leader: its share of the commands.
func (l *Layout) leading(s *Shard) int64 { return l.usage.lead[s.To] - l.usage.lead[s.From] }

// bytes returns 0 for a small shard.
func (l *Layout) bytes(s *Shard) int64 {
	if n := l.usage.bytes[s.To] - l.usage.bytes[s.From]; n >= smallShard {
		return n
	}
	return 0
}

// hasRoom reports whether a replica would leave a percentage of a node's disk free.
func (l *Layout) hasRoom(address string, s *Shard, percent int64) bool {
	if l.bytes(s) == 0 {
		return true
	}
	d, known := l.usage.disks[address]
	return !known || d.free-l.bytes(s) >= d.size/100*percent
}

// relieves reports whether a node is short of disk space, and would gain some without a replica.
func (l *Layout) relieves(address string, s *Shard) bool {
	d := l.usage.disks[address]
	return l.bytes(s) > 0 && d.free < d.size/100*freeShort
}

// occupy accounts for bytes that a node is about to get, or to lose if they are negative.
func (l *Layout) occupy(address string, bytes int64) {
	if d, known := l.usage.disks[address]; known {
		l.usage.disks[address] = disk{d.free - bytes, d.size}
	}
}
