package engine

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// sharedArchive is the archive of a replicated store. Only the leader writes to it:
//
//	upload under a new name ▶ read back and compare ▶ log a record ▶ every replica adopts the object
//	list unused objects ▶ log their names ▶ wait Options.ArchiveKeep ▶ delete
//
// A record can only be logged in the term of its upload. So an object that a later leader finds
// unused stays unused, and a deposed leader can only add such an object or delete one.
//
// Its methods are steps of the archive, which runs one at a time.
type sharedArchive struct {
	*archive
	log *tierLog

	term    uint64                   // in which this round of steps may decide; 0: it may not
	records map[uint64]archiveRecord // by first head

	listedTerm uint64 // in which the archive was last listed; 0: an object may have become unused since
	listedAt   time.Time
	shared     bool   // at that time other shards may have used an object that this one does not
	lastTried  uint64 // first head of the segment that adoptNext took last
}

const (
	listEvery     = time.Hour // how often the leader looks for late uploads of its predecessors
	unusedAtOnce  = 64        // names in one entry
	candidatesMax = 1 << 16   // unused objects that one listing collects
	deleteTimeout = time.Minute
)

// upload makes the name of a cluster's object unique. The top of Random is the shard's ID.
type upload struct{ Term, Random uint64 }

// archiveRecord says which object holds a page segment. It is stored little-endian, in this order.
type archiveRecord struct {
	First, Last uint64
	Size        int64
	Incarnation parley.Incarnation
	Upload      upload
	Sum         [sha256.Size]byte
}

// locate returns a segment's catalogue entry with the record's object in place of its file.
func (r *archiveRecord) locate(l listed) listed {
	l.first, l.id, l.size, l.away, l.upload = r.First, r.Last, r.Size, r.Incarnation, r.Upload
	return l
}

// shareArchive replaces the steps of a standalone store's archive.
func shareArchive(a *archive, log *tierLog) {
	s := &sharedArchive{archive: a, log: log}
	a.steps = []func() (bool, error){s.begin, s.adoptNext, a.mendNext, s.eraseNext, s.uploadNext, s.logUnused, s.deleteNext}
	a.eachLeaving = s.eachUnused
}

// begin starts a round of steps.
func (s *sharedArchive) begin() (bool, error) { return false, s.load(s.log.term()) }

// load reads the records, and allows decisions in a term only if it has seen all of them.
func (s *sharedArchive) load(term uint64) error {
	s.term, s.records = 0, make(map[uint64]archiveRecord)
	if term != 0 {
		if err := s.log.awaitFlushed(s.ctx); err != nil {
			return err
		}
	}
	values, err := s.catalogue.flushedValues(recordPrefix, "")
	if err != nil {
		return err
	}
	for _, v := range values {
		var r archiveRecord
		if n, err := binary.Decode(v.Value, binary.LittleEndian, &r); err != nil || n != len(v.Value) {
			return fmt.Errorf("%w: invalid value of %q (%d bytes)", ErrCorrupt, v.Key, len(v.Value))
		}
		s.records[r.First] = r
	}
	s.term = term
	return nil
}

// commit logs a decision. After an error its outcome is unknown, and the round makes no other.
func (s *sharedArchive) commit(changes ...Value) error {
	if err := s.log.commit(s.ctx, s.term, changes...); err != nil {
		s.term = 0
		return err
	}
	return s.load(s.term)
}

// isBehind reports whether the log names an object for a segment that this replica has yet to adopt.
func (s *sharedArchive) isBehind(o *openSegment) bool {
	r, logged := s.records[o.first]
	return logged && r.Upload != o.upload
}

// uploadNext has the leader upload the oldest page segment that is due.
func (s *sharedArchive) uploadNext() (bool, error) {
	if s.term == 0 {
		return false, nil
	}
	return s.replace(func(set *segmentSet, free func(*openSegment) bool) *openSegment {
		return dueArchive(set.pages, s.opts, func(o *openSegment) bool { return free(o) && !s.isBehind(o) })
	}, func(o *openSegment) error {
		if done, err := s.eraseFirst(o); done || err != nil {
			return err
		}
		if err := s.publish(o.reader); err != nil {
			return fmt.Errorf("%s: %w", o.files[0], err)
		}
		return s.adoptEqual(o, s.records[o.first])
	})
}

