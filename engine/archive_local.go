package engine

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// What was sent to the archive may stay here as well, as far as Options.ArchiveLocal goes: then the file is a copy,
// which anybody may lose. It is the one that the segment had before it was sent, so that nothing is written for it, and
// no line of the catalogue says that it is there.

// localCopy is that of a segment in the archive.
type localCopy struct {
	*segment.Reader
	failed  atomic.Bool // it could not be read: it goes
	dropped bool        // its file goes with the last set that has it; segments.leaving counts it
}

// openCopy has an open segment in the archive be read here, if its file still is.
func (o *openSegment) openCopy(s *segments) {
	path := s.fs.PathJoin(s.dir, pagesDir, o.name())
	r, err := segment.OpenWith(s.fs, path, segment.ReaderOptions{Cache: s.cache})
	if err != nil {
		return
	}
	if i := r.Info(); i.ID != o.id || i.First != o.first || i.Size != o.size {
		_ = r.Close()
		return
	}
	o.copy, o.files = &localCopy{Reader: r}, append(o.files, path)
}

// readCopy yields the messages of a range, from the archive where the copy does not have them.
func (o *openSegment) readCopy(ctx context.Context, k segment.Key, want parley.SeqRange) iter.Seq2[segment.Message, error] {
	return func(yield func(segment.Message, error) bool) {
		for m, err := range o.copy.Messages(k.Partition, k.Conversation, want) {
			if err != nil {
				o.copy.failed.Store(true)
				o.remote.Messages(ctx, k.Partition, k.Conversation, want)(yield)
				return
			}
			want.From = m.Seq + 1
			if !yield(m, nil) {
				return
			}
		}
	}
}

// makeRoom drops copies, also while a segment is being sent, which may take hours.
func (a *archive) makeRoom(ctx context.Context) {
	stage("archive")
	if a.dropCopies() != nil { // a directory is to come from the archive first
		select {
		case <-ctx.Done():
		case <-time.After(archiveLook):
		}
	}
}

// dropCopies deletes copies until there is room enough, or none is left. The file of one stays while somebody reads
// the set that has it, and counts as gone: else all would go for one slow reader.
func (a *archive) dropCopies() error {
	spare := a.space.roomToMake()
	for a.ctx.Err() == nil {
		if dropped, err := a.dropCopy(spare); !dropped {
			return err
		}
	}
	return errMergeEnds
}

// dropCopy deletes one copy that could not be read, or the oldest where there is not enough room for all beside what
// is to be free on the disk.
func (a *archive) dropCopy(spare uint64) (bool, error) {
	room := a.opts.ArchiveLocal
	if a.space.lacks(spare - min(spare, uint64(a.segments.leaving.Load()))) {
		room = 0
	}
	return a.replace(func(set *segmentSet, free func(*openSegment) bool) *openSegment {
		return dueCopy(set.pages, room, free)
	}, func(o *openSegment) error {
		opened, err := a.segments.openAway(o.listed, o.listed.files(a.fs, a.dir))
		if err != nil {
			return err
		}
		opened.mended.Store(o.mended.Load() && !o.remote.Damaged())
		o.copy.dropped = true
		a.segments.leaving.Add(o.size)
		return a.segments.replace(func(next *segmentSet) { next.pages[slices.Index(next.pages, o)] = opened })
	})
}

// dueCopy is the segment whose copy is to go.
func dueCopy(pages []*openSegment, room int64, free func(*openSegment) bool) (oldest *openSegment) {
	total := int64(0)
	for _, o := range pages {
		if o.copy == nil || !free(o) {
			continue
		}
		if o.copy.failed.Load() {
			return o
		}
		total += o.size
		if oldest == nil {
			oldest = o
		}
	}
	if total <= room {
		return nil
	}
	return oldest
}
