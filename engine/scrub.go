package engine

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/tiering/segment"
)

// scrub reads all segments on the disk again and again, so that damage is known while a backup
// still has what stood there, and not when somebody scrolls back to it.
//
// A pass goes over the heads, oldest first, like the hand of a clock, and then over those
// in segments of pages. Heads keep
// their numbers whatever is merged, so one number says how far it is, and whatever
// stands for the time of a pass is read in that time: also what a merge has written
// behind the hand. Only that number outlasts a restart: the segment at the hand is
// begun anew, and what that costs is made up for, since the hand is to be where the
// clock says.
type scrub struct {
	e *Engine

	began  atomic.Int64 // when the pass did, in microseconds since 1970; 0: none ever did
	passed atomic.Int64 // when the last whole one ended; 0: none
	bytes  atomic.Uint64

	// Of the goroutine, or of who steps.
	next  uint64   // the head at which the hand is
	known []uint64 // heads of segments that were damaged before the start, to be read first
	rest  time.Time

	at    *openSegment // that is being read; nil: none
	check *segment.Verification
	read  int64 // bytes of it
	bad   int64 // blocks of it
	told  bool  // that it is damaged
}

const (
	scrubStretch = 1 << 20 // bytes that are read at once, about
	scrubYield   = 8       // how much slower it is while others wait for the disk
)

// pagesHand is set in a hand that goes over pages.
const pagesHand = 1 << 63

// handOf is the hand at the beginning of a segment.
func handOf(o *openSegment) uint64 {
	if o.role == pages {
		return pagesHand | o.first
	}
	return o.first
}

// under is the segment at a hand, or the next of pages; nil behind the last.
func (s *segmentSet) under(hand uint64) *openSegment {
	if hand&pagesHand == 0 {
		if o := holding(s.all, hand); o != nil {
			return o
		}
		hand = pagesHand
	}
	i := slices.IndexFunc(s.pages, func(o *openSegment) bool { return o.id >= hand&^pagesHand && o.away == 0 })
	if i < 0 {
		return nil
	}
	return s.pages[i]
}

// catchUp reads until the hand is where it should be, or ctx ends.
func (s *scrub) catchUp(ctx context.Context) {
	stage("scrub")
	for ctx.Err() == nil {
		release, ok := s.e.opts.turn(ctx, budget.Scrub)
		if !ok {
			return
		}
		more := s.step()
		if more {
			select {
			case <-ctx.Done():
			case <-time.After(s.rest.Sub(s.e.opts.Now())):
			}
		}
		if release(); !more {
			return
		}
	}
}

// step reads a stretch, and reports false where none is due. No set of segments is
// held from one to the next, so that merged files are deleted when they would be.
func (s *scrub) step() bool {
	e := s.e
	now := e.opts.Now()
	if e.opts.ScrubEvery <= 0 || isClosed(e.ended) || now.Before(s.rest) || e.flushesLag() {
		return false
	}
	set := e.segments.acquire()
	defer e.segments.release(set)
	o := s.due(set, now)
	if o == nil {
		return false
	}
	if s.check == nil {
		s.check = o.reader.Verification(func(_ segment.Block, err error) {
			if err != nil {
				s.bad++
			}
		})
	}
	n, more := s.check.Next()
	s.read += n
	s.bytes.Add(uint64(n))
	s.rest = now.Add(s.pause(n))
	err := s.check.Err()
	if err == nil && !more {
		err = e.checkClaims(o)
	}
	if err != nil {
		s.found(o, err)
	}
	if !more {
		s.done(set, o)
	}
	return true
}

// due is the segment of which a stretch is to be read now; nil while the hand is
// where it should be.
func (s *scrub) due(set *segmentSet, now time.Time) *openSegment {
	for len(s.known) > 0 && set.under(s.known[0]) == nil { // it was mended, and is in the archive
		s.known = s.known[1:]
	}
	o := set.under(s.next)
	if len(s.known) > 0 {
		o = set.under(s.known[0])
	}
	if o != s.at {
		s.at, s.check, s.read, s.bad, s.told = o, nil, 0, 0, false
	}
	began, every := s.began.Load(), s.e.opts.ScrubEvery.Microseconds()
	elapsed := now.UnixMicro() - began
	switch {
	case len(s.known) > 0:
		return o
	case began == 0 || elapsed < 0: // the first pass, or the clock was set back
		s.begin(set, now)
	case o == nil && elapsed >= every:
		s.passed.Store(now.UnixMicro())
		s.next = 1
		s.begin(set, now)
	case o != nil && s.share(set) <= float64(elapsed)/float64(every):
		return o
	}
	return nil
}

