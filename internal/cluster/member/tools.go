package member

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/parleychat/parley/internal/shard"
)

// Stores returns the shards of which a node's data directory has a store, in order.
func Stores(data string) ([]shard.ID, error) {
	ids, err := Children(data)
	slices.Sort(ids)
	return slices.DeleteFunc(append([]shard.ID{shard.Meta}, ids...), func(id shard.ID) bool {
		_, err := os.Stat(filepath.Join(Dir(data, id), catalogueDir))
		return os.IsNotExist(err)
	}), err
}

// Outgoing returns the directory for a replica's temporary snapshots. It is emptied whenever the
// replica is opened.
func Outgoing(data string, id shard.ID) string { return filepath.Join(Dir(data, id), outgoingDir) }

// IsNode reports whether a cluster node has used a data directory. It need not have a replica.
func IsNode(data string) bool {
	_, err := os.Stat(filepath.Join(data, markerFile))
	return err == nil
}
