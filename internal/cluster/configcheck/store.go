// Package configcheck checks that the directories which all nodes must share, such as that of the
// attachments, are really one. A node writes a file with a new name, and asks the others whether they
// see it. Nothing stays in the directory, so a copy of it passes or fails like the original. No cache
// of a network file system can have an entry for a name that was never used. The package also compares the nodes' settings.
package configcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/parleychat/parley/tiering/object"
)

// Cause is the public reason why an isolated directory fails.
const Cause = "its directory is not shared with the other nodes"

// directory is a store that refuses changes while it is isolated. The other nodes could not read
// what it accepts, and would keep what it deletes.
type directory struct {
	object.Store
	flag     string
	isolated atomic.Bool
	apart    atomic.Bool // from any reachable node
	watched  bool        // it is never isolated

	shares map[string]bool // the last result for each other node; only Checker.Run uses it
}

func (d *directory) refusal() error {
	return fmt.Errorf("%w: %s: %s", object.ErrUnavailable, d.flag, Cause)
}

// Put implements object.Store.
func (d *directory) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	if d.isolated.Load() {
		return object.Info{}, d.refusal()
	}
	return d.Store.Put(ctx, name, body, size, o)
}

// Delete implements object.Store.
func (d *directory) Delete(ctx context.Context, name string) error {
	if d.isolated.Load() {
		return d.refusal()
	}
	return d.Store.Delete(ctx, name)
}

// Get implements object.Store.
func (d *directory) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	r, err := d.Store.Get(ctx, name, offset, length)
	return r, d.explain(err)
}

// Stat implements object.Store.
func (d *directory) Stat(ctx context.Context, name string) (object.Info, error) {
	info, err := d.Store.Stat(ctx, name)
	return info, d.explain(err)
}

// explain keeps callers from taking an object for lost that the other nodes may have.
func (d *directory) explain(err error) error {
	if errors.Is(err, object.ErrNotFound) && d.isolated.Load() {
		return d.refusal()
	}
	return err
}
