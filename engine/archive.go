package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// archive moves pages that are older than Options.ArchiveAfter to an object store, one segment at
// a time, the oldest first:
//
//	verified ▶ put ▶ read back and compared ▶ named as away, synced ▶ deleted here, but for its directory
//	                                                                  (or kept as a copy: archive_local.go)
//
// Whatever ends this at an arrow leaves a segment that is still here. It is sent again under the
// same name, with the same bytes.
//
// A segment that has to lose bodies (Tx.Erase) is read there, written anew here, and sent as another
// object. The one before stays for Options.ArchiveKeep: a backup of the store may name it.
//
// Who reads what is away waits for the store, in a place of his own, and nobody else does.
type archive struct {
	*segmentStore
	incarnation parley.Incarnation
	merges      *merges // for take and give
	rewrites    *rewrites
	busy        func() bool            // others wait for the disk
	steps       []func() (bool, error) // each does one thing of its kind, if one is due
	eachLeaving func(f func(name string, since int64)) error

	ctx    context.Context // until Close
	end    context.CancelFunc
	moving chan struct{} // taken by who does a step, and for good by stop
	slow   chan struct{} // taken by who waits for his share of the disk
	places chan struct{} // taken by who reads from the store
	ahead  chan struct{} // taken by who reads what somebody will want, and for good by stop
	told   bool          // that the store fails; of who has moving
	noted  bool          // what another store has left there; likewise

	renewed uint64 // the last head of the segment that eraseFirst wrote last; likewise

	closing atomic.Bool // only finishErasure takes steps, so that it does not queue behind uploads

	sent, sentBytes, sendsFailed  atomic.Uint64
	reads, readBytes, readsFailed atomic.Uint64
	leaving                       atomic.Int64
}

const (
	archiveLook     = time.Minute      // how often it is looked for something to send
	archiveReads    = 64               // reads from the store at once; others wait for a place
	archiveReadTime = 10 * time.Second // for one, with all its tries
	archiveStretch  = 1 << 20          // bytes that are compared at once
)

// ArchiveStats tells of the pages that are in the archive, and what was done there since Open.
type ArchiveStats struct {
	Segments int // of pages that are there (Options.Archive)
	Bytes    int64
	Messages uint64

	Sent, SentBytes uint64 // segments
	SendsFailed     uint64 // that are tried again
	Leaving         int    // objects from which nothing is read any more (Options.ArchiveKeep)

	Local, LocalMax int64 // bytes that are also here (Options.ArchiveLocal)

	Reads, ReadBytes    uint64
	ReadsFailed         uint64
	Reading, ReadingMax int // reads that wait for the store
}

func (a *archive) describe(to *ArchiveStats) {
	to.Sent, to.SentBytes, to.SendsFailed = a.sent.Load(), a.sentBytes.Load(), a.sendsFailed.Load()
	to.Reads, to.ReadBytes, to.ReadsFailed = a.reads.Load(), a.readBytes.Load(), a.readsFailed.Load()
	to.Leaving = int(a.leaving.Load())
	to.Reading, to.ReadingMax = len(a.places), cap(a.places)
	to.LocalMax = a.opts.ArchiveLocal
}

func (a *archive) init() {
	a.steps = []func() (bool, error){a.mendNext, a.eraseNext, a.sendNext, a.noteLeft, a.deleteNext}
	a.eachLeaving = a.catalogue.eachObject
	a.ctx, a.end = context.WithCancel(context.Background())
	a.moving, a.slow = make(chan struct{}, 1), make(chan struct{}, 1)
	a.places, a.ahead = make(chan struct{}, archiveReads), make(chan struct{}, aheadMax)
}

// stop ends also who reads from the store, and waits for the step of who settles.
func (a *archive) stop() {
	a.end()
	a.moving <- struct{}{}
	for range aheadMax {
		a.ahead <- struct{}{}
	}
}