// publish uploads a segment under a new name, proves that it is there, and logs its record.
func (s *sharedArchive) publish(file *segment.Reader) (err error) {
	info := file.Info()
	r := archiveRecord{First: info.First, Last: info.ID, Size: info.Size, Incarnation: s.incarnation, Upload: upload{Term: s.term}}
	if err := errors.Join(binary.Read(s.opts.Random, binary.LittleEndian, &r.Upload.Random), s.verify(file)); err != nil {
		return err
	}
	r.Upload.Random = r.Upload.Random%(1<<uploaderShift) | uint64(s.catalogue.owned().From)<<uploaderShift
	s.listedTerm = 0
	l, paced := r.locate(listed{}), pacedFile{file, s.archive}
	if _, err := s.opts.Archive.Put(s.ctx, l.object(), paced, r.Size, object.PutOptions{}); err != nil {
		return err
	}
	if err := s.compare(paced, &l); err != nil {
		return err
	}
	r.Sum, err = s.sum(file)
	if err != nil {
		return err
	}
	value, err := binary.Append(nil, binary.LittleEndian, &r)
	if err != nil {
		return err
	}
	if err := s.commit(Value{headKey(recordPrefix, r.First), value}); err != nil {
		return err
	}
	s.countSent(r.Size)
	return nil
}

func (s *sharedArchive) sum(file *segment.Reader) ([sha256.Size]byte, error) {
	h := sha256.New()
	_, err := io.CopyBuffer(h, io.NewSectionReader(pacedFile{file, s.archive}, 0, file.Info().Size), make([]byte, archiveStretch))
	return [sha256.Size]byte(h.Sum(nil)), err
}

// used returns the names of the objects that the log or this replica refers to. Those that a
// store had before it was replicated have no record.
func (s *sharedArchive) used() map[string]bool {
	names := make(map[string]bool)
	for _, r := range s.records {
		l := r.locate(listed{})
		names[l.object()] = true
	}
	for _, o := range s.segments.current.Load().pages {
		if o.away != 0 {
			names[o.object()] = true
		}
	}
	return names
}

// eachUnused calls f for the objects that are logged for deletion.
func (s *sharedArchive) eachUnused(f func(name string, since int64)) error {
	values, err := s.catalogue.flushedValues(deletePrefix, "")
	if err != nil {
		return err
	}
	for _, v := range values {
		since, err := parseNumber(v)
		if err != nil {
			return err
		}
		f(v.Key[len(deletePrefix):], int64(since))
	}
	return nil
}

// logUnused has the leader log the objects that were replaced, or uploaded and never logged.
func (s *sharedArchive) logUnused() (bool, error) {
	now, every := s.opts.Now(), listEvery
	if s.shared {
		every = s.rewrites.each()
	}
	listedRecently := s.term == s.listedTerm && now.Sub(s.listedAt).Abs() < every
	if s.term == 0 || listedRecently {
		return false, nil
	}
	known := s.used()
	if err := s.eachUnused(func(name string, _ int64) { known[name] = true }); err != nil {
		return false, err
	}
	var candidates []string
	for info, err := range s.opts.Archive.List(s.ctx, archivePages) {
		switch {
		case err != nil:
			return false, err
		case known[info.Name] || !isObject(info.Name) || !s.deletes(info.Name):
		case mutant.On(mutant.ReplicaArchiveDeletesUnlogged):
			return true, s.opts.Archive.Delete(s.ctx, info.Name)
		case len(candidates) < candidatesMax:
			candidates = append(candidates, info.Name)
		}
	}
	names := s.unusedByPeers(candidates)
	if len(names) == 0 {
		s.listedTerm, s.listedAt, s.shared = s.term, now, len(candidates) > 0
		return false, nil
	}
	var unused []Value
	for _, name := range names[:min(len(names), unusedAtOnce)] {
		unused = append(unused, Value{deletePrefix + name, numberValue(uint64(s.opts.Now().UnixMicro()))})
	}
	return true, s.commit(unused...)
}

// deleteNext has the leader delete one object that has been unused for Options.ArchiveKeep.
func (s *sharedArchive) deleteNext() (bool, error) {
	due, waiting, used := "", int64(0), s.used()
	before := s.opts.safeNow().Add(-s.opts.ArchiveKeep).UnixMicro()
	err := s.eachUnused(func(name string, since int64) {
		waiting++
		if due == "" && since <= before && s.mayDelete(name) && !used[name] {
			due = name
		}
	})
	s.leaving.Store(waiting)
	if err != nil || due == "" || s.term == 0 {
		return false, err
	}
	ctx, end := context.WithTimeout(s.ctx, deleteTimeout)
	defer end()
	if s.deletes(due) { // else the entry is the other half's
		if err := s.opts.Archive.Delete(ctx, due); err != nil {
			return false, err
		}
	}
	return true, s.commit(Value{Key: deletePrefix + due})
}
