package kv

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
)

// markerFS syncs a directory before Pebble creates a marker in it. A marker names the current manifest, and Pebble
// syncs the directory only afterwards. On a file system that reorders directory changes, a power cut could keep the
// marker and lose the manifest.
type markerFS struct{ vfs.FS }

// Create implements vfs.FS.
func (fs markerFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasPrefix(fs.PathBase(name), "marker.") {
		if err := durable.SyncDir(fs.FS, fs.PathDir(name)); err != nil {
			return nil, err
		}
	}
	return fs.FS.Create(name, category)
}

// lazyDirFS saves the five descriptors that Pebble keeps of its directory, which it only syncs.
type lazyDirFS struct{ vfs.FS }

// OpenDir implements vfs.FS.
func (fs lazyDirFS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return lazyDir{f, fs.FS, name}, f.Close()
}

// lazyDir is a closed directory that is opened for each sync.
type lazyDir struct {
	vfs.File
	fs   vfs.FS
	name string
}

// Sync implements vfs.File.
func (d lazyDir) Sync() error { return durable.SyncDir(d.fs, d.name) }

// Close implements vfs.File.
func (lazyDir) Close() error { return nil }