// catchUp does what is due. After an error it waits for the next look.
func (a *archive) catchUp(ctx context.Context) {
	stage("archive")
	for more := true; more; {
		release, ok := a.opts.turn(ctx, budget.Archive)
		if !ok {
			return
		}
		more, _ = a.step() // it logs its errors
		release()
	}
}

// step does one thing of each kind that is due, and reports false where nothing was.
func (a *archive) step() (more bool, err error) {
	if a.closing.Load() {
		return false, nil
	}
	return a.stepWith(a.steps...)
}

// stepWith is step for some kinds.
func (a *archive) stepWith(steps ...func() (bool, error)) (more bool, err error) {
	select {
	case a.moving <- struct{}{}:
	case <-a.ctx.Done():
		return false, errMergeEnds
	}
	defer func() { <-a.moving }()
	if a.opts.Archive == nil {
		return false, nil
	}
	if a.opts.Manual { // else makeRoom does
		if err := a.dropCopies(); err != nil {
			return false, fmt.Errorf("archive: %w", err)
		}
	}
	if err := a.space.roomForCatalogue(); err != nil { // each of the others writes to it
		return false, fmt.Errorf("archive: %w", err)
	}
	for _, do := range steps {
		done, failed := do()
		more, err = more || done, errors.Join(err, failed)
	}
	if a.ctx.Err() != nil {
		return false, errMergeEnds
	}
	if err == nil {
		a.told = false
		return more, nil
	}
	a.sendsFailed.Add(1)
	if !a.told {
		a.told = true
		a.opts.Logger.Warn("archive upload failed; keeping segments local and retrying", "err", err)
	}
	return false, fmt.Errorf("archive: %w", err)
}

// replace has f put another segment in the place of the one that find chooses, if there is one.
func (a *archive) replace(find func(set *segmentSet, free func(*openSegment) bool) *openSegment, f func(o *openSegment) error) (bool, error) {
	set, o := a.merges.take(find)
	if o == nil {
		return false, nil
	}
	defer a.merges.give(o)
	defer a.segments.release(set)
	err := f(o)
	return err == nil, err
}

// sendNext sends one segment.
func (a *archive) sendNext() (bool, error) {
	return a.replace(func(set *segmentSet, free func(*openSegment) bool) *openSegment {
		return dueArchive(set.pages, a.opts, free)
	}, func(o *openSegment) error {
		if done, err := a.eraseFirst(o); done || err != nil {
			return err
		}
		l := o.listed
		l.away = a.incarnation
		switch err := a.send(o, &l); {
		case err == nil:
			if err = a.put(o, l); err == nil {
				a.countSent(l.size)
			}
			return err
		case a.foundDamaged(o, err):
			return nil
		default:
			return fmt.Errorf("%s: %w", o.files[0], err)
		}
	})
}

// foundDamaged reports whether an error says that a segment is damaged. It stays as it is then, and
// others go on. One that is away, and does not come, may come later.
func (a *archive) foundDamaged(o *openSegment, err error) bool {
	_, unread := errors.AsType[*segment.ReadError](err)
	if !errors.Is(err, segment.ErrCorrupt) && (!unread || o.remote != nil) {
		return false
	}
	o.damaged.Store(true)
	a.opts.Logger.Error("segment is corrupt; leaving it in place, so deleted data in it cannot be erased", "file", o.files[0], "err", err)
	return true
}

// dueArchive is the oldest segment of pages that is to go.
func dueArchive(pages []*openSegment, opts *Options, free func(*openSegment) bool) *openSegment {
	for _, o := range pages {
		if o.isDue(opts) && free(o) {
			return o
		}
	}
	return nil
}

// object is the name of what is away. It has the store's incarnation, so that a store which was put
// back from a copy writes over nothing of the other one's.
func (l *listed) object() string {
	folder := fmt.Sprintf(archiveFolder, uint64(l.away))
	if l.upload.Term != 0 { // editions are local to each replica
		return fmt.Sprintf("%s%d-%016x_%s", folder, l.upload.Term, l.upload.Random, segment.FileName(l.first, l.id))
	}
	return folder + l.name()
}

