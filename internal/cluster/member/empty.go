package member

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/parleychat/parley/internal/shard"
)

// Empty reports whether the node has no store and has joined no cluster.
func (h *Host) Empty() bool { return h.empty.Load() }

// Disown makes the directory of a stopped, empty node one that no node has used, and calls then while it is still locked.
func Disown(data string, then func() error) error {
	d, err := lockData(data)
	if err != nil {
		return err
	}
	empty, err := d.forgetJoins()
	if err == nil && !empty {
		err = fmt.Errorf("%s is not empty", data)
	}
	if err == nil {
		err = d.delete()
	}
	if err == nil {
		err = os.Remove(d.join(shardsDir))
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		}
	}
	if err == nil {
		err = os.RemoveAll(d.join(markerFile))
	}
	if err == nil {
		err = then()
	}
	return errors.Join(err, d.close())
}

// forgetJoins reports whether the node has no store and has joined no cluster. It then deletes the directories of
// the shards other than 0, which have only what an attempt to join has left.
func (d *dataDirectory) forgetJoins() (empty bool, err error) {
	children, err := Children(d.path)
	hasData := func(id shard.ID) bool { return d.of(id).hasStore() || d.of(id).hasFiles(installingDir) }
	if err != nil || d.marked().Cluster != 0 || hasData(shard.Meta) || slices.ContainsFunc(children, hasData) {
		return false, err
	}
	for _, id := range children {
		if err := d.of(id).delete(); err != nil {
			return false, err
		}
	}
	return true, nil
}

func (h *Host) holds() bool { return h.opts.Hold != nil && h.Empty() && h.opts.Hold() }
