package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/tiering/object"
)

// The files that a message shows came past the log. They are sent before the piece of the log that
// has the message, under their paths in the data folder, and put back with it: so a store that is
// restored to a moment has them as well. Those that an earlier backup has are in both.
const files = "files/"

// sendFiles sends the files that the piece needs. One that can not be read does not hold the log.
func (f *sending) sendFiles() error {
	slices.Sort(f.files)
	f.files = slices.Compact(f.files)
	return each(f.ctx, len(f.files), func(ctx context.Context, i int) error {
		err := f.sendFile(ctx, f.files[i])
		if err == nil || errors.Is(err, object.ErrUnavailable) || errors.Is(err, encrypted.ErrKey) || ctx.Err() != nil {
			return err
		}
		if !errors.Is(err, fs.ErrNotExist) { // it was deleted, or is kept elsewhere
			f.o.Logger.Error("cannot back up an attachment with the log; skipping it", "file", f.files[i], "err", err)
		}
		return nil
	})
}

func (f *sending) sendFile(ctx context.Context, name string) error {
	h, err := f.fs.Open(f.fs.PathJoin(f.dir, name))
	if err != nil {
		return err
	}
	defer func() { _ = h.Close() }()
	info, err := h.Stat()
	if err != nil {
		return err
	}
	if !isRecord(name) { // a file does not change
		there, err := hasCurrent(ctx, encrypted.Of(f.store), files+name, info.Size())
		if err == nil && there || err != nil && !errors.Is(err, object.ErrNotFound) {
			return err
		}
	}
	found, err := inspect(name, io.NewSectionReader(h, 0, info.Size()), info.Size())
	if err == nil && isAttachment(name) {
		err = compareSums(found.sum, recordedSum(f.fs, f.dir, name))
	}
	if err := cmp.Or(err, found.damage); err != nil {
		return err
	}
	_, err = f.store.Put(ctx, files+name, h, info.Size(), object.PutOptions{})
	return err
}

// isRecord reports whether a file says what another one is, and which messages show it.
func isRecord(name string) bool { return strings.HasSuffix(name, ".json") }

// putFiles puts files in their places that were sent with the log.
func (r *restore) putFiles(ctx context.Context, names []string) error {
	slices.Sort(names)
	names = slices.Compact(names)
	return each(ctx, len(names), func(ctx context.Context, i int) error { return r.leaveOut(names[i], r.putFile(ctx, names[i])) })
}

func (r *restore) putFile(ctx context.Context, name string) error {
	sent, err := r.store.Stat(ctx, files+name)
	if errors.Is(err, object.ErrNotFound) { // it was deleted before it was sent, or is kept elsewhere
		return nil
	}
	if err != nil {
		return err
	}
	path := r.path(name)
	here, err := r.fs.Stat(path)
	has := err == nil
	if has && here.Size() == sent.Size && !isRecord(name) {
		return nil // the backup has it
	}
	if err := durable.MakeDir(r.fs, r.fs.PathDir(path)); err != nil {
		return err
	}
	if err := r.replace(ctx, path, files+name); err != nil {
		if has && isGone(err) {
			return nil // what the backup has is older, and whole
		}
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.lost, name) // the backup had it damaged, or not at all
	return nil
}

// replace puts an object in the place of a file, or leaves that as it is.
func (r *restore) replace(ctx context.Context, path, from string) error {
	body, err := r.store.Get(ctx, from, 0, -1)
	if err != nil {
		return err
	}
	err = durable.Replace(r.fs, path, ".new", func(w io.Writer) error {
		_, err := io.Copy(w, body) // to its end, where the store checks it
		return err
	})
	return errors.Join(err, body.Close())
}
