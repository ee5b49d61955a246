package engine

import (
	"iter"
	"slices"
)

const (
	// A wide merge takes segments of levels 0 and 1 straight to wideMergeLevel. It waits until they hold as many
	// ordinary heads as reach that level in two merges, which 16 grown heads do, or until they are wideMergeWidth.
	wideMergeHeads = mergeWidth * mergeWidth
	wideMergeWidth = 3 * mergeWidth
	wideMergeLevel = 2

	// largeSegmentMin is one and a half heads of the default size.
	largeSegmentMin = 96 << 20
)

// isLarge reports whether a segment is that of one large head, which waits for a wide merge.
func (o *Options) isLarge(s *openSegment) bool {
	least := int64(largeSegmentMin)
	if o.HeadGrowth > 1 {
		least = min(least, int64(o.HeadSize)*3/2)
	}
	return s.level == 0 && s.size >= least
}

// wideInputs returns how many of the segments one wide merge takes, and whether it could take no more.
func (o *Options) wideInputs(segments []*openSegment) (n int, full bool) {
	heads := 0
	for i, s := range segments {
		switch {
		case s.level == 1:
			heads += mergeWidth
		case o.isLarge(s):
			heads += headGrowthMax
		default:
			heads++
		}
		if (heads >= wideMergeHeads && i >= mergeWidth) || i+1 == wideMergeWidth {
			return i + 1, true
		}
	}
	return len(segments), false
}

// mergedLevel returns the level of a merge's output.
func mergedLevel(from []*openSegment) uint8 {
	if len(from) > mergeWidth {
		return wideMergeLevel
	}
	return from[0].level + 1
}

// plannedMerges yields the inputs of each merge that is due or running, oldest first. They are
// mergeWidth neighbours of one level and period, or those of a wide merge if one of them is large.
func plannedMerges(all []*openSegment, o *Options) iter.Seq[[]*openSegment] {
	return func(yield func([]*openSegment) bool) {
		for at, taken := 0, 0; at < len(all); {
			from, to := at, at
			for to < min(len(all), at+wideMergeWidth) && all[to].alike(all[at], o.SealEvery) && mayMerge(all[to]) {
				to++
			}
			switch {
			case to-at < mergeWidth:
				at = max(to, at+1)
				continue
			case slices.ContainsFunc(all[at:at+mergeWidth], o.isLarge):
				// Segments of level 1 go with it: between two of level 2, they would never be merged.
				for from > taken && all[from-1].level == 1 && mayMerge(all[from-1]) &&
					period(all[from-1].until, o.SealEvery) == period(all[at].until, o.SealEvery) {
					from--
				}
				n, full := o.wideInputs(all[from:to])
				if to == len(all) && !full {
					return // more flushes can still join
				}
				to = from + n
			default:
				to = at + mergeWidth
			}
			if !yield(all[from:to]) {
				return
			}
			at, taken = to, to
		}
	}
}

// dueMerge returns the inputs of the oldest merge of the lowest level that can start, or nil.
func dueMerge(all []*openSegment, o *Options, free func(*openSegment) bool) (due []*openSegment) {
	firstMerges := false
	for from := range plannedMerges(all, o) {
		if firstMerges && len(from) > mergeWidth {
			break // their outputs will be among its inputs
		}
		level := mergedLevel(from)
		firstMerges = firstMerges || level == 1
		busy := slices.ContainsFunc(from, func(s *openSegment) bool { return !free(s) })
		if !busy && (due == nil || level < mergedLevel(due)) {
			due = from
		}
	}
	return due
}

// debt describes the inputs of the merges that are due or running.
type debt struct {
	segments, large int
	bytes           int64
}

func mergeDebt(all []*openSegment, o *Options) (d debt) {
	for from := range plannedMerges(all, o) {
		d.segments += len(from)
		for _, s := range from {
			d.bytes += s.size
			if o.isLarge(s) {
				d.large++
			}
		}
	}
	return d
}
