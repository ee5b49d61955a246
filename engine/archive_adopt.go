package engine

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"os"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/segment"
)

// Replicas erase bodies at different times, so an object may lack bodies that a replica still
// has, or have some that it has erased. On every replica the erasure entries in the catalogue
// stay exact for what it reads: it gets entries back when it exchanges its file for an object,
// and drops one only when it has seen that the object lacks the body. Any replica can therefore
// finish an erasure when it becomes the leader.

// adoptNext switches one segment to the object that the log names for it. Segments take turns,
// so that a lost object does not hold up the others.
func (s *sharedArchive) adoptNext() (bool, error) {
	return s.replace(func(set *segmentSet, free func(*openSegment) bool) (next *openSegment) {
		for _, o := range set.pages {
			if s.isBehind(o) && free(o) && (next == nil || (next.first <= s.lastTried && o.first > s.lastTried)) {
				next = o
			}
		}
		return next
	}, func(o *openSegment) error {
		s.lastTried, s.listedTerm = o.first, 0
		if err := s.adopt(o, s.records[o.first]); err != nil {
			return fmt.Errorf("switch %s to the leader's object: %w", o.files[0], err)
		}
		return nil
	})
}

func (s *sharedArchive) adopt(o *openSegment, r archiveRecord) error {
	if o.id != r.Last {
		return s.diverged(o)
	}
	l := r.locate(o.listed)
	// This also keeps the file of a replica whose --archive names another place.
	if info, err := s.opts.Archive.Stat(s.ctx, l.object()); err != nil {
		return err
	} else if info.Size != r.Size {
		return fmt.Errorf("%s has %d bytes instead of %d", l.object(), info.Size, r.Size)
	}
	if o.reader != nil && o.size == r.Size {
		if sum, err := s.sum(o.reader); err != nil {
			return err
		} else if sum == r.Sum {
			return s.adoptEqual(o, r)
		}
	}
	l.edition++ // the index is another file
	in, err := s.openObject(&l)
	if err != nil {
		return err
	}
	return errors.Join(s.adoptDifferent(o, l, in), in.Close())
}

// adoptEqual adopts an object that has the bytes of the local file.
func (s *sharedArchive) adoptEqual(o *openSegment, r archiveRecord) error {
	if err := s.segments.mendDirectory(o, s.pace); err != nil {
		return err
	}
	return s.put(o, r.locate(o.listed))
}

// adoptDifferent adopts an object by reading it. One that replaces another object was rewritten
// from it, so it has no body that the old one lacked.
func (s *sharedArchive) adoptDifferent(o *openSegment, l listed, in *segment.Reader) error {
	if o.reader != nil {
		if err := s.restoreErasures(o, in); err != nil {
			return err
		}
	}
	l.messages = in.Info().Messages // one of the two may have foreign partitions
	dir := s.fs.PathJoin(s.dir, pagesDir)
	if err := s.fs.Remove(s.fs.PathJoin(dir, l.name())); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err // a leftover would be taken for a local copy
	}
	if err := segment.WriteDirectory(s.fs, l.files(s.fs, s.dir)[0], in, nil); err != nil {
		return err
	}
	if err := durable.SyncDir(s.fs, dir); err != nil {
		return err
	}
	if err := s.put(o, l); err != nil {
		return err
	}
	_, err := s.dropErasures(o.first, in, math.MaxInt64, false)
	return err
}

func (s *sharedArchive) diverged(o *openSegment) error {
	err := fmt.Errorf("replicas have diverged: the leader's archived segment does not have the messages of %s", o.files[0])
	s.fail(err)
	return err
}