// isObject reports whether a name is one that object could return.
func isObject(name string) bool {
	_, _, ok := segment.ParseFileName(name[strings.LastIndexAny(name, "/_")+1:])
	return ok
}

const (
	archivePages  = "pages/"
	archiveFolder = archivePages + "%016x/"
)

// send brings a sound segment to the store, and proves that it is there.
func (a *archive) send(o *openSegment, l *listed) error {
	if err := a.verify(o.reader); err != nil {
		return err
	}
	file := pacedFile{o.reader, a}
	if err := a.catalogue.noteObject(l.object(), a.opts.Now().UnixMicro()); err != nil { // until it is named
		return err
	}
	if _, err := a.opts.Archive.Put(a.ctx, l.object(), file, o.size, object.PutOptions{}); err != nil {
		return err
	}
	if err := a.compare(file, l); err != nil {
		return err
	}
	return a.segments.mendDirectory(o, a.pace)
}

func (a *archive) verify(r *segment.Reader) error {
	v := r.Verification(nil)
	for more := true; more && v.Err() == nil; {
		n := int64(0)
		n, more = v.Next()
		if err := a.pace(int(n)); err != nil {
			return err
		}
	}
	return v.Err()
}

// compare reads back what the store has.
func (a *archive) compare(file io.ReaderAt, l *listed) error {
	r, err := a.opts.Archive.Get(a.ctx, l.object(), 0, -1)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	here, there := make([]byte, archiveStretch), make([]byte, archiveStretch)
	for at := int64(0); at < l.size; at += archiveStretch {
		n := min(archiveStretch, l.size-at)
		if _, err := io.ReadFull(r, there[:n]); err != nil {
			return fmt.Errorf("verify upload: %w", err)
		}
		if _, err := file.ReadAt(here[:n], at); err != nil {
			return err
		}
		if !bytes.Equal(here[:n], there[:n]) {
			return fmt.Errorf("verify upload: %w: %s differs from the local copy at offset %d", object.ErrCorrupt, l.object(), at)
		}
	}
	if n, err := r.Read(there[:1]); n > 0 || !errors.Is(err, io.EOF) {
		return fmt.Errorf("verify upload: %w: %s does not end after %d bytes: %w", object.ErrCorrupt, l.object(), l.size, err)
	}
	return nil
}

// mendNext makes the directory of one segment anew that is there, if it is damaged: nobody finds its messages without.
// Each is read whole once after a start, and what somebody meets later is mended, too.
func (a *archive) mendNext() (bool, error) {
	return a.replace(func(set *segmentSet, free func(*openSegment) bool) *openSegment {
		for _, o := range set.pages {
			if o.remote != nil && (!o.mended.Load() || o.remote.Damaged()) && free(o) {
				return o
			}
		}
		return nil
	}, func(o *openSegment) error {
		o.mended.Store(true)
		if !o.remote.Damaged() {
			if err := o.remote.Verify(a.pace); err == nil || errors.Is(err, errMergeEnds) {
				return err
			}
		}
		if err := a.bringDirectory(&o.listed, o.files[0]); err != nil {
			if a.foundDamaged(o, err) {
				return nil
			}
			return fmt.Errorf("%s: %w", o.files[0], err)
		}
		opened, err := a.segments.openOne(o.listed)
		if err != nil {
			return err
		}
		opened.mended.Store(true)
		return a.segments.replace(func(next *segmentSet) { next.pages[slices.Index(next.pages, o)] = opened })
	})
}

// bringDirectory makes the directory of a segment anew that is there, by reading all of it. The one before stays
// until that is done.
func (a *archive) bringDirectory(l *listed, path string) error {
	a.opts.Logger.Warn("local index of an archived segment is missing or corrupt; rebuilding it from the archive", "file", path, "bytes", l.size)
	r, err := segment.OpenSource(a.ctx, l.name(), a.source(l), l.size)
	if err != nil {
		return err
	}
	aside := path + asideSuffix
	if err := errors.Join(segment.WriteDirectory(a.fs, aside, r, nil), r.Close()); err != nil {
		return err
	}
	if err := a.fs.Rename(aside, path); err != nil {
		return err
	}
	return durable.SyncDir(a.fs, a.fs.PathDir(path))
}

