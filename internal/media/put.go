package media

import (
	"context"
	"errors"
	"net/http"
)

// declaresOtherSize reports whether Content-Length rules the file out. A chunked body has none.
func declaresOtherSize(r *http.Request, file *File) bool {
	return r.ContentLength >= 0 && r.ContentLength != file.Size
}

// keep gives a file that came its place. The record comes last, and makes it one.
func (f *Folder) keep(ctx context.Context, partial string, g *grant) error {
	if err := f.meta.openDay(dayOf(g.media)); err != nil {
		return err
	}
	place := f.place
	if f.opts.Store != nil {
		place = f.sendAway
	}
	r := &Record{Media: g.media, File: g.file, name: g.name, at: f.now()}
	if r.name != "" {
		r.claimed = neverUnclaimed
	}
	if err := place(ctx, partial, r); err != nil {
		return err
	}
	f.mu.Lock()
	f.backend.stored(g.media)
	f.mu.Unlock()
	f.counters.taken.Add(1)
	f.counters.takenBytes.Add(uint64(g.file.Size))
	return nil
}

// place keeps a file in the folder.
func (f *Folder) place(ctx context.Context, partial string, r *Record) error {
	if err := f.fs.Rename(partial, f.pathOf(r.Media)); err != nil {
		return err
	}
	f.add(dayOf(r.Media), 1, r.Size)
	if err := f.store(r); err != nil {
		return errors.Join(err, f.delete(ctx, r.Media))
	}
	return nil
}
