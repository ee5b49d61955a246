package engine

import (
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// prefetchSegments limits the segments that one miss of the page cache prefetches from.
const prefetchSegments = 16

// blockSeeker is the seeker of package segment, which documents it.
type blockSeeker interface {
	Want(segment.Key, parley.SeqRange)
	Reaches(*segment.Reader) bool
	Run(*segment.Reader) (segment.Run, bool, error)
	Prefetch(*segment.Reader)
	Begin(*segment.Reader)
	Next() (*segment.Message, error)
	Release()
}

// seeker reads a range of a conversation from the local segments of a set. Each run names the segment before it, so a
// cold read would wait for the disk once for each. After a miss, the seeker asks for the likely ones at once.
type seeker struct {
	blockSeeker
	set  *segmentSet
	key  segment.Key
	want parley.SeqRange
	way  []*openSegment // memory for reading.way

	head       uint64     // whose run is being looked for; 0 if none is
	last       parley.Seq // of that run
	prefetched uint64     // the first head of the oldest segment that was prefetched from
}

var seekers = sync.Pool{New: func() any {
	s := new(seeker)
	s.blockSeeker = segment.NewSeeker(s.prefetchOlder)
	return s
}}

// newSeeker returns a seeker, which must be released before the set.
func newSeeker(set *segmentSet, k segment.Key, want parley.SeqRange) *seeker {
	s := seekers.Get().(*seeker)
	s.set, s.key, s.want, s.prefetched = set, k, want, ^uint64(0)
	s.Want(k, want)
	return s
}

func (s *seeker) release() {
	s.Release()
	clear(s.way)
	s.set, s.way = nil, s.way[:0]
	seekers.Put(s)
}

// run is segmentSet.run for the run that ends with last. If the index shows that the run reaches back to the first
// message wanted, it reads nothing, and returns a run that begins there.
func (s *seeker) run(head uint64, from role, last parley.Seq) (*openSegment, segment.Run, error) {
	if o := holding(s.set.all, head); from == young && o != nil {
		if s.Reaches(o.reader) {
			return o, segment.Run{First: s.want.From}, nil
		}
		s.head, s.last = head, last
		run, ok, err := s.Run(o.reader)
		s.head = 0
		if ok || err != nil {
			return o, run, err
		}
		from = o.role // a seal may have moved the run to a page segment
	}
	return s.set.run(s.key, head, from)
}

// prefetchOlder assumes that the conversation's messages are spread over its segments in proportion to their sizes.
func (s *seeker) prefetchOlder() {
	if s.head == 0 || s.head >= s.prefetched || s.last <= s.want.From {
		return
	}
	candidate := func(o *openSegment) bool { return o.first <= s.head && o.mayHave(s.key) }
	total := uint64(0)
	for _, o := range s.set.all {
		if candidate(o) {
			total += o.messages
		}
	}
	missing := s.last - s.want.From + 1
	share, left := float64(total)*float64(missing)/float64(s.last), min(missing, prefetchSegments)
	for _, o := range slices.Backward(s.set.all) {
		if !candidate(o) {
			continue
		}
		if o.id < s.head {
			s.Prefetch(o.reader)
		}
		s.prefetched, share, left = o.first, share-float64(o.messages), left-1
		if share <= 0 || left == 0 || s.Reaches(o.reader) {
			return
		}
	}
}
