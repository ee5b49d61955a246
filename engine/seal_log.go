package engine

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// sealLog makes all replicas seal the same heads in the same order. The leader logs the last
// head of each seal. Which messages go to its page segment depends on nothing else (see
// segment.MergeOptions.PagesByCount), so page segments are interchangeable between replicas,
// although their bytes may differ.
type sealLog struct {
	*segmentStore
	log *tierLog
	fit func(from []*openSegment) []*openSegment

	next atomic.Uint64 // the last head of the first logged seal that was not done at the last look

	mu       sync.Mutex // held by look; guards below
	progress uint64
}

// sealedThrough returns the last head that is sealed.
func sealedThrough(all []*openSegment) uint64 {
	if firstYoung(all) == 0 {
		return 0
	}
	return all[0].id
}

// due returns the segments of the next logged seal, if they are free.
func (s *sealLog) due(all []*openSegment, free func(*openSegment) bool) []*openSegment {
	next := s.next.Load()
	end := slices.IndexFunc(all, func(o *openSegment) bool { return o.id == next }) + 1
	if end <= firstYoung(all) || slices.ContainsFunc(all[:end], func(o *openSegment) bool { return !free(o) }) {
		return nil
	}
	return all[:end]
}

// look finds the next logged seal. If there is none, a leader proposes one when it is due. The
// result changes whenever either has happened. In a standalone store s is nil.
func (s *sealLog) look() (progress uint64) {
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.findNext()
	if err == nil && s.next.Load() == 0 {
		err = s.propose()
	}
	if err != nil && !errors.Is(err, ErrClosed) {
		s.fail(fmt.Errorf("seal: %w", err))
	}
	return s.progress
}

func (s *sealLog) findNext() error {
	logged, err := s.log.flushedAfter(sealPrefix, headKey(sealPrefix, sealedThrough(s.segments.current.Load().all)))
	next := uint64(0)
	if err == nil && len(logged) > 0 {
		next, err = parseNumber(logged[0])
	}
	if err != nil {
		return err
	}
	if o := holding(s.segments.current.Load().all, next); next != 0 && (o == nil || (o.role == young && o.id != next)) {
		return fmt.Errorf("replicas have diverged: the leader sealed the heads up to %d, but no local segment ends there", next)
	}
	if s.next.Swap(next) != next {
		s.progress++
	}
	return nil
}

// propose logs the next seal. It does not wait: the flush of the entry wakes the merges.
func (s *sealLog) propose() error {
	term, all := s.log.term(), s.segments.current.Load().all
	if term == 0 || dueSeal(all, s.opts, mayMerge) == nil {
		return nil
	}
	if pending, err := s.log.appliedAfter(sealPrefix, headKey(sealPrefix, sealedThrough(all))); pending || err != nil {
		return err
	}
	flushed, err := s.log.flushedTime()
	if err != nil {
		return err
	}
	// A period can get more heads until the log's time has passed it, and a replica might merge
	// those with the sealed ones.
	each := s.opts.SealEvery
	due := dueSeal(s.segments.current.Load().all, s.opts, mayMerge)
	if due == nil {
		return nil
	}
	end := firstYoung(due)
	for end < len(due) && periodAt(due, end, each) < period(flushed, each) {
		end++
	}
	switch {
	case end > firstYoung(due):
		due = s.fit(due[:end])
		last := due[len(due)-1].id
		// A proposal that is refused or lost is made again at a later look.
		if s.log.propose(term, func(error) {}, Value{headKey(sealPrefix, last), numberValue(last)}) == nil {
			s.progress++
		}
	case periodAt(due, end, each) < period(s.opts.Now().UnixMicro(), each):
		s.log.closeHead() // its timestamp ends the period
		s.progress++
	}
	return nil
}
