package member

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// marker says what a data directory is for, even if its store is missing or unreadable.
type marker struct {
	Founding bool       `json:"founding,omitempty"` // it was empty when this node began to found a cluster
	Cluster  replica.ID `json:"cluster,omitempty"`
}

// storedMarker is the content of markerFile.
type storedMarker struct {
	marker
	origin
}

// dataDirectory is a node's locked data directory. It is also the directory of shard 0.
type dataDirectory struct {
	directory
	lock io.Closer

	mu     sync.Mutex // guards below
	marker marker
	origin origin
}

// Dir returns the directory of a shard's replica in a node's data directory.
func Dir(data string, id shard.ID) string {
	if id == shard.Meta {
		return data
	}
	return filepath.Join(data, shardsDir, strconv.Itoa(int(id)))
}

// Children returns the shards other than 0 that have a directory in a node's data directory.
func Children(data string) (ids []shard.ID, err error) {
	entries, err := os.ReadDir(filepath.Join(data, shardsDir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, entry := range entries {
		if n, err := strconv.ParseUint(entry.Name(), 10, 16); err == nil && n != 0 && entry.Name() == strconv.Itoa(int(n)) {
			ids = append(ids, shard.ID(n))
		}
	}
	return ids, nil
}

// CheckMeta returns an error for the data directory of a node that has joined a cluster, but has
// no store at its top. Opening it as a standalone store would create one there.
func CheckMeta(data string) error {
	var m marker
	b, _ := os.ReadFile(filepath.Join(data, markerFile)) // a standalone server has none
	if d := (directory{path: data}); json.Unmarshal(b, &m) == nil && m.Cluster != 0 && !d.hasStore() {
		return fmt.Errorf("%s belongs to a cluster node that has no replica of shard 0", data)
	}
	return nil
}

// ForgetCluster makes a data directory without replicas count as empty. It may be that of a retired
// node, whose cluster has since been replaced by a restored one.
func ForgetCluster(data string) error {
	if !IsNode(data) {
		return nil
	}
	d, err := lockData(data)
	if err != nil {
		return err
	}
	ids, err := d.stored()
	if err == nil && len(ids) == 0 && d.marked().Cluster != 0 {
		err = d.mark(marker{})
	}
	return errors.Join(err, d.close())
}

func lockData(path string) (*dataDirectory, error) {
	d := &dataDirectory{directory: directory{path: path, root: true}}
	err := durable.MakeDir(vfs.Default, path)
	if err == nil {
		d.lock, err = d.lockFile(lockFile)
	}
	if err != nil {
		return nil, err
	}
	if err := d.recover(); err != nil {
		return nil, errors.Join(err, d.close())
	}
	return d, nil
}

// recover reads the marker, and finishes the deletions that a crash has interrupted.
func (d *dataDirectory) recover() error {
	if err := d.holdStore(); err != nil {
		return err
	}
	b, err := os.ReadFile(d.join(markerFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	var stored storedMarker
	if json.Unmarshal(b, &stored) == nil { // otherwise it is missing or damaged, and the store says what it is
		d.marker, d.origin = stored.marker, stored.origin
	}
	if err := d.forgetBackupsOfOriginal(); err != nil {
		return err
	}
	if _, err := os.Stat(d.join(deletingFile)); err == nil {
		if err := d.delete(); err != nil {
			return err
		}
	}
	entries, _ := os.ReadDir(d.join(shardsDir)) // stored reports an error
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), deletedSuffix) {
			if err := removeDurably(d.join(shardsDir), entry.Name()); err != nil {
				return err
			}
		}
	}
	return d.prepare()
}

// stored returns the shards of which the node has all or part of a replica.
func (d *dataDirectory) stored() ([]shard.ID, error) {
	ids, err := Children(d.path)
	if d.hasStore() || d.hasFiles(replica.Dir) {
		ids = append(ids, shard.Meta)
	}
	return ids, err
}

func (d *dataDirectory) of(id shard.ID) *directory {
	if id == shard.Meta {
		return &d.directory
	}
	return &directory{path: Dir(d.path, id)}
}

func (d *dataDirectory) close() error { return errors.Join(d.releaseStore(), d.lock.Close()) }

func (d *dataDirectory) marked() marker {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.marker
}

func (d *dataDirectory) mark(m marker) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m == d.marker && d.origin == originOf(d.path, markerFile) {
		return nil
	}
	f, err := os.OpenFile(d.join(markerFile+".new"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	stored := storedMarker{m, originOf(d.path, markerFile+".new")}
	if err := errors.Join(json.NewEncoder(f).Encode(stored), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), d.join(markerFile)); err != nil {
		return err
	}
	d.marker, d.origin = m, stored.origin
	return durable.SyncDir(vfs.Default, d.path)
}
