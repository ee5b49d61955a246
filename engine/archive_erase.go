package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/tiering/segment"
)

// eraseNext writes a segment anew that has to lose bodies in the archive. It is sent like any
// other then.
func (a *archive) eraseNext() (bool, error) {
	return a.replace(a.rewrites.nextAway, func(o *openSegment) error {
		r, err := a.openObject(&o.listed)
		if err != nil {
			return a.notErased(o, inputError{err})
		}
		if _, err := a.rewrites.rewriteFrom(o, r); err != nil {
			return a.notErased(o, errors.Join(err, r.Close()))
		}
		return r.Close()
	})
}

// openObject opens an archived segment to be read from its beginning to its end.
func (a *archive) openObject(l *listed) (*segment.Reader, error) {
	return segment.OpenSource(a.ctx, l.name(), &stretches{a: a, source: a.source(l), size: l.size}, l.size)
}

// eraseFirst writes a segment anew that is to be sent, and has something to lose, however new that is. It
// reports whether there is another in its place. That is sent, whatever was erased in it meanwhile: it might
// never go otherwise.
func (a *archive) eraseFirst(o *openSegment) (done bool, err error) {
	if a.renewed == o.id {
		return false, nil
	}
	due, _, err := a.rewrites.dueRewrites(a.opts.Now())
	if err != nil || !slices.Contains(due, o) && !a.catalogue.hasForeign(o) {
		return false, err
	}
	switch done, err = a.rewrites.rewriteFrom(o, o.reader); {
	case errors.Is(err, syscall.ENOSPC): // there is when it was sent
		return false, nil
	case err != nil:
		return false, a.notErased(o, err)
	case done:
		a.renewed = o.id
	}
	return done, nil
}

// notErased says why a segment was not written anew. A damaged one is left alone, as those here are;
// what else can not be read, or has no room here, is tried again.
func (a *archive) notErased(o *openSegment, err error) error {
	err = fmt.Errorf("%s: %w", o.object(), err)
	_, unread := errors.AsType[inputError](err)
	switch {
	case errors.Is(err, errMergeEnds), errors.Is(err, syscall.ENOSPC):
	case a.foundDamaged(o, err):
		return nil
	case !unread:
		a.fail(err)
	}
	return err
}

// stretches reads an object from its beginning to its end by few requests, at the archive's pace.
// It is for one goroutine.
type stretches struct {
	a      *archive
	source segment.Source
	size   int64
	at     int64
	have   []byte
}

// ReadAt implements segment.Source.
func (s *stretches) ReadAt(ctx context.Context, b []byte, off int64) error {
	if off < s.at || off+int64(len(b)) > s.at+int64(len(s.have)) {
		n := min(max(archiveStretch, int64(len(b))), s.size-off)
		if err := s.a.pace(int(n)); err != nil {
			return err
		}
		have := make([]byte, n)
		if err := s.source.ReadAt(ctx, have, off); err != nil {
			return err
		}
		s.at, s.have = off, have
	}
	copy(b, s.have[off-s.at:])
	return nil
}

// Objects that the catalogue does not name any more, or not yet, have a line there with the moment
// since when that is so, and go when Options.ArchiveKeep is over.

func objectKey(name string) []byte { return append([]byte{keyObject}, name...) }

func putObject(b kv.Batch, name string, since int64) error {
	return b.Set(objectKey(name), binary.LittleEndian.AppendUint64(nil, uint64(since)))
}

func (c *catalogue) noteObject(name string, since int64) error {
	b := c.db.NewBatch()
	defer func() { _ = b.Close() }()
	if err := putObject(b, name, since); err != nil {
		return err
	}
	return commitBatch(b)
}

func (c *catalogue) forgetObject(name string) error {
	return c.db.Delete(objectKey(name), kv.Sync)
}

// Leaving tells of the objects that are to leave the archive, for nothing is read from them any more,
// and when they go.
func (e *Engine) Leaving() (map[string]time.Time, error) {
	if err := e.hold(); err != nil {
		return nil, err
	}
	defer e.readers.RUnlock()
	all := make(map[string]time.Time)
	err := e.archive.eachLeaving(func(name string, since int64) {
		if e.archive.mayDelete(name) {
			all[name] = timeOf(since).Add(e.opts.ArchiveKeep)
		}
	})
	return all, err
}

func (c *catalogue) eachObject(f func(name string, since int64)) error {
	return c.each(keyObject, func(k, v []byte) error {
		if len(v) != 8 {
			return fmt.Errorf("%w: invalid archive object entry (%d bytes)", ErrCorrupt, len(v))
		}
		f(string(k), int64(binary.LittleEndian.Uint64(v)))
		return nil
	})
}

// needs reports whether a segment is in the archive under a name, or will be sent there.
func (a *archive) needs(name string) bool {
	for o := range a.segments.current.Load().each() {
		l := o.listed
		if l.away == 0 {
			l.away = a.incarnation
		}
		if o.role == pages && l.object() == name {
			return true
		}
	}
	return false
}

// mayDelete reports whether no other store reads an object: one that was restored from a backup names
// objects of the one before.
func (a *archive) mayDelete(name string) bool {
	return a.opts.ArchiveAlone || strings.HasPrefix(name, fmt.Sprintf(archiveFolder, uint64(a.incarnation)))
}

// noteLeft has what the store before this one has left in the archive leave it, once after each start. A
// backup does not know what was sent after it.
func (a *archive) noteLeft() (bool, error) {
	if !a.opts.ArchiveAlone || a.noted {
		return false, nil
	}
	for info, err := range a.opts.Archive.List(a.ctx, archivePages) {
		if err != nil {
			return false, err
		}
		if !isObject(info.Name) || a.needs(info.Name) {
			continue
		}
		line, err := a.catalogue.get(objectKey(info.Name))
		if err == nil && line == nil {
			err = a.catalogue.noteObject(info.Name, a.opts.Now().UnixMicro())
		}
		if err != nil {
			return false, err
		}
	}
	a.noted = true
	return true, nil
}

// dueObject returns an object whose time is over, or "", and how many are to leave.
func (a *archive) dueObject() (due string, waiting int64, err error) {
	before := a.opts.safeNow().Add(-a.opts.ArchiveKeep).UnixMicro()
	err = a.catalogue.eachObject(func(name string, since int64) {
		waiting++
		if due == "" && since <= before && a.mayDelete(name) && !a.needs(name) {
			due = name
		}
	})
	return due, waiting, err
}

// deleteNext deletes one object whose time is over.
func (a *archive) deleteNext() (bool, error) {
	due, waiting, err := a.dueObject()
	a.leaving.Store(waiting)
	if err != nil || due == "" {
		return false, err
	}
	ctx, end := context.WithTimeout(a.ctx, time.Minute)
	defer end()
	if err := a.opts.Archive.Delete(ctx, due); err != nil {
		return false, err
	}
	a.leaving.Add(-1)
	return true, a.catalogue.forgetObject(due)
}