func (s *scrub) begin(set *segmentSet, now time.Time) {
	s.began.Store(now.UnixMicro())
	s.save(set)
}

// share is how much of all bytes will have been read with the next stretch.
func (s *scrub) share(set *segmentSet) float64 {
	total, read := int64(0), s.read+min(scrubStretch, s.at.size-s.read)
	for o := range set.each() {
		if o.away != 0 {
			continue
		}
		total += o.size
		if handOf(o) < handOf(s.at) {
			read += o.size
		}
	}
	return float64(read) / float64(total)
}

// pause is how long nothing is read behind a stretch.
func (s *scrub) pause(bytes int64) time.Duration {
	d := time.Duration(float64(bytes) / float64(s.e.opts.ScrubRate) * float64(time.Second))
	if s.e.busy() {
		d *= scrubYield
	}
	return d
}

// busy reports whether others wait for the disk.
func (e *Engine) busy() bool {
	return e.stats.headsWaiting.Load() > 0 || e.waiting.Load() > 0 || e.merges.run()
}

// found is told of damage. No merge takes the segment from then on, as if a merge
// had met it.
func (s *scrub) found(o *openSegment, err error) {
	o.badBlocks.Store(max(s.bad, o.badBlocks.Load()))
	if s.told {
		return
	}
	s.told = true
	o.damaged.Store(true)
	s.e.merges.wake() // whoever waits for one that is not due any more
	s.e.opts.Logger.Error("segment is corrupt; run `parley segment verify` to list the affected data", "file", o.files[0], "err", err)
}

// done moves the hand behind a segment.
func (s *scrub) done(set *segmentSet, o *openSegment) {
	if len(s.known) > 0 {
		s.known = s.known[1:]
	} else if s.next = handOf(o) - o.first + o.id + 1; o == set.all[len(set.all)-1] {
		s.next = pagesHand // what is flushed from now on would keep it from there
	}
	s.at, s.check = nil, nil
	s.save(set)
}

// checkClaims holds a segment to what the catalogue says of it, of which its heads
// were compared when it was opened, and to its name on the disk.
func (e *Engine) checkClaims(o *openSegment) error {
	name := o.name()
	info, err := e.fs.Stat(o.files[0])
	if err != nil {
		return &segment.ReadError{File: name, Err: err}
	}
	if i := o.reader.Info(); info.Size() != o.size || i.Size != o.size || i.Messages != o.messages || i.Rows != o.rows {
		return &segment.CorruptError{File: name, Reason: fmt.Sprintf("found %d messages, %d rows and %d bytes (the catalogue expects %d, %d and %d)",
			i.Messages, i.Rows, info.Size(), o.messages, o.rows, o.size)}
	}
	return nil
}

// save writes into the catalogue where the hand is. It is not synced, and left out on
// a full disk: what is forgotten is read again.
func (s *scrub) save(set *segmentSet) {
	if s.e.roomForCatalogue() != nil {
		return
	}
	v := binary.LittleEndian.AppendUint64(nil, s.next)
	v = binary.LittleEndian.AppendUint64(v, uint64(s.began.Load()))
	v = binary.LittleEndian.AppendUint64(v, uint64(s.passed.Load()))
	damaged := slices.Clone(s.known)
	for o := range set.each() {
		if o.damaged.Load() && !slices.Contains(damaged, handOf(o)) {
			damaged = append(damaged, handOf(o))
		}
	}
	for _, head := range damaged {
		v = binary.LittleEndian.AppendUint64(v, head)
	}
	if err := s.e.catalogue.db.Set([]byte{keyHand}, v, kv.NoSync); err != nil {
		s.e.fail(fmt.Errorf("scrub: %w", err))
	}
}

// load reads what save has written. The segments are open.
func (s *scrub) load(e *Engine) error {
	s.e, s.next = e, 1
	v, err := e.catalogue.get([]byte{keyHand})
	if err != nil || v == nil {
		return err
	}
	if len(v) < 24 || len(v)%8 != 0 {
		return fmt.Errorf("%w: invalid scrubber position (%d bytes)", ErrCorrupt, len(v))
	}
	s.next = binary.LittleEndian.Uint64(v)
	s.began.Store(int64(binary.LittleEndian.Uint64(v[8:])))
	s.passed.Store(int64(binary.LittleEndian.Uint64(v[16:])))
	for v = v[24:]; len(v) > 0; v = v[8:] {
		if head := binary.LittleEndian.Uint64(v); e.segments.current.Load().under(head) != nil {
			s.known = append(s.known, head)
		}
	}
	return nil
}