// restoreErasures checks that an object has the messages of a local segment, and adds erasure
// entries for the bodies that only the object still has. They are due at once.
func (s *sharedArchive) restoreErasures(o *openSegment, in *segment.Reader) error {
	own := s.catalogue.owned()
	next, stop := iter.Pull2(messagesWithin(o.reader, own)) // paced by the object
	defer stop()
	since := s.opts.Now().Add(-s.opts.eraseAfter()).UnixMicro()
	var uncovered []erasure
	for theirs, err := range messagesWithin(in, own) {
		ours, localErr, _ := next()
		if err := errors.Join(err, localErr); err != nil {
			return err
		}
		if ours.Conversation != theirs.Conversation || ours.Seq != theirs.Seq || ours.Index != theirs.Index {
			return s.diverged(o)
		}
		if ours.Erased && !theirs.Erased {
			uncovered = appendErasure(uncovered, segment.Key{Partition: ours.Partition, Conversation: ours.Conversation}, ours.Seq, since)
		}
		if len(uncovered) == erasedMax {
			if err := s.catalogue.addErasures(uncovered); err != nil {
				return err
			}
			uncovered = uncovered[:0]
		}
	}
	if _, err, more := next(); err != nil {
		return err
	} else if more {
		return s.diverged(o)
	}
	return s.catalogue.addErasures(uncovered)
}

// messagesWithin is Reader.All without foreign partitions.
func messagesWithin(r *segment.Reader, own shard.Range) iter.Seq2[segment.Placed, error] {
	return func(yield func(segment.Placed, error) bool) {
		for m, err := range r.All() {
			if (err != nil || own.Has(m.Partition)) && !yield(m, err) {
				return
			}
		}
	}
}

// dropErasures drops the erasure entries, up to a timestamp, of messages that have nothing left
// to lose in the object of the page segment that begins at a head. It reports whether another
// message has, and with untilFirst stops there.
func (s *sharedArchive) dropErasures(first uint64, in *segment.Reader, before int64, untilFirst bool) (left bool, err error) {
	var wanted, covered []erasure
	if _, err := s.rewrites.eachDue(before, func(x *erasure, h held) {
		o := h.o
		if o.role == pages && o.first == first && len(wanted) < erasedMax {
			wanted = append(wanted, *x)
		}
	}); err != nil {
		return false, err
	}
	for i := 0; i < len(wanted) && len(covered) < erasedMax && (!left || !untilFirst); i++ {
		x := &wanted[i]
		for m, err := range in.Messages(x.Partition, x.Conversation, x.messages) {
			if err != nil {
				return false, err
			}
			c := Command{Partition: x.Partition, Kind: m.Kind, Version: m.Version, Tenant: m.Tenant, Key: m.Key, Body: m.Body}
			if m.Erased || s.rewrites.merger.machine.Stays(&c) >= len(m.Body) {
				covered = appendErasure(covered, x.Key, m.Seq, 0)
			} else {
				left = true
			}
		}
	}
	if len(covered) == 0 {
		return left, nil
	}
	return left, s.catalogue.merge(0, nil, covered)
}

// eraseNext looks at an archived segment whose erasures are due. If it still has such bodies, or
// foreign partitions, the leader publishes it again without them, and then adopts it like any replica.
func (s *sharedArchive) eraseNext() (bool, error) {
	return s.replace(func(set *segmentSet, free func(*openSegment) bool) *openSegment {
		return s.rewrites.nextAway(set, func(o *openSegment) bool { return free(o) && !s.isBehind(o) })
	}, func(o *openSegment) error {
		in, err := s.openObject(&o.listed)
		if err != nil {
			return s.notErased(o, inputError{err})
		}
		return errors.Join(s.erase(o, in), in.Close())
	})
}

func (s *sharedArchive) erase(o *openSegment, in *segment.Reader) error {
	left, err := s.dropErasures(o.first, in, s.opts.Now().Add(-s.opts.eraseAfter()).UnixMicro(), true)
	if err != nil {
		return s.notErased(o, inputError{err})
	}
	if s.term == 0 || (!left && !s.catalogue.hasForeign(o)) {
		return nil
	}
	out, _, err := s.rewrites.write(o, in)
	if err != nil {
		return s.notErased(o, err)
	}
	if out == nil {
		return nil
	}
	file, err := segment.Open(s.fs, out.files[0])
	if err == nil {
		err = errors.Join(s.publish(file), file.Close())
	}
	out.remove()
	return err
}
