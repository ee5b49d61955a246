package engine

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// segmentsLike makes a segment for each character: a digit is its level, L is large, X damaged, and N in the next period.
func segmentsLike(layout string, o *Options) (all []*openSegment) {
	for _, c := range layout {
		s := &openSegment{listed: listed{size: 1}}
		switch c {
		case 'L':
			s.size = largeSegmentMin
		case 'X':
			s.damaged.Store(true)
		case 'N':
			s.until = o.SealEvery.Microseconds()
		default:
			s.level = uint8(c - '0')
		}
		all = append(all, s)
	}
	return all
}

func TestMergePlan(t *testing.T) {
	o, n := Options{}.withDefaults(), strings.Repeat
	for _, test := range []struct{ layout, due, owed string }{
		{"21110000000", "", ""},
		{"21" + n("0", 17), n("0", 8), n("0", 16)},
		{n("1", 9) + n("0", 8), n("0", 8), n("1", 8) + n("0", 8)},
		{n("L", 15), "", ""},
		{"2" + n("L", 33), n("L", 16), n("L", 32)},
		{"211100" + n("L", 12), "11100" + n("L", 10), "11100" + n("L", 10)},
		{"0000" + n("L", 14), "", ""},
		{"L" + n("0", 22), "", ""},
		{"L" + n("0", 23), "L" + n("0", 23), "L" + n("0", 23)},
		{n("0", 8) + n("L", 16), n("0", 8), n("0", 8) + n("L", 16)},
		{n("L", 10) + n("N", 6), n("L", 10), n("L", 10)},
		{n("L", 10) + "X" + n("L", 10), n("L", 10), n("L", 10)},
	} {
		all, got := segmentsLike(test.layout, &o), ""
		if due := dueMerge(all, &o, mayMerge); due != nil {
			got = test.layout[slices.Index(all, due[0]):][:len(due)]
		}
		large := strings.Count(test.owed, "L")
		want := debt{segments: len(test.owed), large: large, bytes: int64(len(test.owed)-large) + int64(large)*largeSegmentMin}
		if owed := mergeDebt(all, &o); got != test.due || owed != want {
			t.Errorf("%s: %q is due with a debt of %+v, want %q and %+v", test.layout, got, owed, test.due, want)
		}
	}
}

// A segment that is older than one of a higher level would never be merged, and would slow down reads.
func TestChangingLoadStrandsNoSegment(t *testing.T) {
	o := Options{}.withDefaults()
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var all []*openSegment
		var running [][]*openSegment
		free := func(s *openSegment) bool { return !slices.Contains(slices.Concat(running...), s) }
		for step := 0; step < 30 || len(running) > 0; step++ {
			if step < 30 {
				all = append(all, segmentsLike(strings.Repeat([]string{"0", "L"}[rng.IntN(2)], rng.IntN(20)), &o)...)
			}
			if i := rng.IntN(mergeWorkers); i < len(running) {
				from := running[i]
				at := slices.Index(all, from[0])
				all = slices.Replace(all, at, at+len(from), &openSegment{listed: listed{level: mergedLevel(from)}})
				running = slices.Delete(running, i, i+1)
			}
			if due := dueMerge(all, &o, free); due != nil && len(running) < mergeWorkers {
				running = append(running, slices.Clone(due))
			}
		}
		var levels []uint8
		for _, s := range slices.Backward(all) {
			levels = append(levels, s.level)
		}
		if !slices.IsSorted(levels) {
			t.Fatalf("seed %d: levels from the newest: %v", seed, levels)
		}
	}
}
