package media

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

// put takes a file. One that is there already is not read again.
func (f *Folder) put(w http.ResponseWriter, r *http.Request, g *grant) *problem {
	if declaresOtherSize(r, &g.file) {
		f.counters.refusedBytes.Add(1)
		return f.wrongLength(r.ContentLength, &g.file)
	}
	if p := f.begin(g); p != nil {
		return p
	}
	defer f.end(g)
	switch _, err := f.Find(g.media); {
	case err == nil:
		return f.acknowledge(w, r, g, http.StatusOK)
	case !errors.Is(err, parley.NoMedia):
		return f.problem(err)
	}
	if old, err := f.load(g.media); err == nil && old.deleted {
		return problemGone
	}
	if err := f.room(0); err != nil {
		return f.problem(err)
	}
	partial := f.path(partialDir, rand.Text()) // an earlier leader on this node may still be receiving the same file
	p := f.receive(partial, r.Body, g)
	if p == nil {
		if err := f.keep(r.Context(), partial, g); err != nil {
			p = f.problem(err)
		}
	}
	if p != nil {
		_ = f.fs.Remove(partial) // else the next start does
		return p
	}
	return f.acknowledge(w, r, g, http.StatusCreated)
}

// declaresOtherSize reports whether Content-Length rules the file out. A chunked body has none.
func declaresOtherSize(r *http.Request, file *File) bool {
	return r.ContentLength >= 0 && r.ContentLength != file.Size
}

// acknowledge completes an upload whose file and record are stored.
func (f *Folder) acknowledge(w http.ResponseWriter, r *http.Request, g *grant, status int) *problem {
	if err := f.index(r.Context(), g); err != nil {
		return f.problem(err)
	}
	w.WriteHeader(status)
	return nil
}

// receive writes a file as it comes, and syncs it. The first bytes decide whether the
// others are read.
func (f *Folder) receive(path string, body io.Reader, g *grant) *problem {
	head := make([]byte, min(headSize, g.file.Size))
	if _, err := io.ReadFull(body, head); err != nil {
		return problemLength // he has gone, or will not come to an end
	}
	if !fits(g.file.Type, head) {
		f.counters.refusedBytes.Add(1)
		return wrongType(g.file.Type)
	}
	file, err := f.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return f.problem(err)
	}
	file = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{BytesPerSync: 1 << 20}) // the log writes to the same disk
	digest, to := sha256.New(), &disk{file: file}
	digest.Write(head)
	_, _ = to.Write(head)
	_, read := io.CopyN(io.MultiWriter(digest, to), body, g.file.Size-int64(len(head)))
	err = errors.Join(to.err, file.Sync(), file.Close())
	switch {
	case err != nil:
		return f.problem(err)
	case read != nil || !atEnd(body):
		return problemLength
	case [32]byte(digest.Sum(nil)) != g.file.SHA256:
		f.counters.refusedBytes.Add(1)
		return problemDigest
	}
	return nil
}

func atEnd(body io.Reader) bool {
	_, err := io.ReadFull(body, make([]byte, 1))
	return errors.Is(err, io.EOF)
}

// disk remembers that a write failed: else it could be the client who did.
type disk struct {
	file vfs.File
	err  error
}

// Write implements io.Writer.
func (d *disk) Write(b []byte) (int, error) {
	n, err := d.file.Write(b)
	d.err = errors.Join(d.err, err)
	return n, err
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
