package unattended

import (
	"context"
	"io"

	"github.com/parleychat/parley/tiering/object"
)

// ForProbes returns the store of a location for package configcheck. It never creates a missing directory: an empty cluster
// would take that for its first start, although the disk with its backups is only not mounted.
func ForProbes(s object.Store, location string) object.Store { return probed{s, location} }

type probed struct {
	object.Store
	location string
}

// Put implements object.Store.
func (p probed) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	if isMissing(p.location) {
		return object.Info{}, errUnmounted
	}
	return p.Store.Put(ctx, name, body, size, o)
}

// Stat implements object.Store.
func (p probed) Stat(ctx context.Context, name string) (object.Info, error) {
	if isMissing(p.location) {
		return object.Info{}, object.ErrNotFound
	}
	return p.Store.Stat(ctx, name)
}
