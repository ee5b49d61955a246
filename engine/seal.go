package engine

import (
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
)

// Messages are read less the older they are, and there are more of them each day. So a
// store seals what is older than Options.SealAfter: the segments of one period
// (Options.SealEvery), between which and others nothing is merged, become two.
//
//	segments/  ── period ──┬─▶ pages/   runs that fill a page, never written again
//	rest/      ────────────┴─▶ rest/    rows, and the newest messages that fill none
//
// The rest is one segment that stands before all others, and holds the rows of every
// conversation that has not changed since, and fewer than segment.PageMessages messages of
// each. So a page of a conversation is in two places at most, however seldom somebody
// writes there; and what is in pages can leave the disk without the store missing it.
//
// A period is judged by the newest stamp in the log when its last head was closed: it
// follows from the log and not from when somebody looked.

// period is that of a stamp.
func period(stamp int64, each time.Duration) int64 { return stamp / each.Microseconds() }

// alike reports whether two segments may be merged, as far as level and age go.
func (o *openSegment) alike(other *openSegment, each time.Duration) bool {
	return o.role == other.role && o.level == other.level && period(o.until, each) == period(other.until, each)
}

// Of a store in which many periods wait, several are sealed at once: the rest is written anew for each seal. That ends
// at sealPeriods, for the archive waits until the last is old enough, and where it would read more than
// sealSegments side by side.
const (
	sealPeriods  = 8
	sealSegments = 32
)

// dueSeal is the rest and the oldest periods behind it, where they are old enough and free to
// be merged; nil if the first is not.
func dueSeal(all []*openSegment, opts *Options, free func(*openSegment) bool) []*openSegment {
	from := firstYoung(all)
	isTaken := func(o *openSegment) bool { return !free(o) }
	to := 0
	for at := from; at < len(all) && earliest(all[at:]).isDue(opts); {
		of, end := periodAt(all, at, opts.SealEvery), periodEnd(all, at, opts.SealEvery)
		if slices.ContainsFunc(all[to:end], isTaken) ||
			at > from && (end > sealSegments || of-periodAt(all, from, opts.SealEvery) >= sealPeriods) {
			break
		}
		at, to = end, end
	}
	if to == 0 {
		return nil
	}
	return all[:to]
}

// periodEnd is where the period of a segment ends in a list.
func periodEnd(all []*openSegment, at int, each time.Duration) int {
	end, of := len(all), periodAt(all, at, each)
	for period(all[end-1].until, each) != of {
		end--
	}
	return end
}

// sealer chooses the periods to seal, and seals them.
type sealer struct {
	opts   *Options
	space  *diskSpace
	merger *merger
	log    *sealLog // nil in a standalone store
}

// due returns the segments of the next seal, or nil.
func (s *sealer) due(all []*openSegment, free func(*openSegment) bool) []*openSegment {
	if s.log != nil && !mutant.On(mutant.ReplicaSealsAlone) {
		return s.log.due(all, free)
	}
	return dueSeal(all, s.opts, free)
}

// firstYoung is the place of the first segment after the rest.
func firstYoung(all []*openSegment) int {
	if len(all) > 0 && all[0].role == rest {
		return 1
	}
	return 0
}

// fit shortens a seal to its first period if there is no disk space for all.
func (s *sealer) fit(from []*openSegment) []*openSegment {
	if s.space.roomToMerge(from) != nil {
		return from[:periodEnd(from, firstYoung(from), s.opts.SealEvery)]
	}
	return from
}

// seal writes the rest anew, and a segment of pages, in place of periods and the rest
// before them: of the first alone where there is no room for all.
func (s *sealer) seal(from []*openSegment) error {
	if s.log == nil { // else the leader has chosen
		from = s.fit(from)
	}
	if err := s.space.roomToMerge(from); err != nil {
		return err
	}
	first, id := from[firstYoung(from)].first, from[len(from)-1].id
	compress := s.opts.compresses(1)
	kept, err := s.merger.output(listed{first: from[0].first, id: id, role: rest}, compress)
	if err != nil {
		return err
	}
	full, err := s.merger.output(listed{first: first, id: id, role: pages}, compress)
	if err != nil {
		return errors.Join(err, kept.abort())
	}
	erased, _, err := s.merger.mergeSegments(&pacer{m: s.merger, quiet: true}, kept.Writer, readersOf(from), full.Writer)
	if err != nil {
		return errors.Join(err, kept.abort(), full.abort())
	}
	if err := errors.Join(kept.finish(from), full.finish(from)); err != nil {
		kept.remove()
		full.remove()
		return err
	}
	// A replica that sealed before a split has a page segment even if all of it is foreign.
	if full.messages == 0 && !s.merger.catalogue.wasSplit() {
		defer full.remove()
		return s.merger.putMerged(from, erased, kept)
	}
	return s.merger.putMerged(from, erased, kept, full)
}
