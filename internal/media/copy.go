package media

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
)

// Copy stores the content of the file from under a new ID, as if it had been uploaded as to, which
// has its size, type and digest. The limits of an upload apply, and either file can be deleted
// without the other. The source may be another shard's. The ticket has no URL.
func (f *Folder) Copy(ctx context.Context, from parley.MediaID, to *File) (Ticket, error) {
	g := &grant{file: *to, media: f.shards.name(f.newID(), to)}
	if err := f.checkSize(to.Size); err != nil {
		return Ticket{}, err
	}
	if f.begin(g, to.Size) != nil { // before the quota is charged, so that a retry costs nothing
		return Ticket{}, fmt.Errorf("%w: too many concurrent uploads; retry later", parley.Overloaded)
	}
	defer f.end(g, to.Size)
	if err := f.room(0); err != nil { // begin has counted the size
		return Ticket{}, err
	}
	if err := f.charge(to); err != nil {
		return Ticket{}, err
	}
	partial := f.path(partialDir, rand.Text())
	err := f.stage(ctx, from, partial, g)
	if err == nil {
		err = f.keep(ctx, partial, g)
	}
	if err != nil {
		_ = f.fs.Remove(partial) // else the next start does
		return Ticket{}, copyError(f.problem(err))
	}
	return Ticket{Media: g.media}, nil
}

// stage puts the content of a file at a local path. Files never change, so a local one is hard-linked.
func (f *Folder) stage(ctx context.Context, from parley.MediaID, partial string, g *grant) error {
	switch _, err := f.fs.Stat(f.pathOf(from)); {
	case err == nil:
		err = vfs.LinkOrCopy(f.fs, f.pathOf(from), partial)
		if errors.Is(err, fs.ErrNotExist) {
			return parley.NoMedia
		}
		return err
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case f.opts.Store == nil:
		return parley.NoMedia
	}
	name, _ := Names(from)
	content, err := f.opts.Store.Get(ctx, name, 0, -1)
	if errors.Is(err, object.ErrNotFound) {
		return parley.NoMedia
	} else if err != nil {
		return f.storeFailed(err)
	}
	defer func() { _ = content.Close() }() // it was only read
	switch p := f.receive(&staged{path: partial}, content, &g.file, true); {
	case p == nil:
		return nil
	case p == problemFailed, p.Status == problemFull.Status: // the local disk's, and already logged
		return copyError(p)
	}
	return f.storeFailed(fmt.Errorf("object %s is incomplete or damaged", name))
}

// copyError converts the response that an upload would get to an error.
func copyError(p *problem) error {
	switch {
	case p == problemGone:
		return parley.NoMedia
	case p.Status == problemFull.Status:
		return fmt.Errorf("%w: %s", parley.DiskFull, p.Title)
	}
	return fmt.Errorf("%w: cannot copy the attachment; retry later", parley.Unavailable)
}