// put names a segment as away, and has readers find it there. The file here goes with the
// last who reads it, unless it stays as a copy.
func (a *archive) put(o *openSegment, l listed) error {
	if err := a.space.roomForCatalogue(); err != nil {
		return err
	}
	a.naming.RLock()
	defer a.naming.RUnlock()
	if err := a.catalogue.merge(a.opts.Now().UnixMicro(), nil, nil, l); err != nil {
		a.fail(fmt.Errorf("archive: %w", err))
		return err
	}
	opened, err := a.segments.openOne(l)
	if err != nil {
		a.fail(fmt.Errorf("archive: %w", err))
		return err
	}
	opened.mended.Store(true) // by send
	return a.segments.replace(func(next *segmentSet) { next.pages[slices.Index(next.pages, o)] = opened })
}

func (a *archive) countSent(size int64) {
	a.sent.Add(1)
	a.sentBytes.Add(uint64(size))
}

// settle sends all that is due.
func (a *archive) settle(ctx context.Context) error {
	for ctx.Err() == nil {
		more, err := a.step()
		switch {
		case errors.Is(err, errMergeEnds):
			return a.failure()
		case !more || err != nil:
			return err
		}
	}
	return ctx.Err()
}

// pacedFile is the bytes of a segment, as slowly as the archive may take them.
type pacedFile struct {
	*segment.Reader
	a *archive
}

// ReadAt implements io.ReaderAt.
func (f pacedFile) ReadAt(b []byte, off int64) (int, error) {
	if err := f.a.pace(len(b)); err != nil {
		return 0, err
	}
	return f.Reader.ReadAt(b, off)
}

// pace waits until so many bytes may be read: at Options.ArchiveRate, and more slowly while others wait for the
// disk.
func (a *archive) pace(n int) error {
	if a.opts.Manual {
		return nil
	}
	a.slow <- struct{}{}
	defer func() { <-a.slow }()
	d := time.Duration(float64(n) / float64(a.opts.ArchiveRate) * float64(time.Second))
	if a.busy() {
		d *= scrubYield
	}
	select {
	case <-time.After(d):
		return nil
	case <-a.ctx.Done():
		return errMergeEnds
	}
}

// archived reads one object.
type archived struct {
	a    *archive
	name string
}

func (a *archive) source(l *listed) segment.Source { return archived{a, l.object()} }

// ReadAt implements segment.Source.
func (o archived) ReadAt(ctx context.Context, b []byte, off int64) error {
	a := o.a
	if a.opts.Archive == nil {
		return fmt.Errorf("%w: %w", parley.Unavailable, ErrNoArchive)
	}
	ctx, end := context.WithTimeout(ctx, archiveReadTime)
	defer end()
	defer context.AfterFunc(a.ctx, end)()
	select {
	case a.places <- struct{}{}:
		defer func() { <-a.places }()
	case <-ctx.Done():
		return a.readFailed(ctx, errors.New("too many concurrent reads"))
	}
	a.reads.Add(1)
	if err := object.ReadAt(ctx, a.opts.Archive, o.name, b, off); err != nil {
		return a.readFailed(ctx, err)
	}
	a.readBytes.Add(uint64(len(b)))
	return nil
}

// readFailed is what a reader is told: to try again later, unless it is he who went.
func (a *archive) readFailed(ctx context.Context, err error) error {
	switch {
	case a.ctx.Err() != nil:
		return ErrClosed
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	}
	a.readsFailed.Add(1)
	return fmt.Errorf("%w: cannot read from the archive: %v", parley.Unavailable, err) //nolint:errorlint // a deadline here is not the reader's
}
