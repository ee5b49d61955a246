package datadir

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/member"
)

// Names in a data directory.
const (
	// Media is the directory of the attachments.
	Media = "media"

	// ProductionFile marks a directory that was served without --dev. Backups include it.
	ProductionFile = "PRODUCTION"

	// RestoredShardsFile marks the restored shards of a cluster, until they have been made a new one.
	RestoredShardsFile = "RESTORED-SHARDS"
)

// IsProduction reports whether a directory has ProductionFile.
func IsProduction(data string) bool {
	_, err := os.Stat(filepath.Join(data, ProductionFile))
	return err == nil
}

// MarkProduction must be called while the directory is locked. It only logs a failure, so that a
// full disk does not stop the server.
func MarkProduction(data string, logger *slog.Logger) {
	if IsProduction(data) {
		return
	}
	if err := WritePrivate(data, ProductionFile, []byte("Parley refuses --dev on this data directory.\n")); err != nil {
		logger.Warn("cannot mark the data directory as production data; --dev is not refused on it until the next start", "err", err)
	}
}

// HasRestoredShards reports whether a directory has RestoredShardsFile.
func HasRestoredShards(data string) bool {
	_, err := os.Stat(filepath.Join(data, RestoredShardsFile))
	return err == nil
}

// RestoredShardsError tells the operator what to do with a directory that has RestoredShardsFile.
func RestoredShardsError(data string) error {
	return fmt.Errorf("%s is the restored backup of a cluster with several shards; "+
		`run "parley cluster init" on it, and then "parley serve --peers"`, data)
}

// HasShards reports whether a data directory has a replica of a shard other than 0.
func HasShards(data string) bool {
	ids, _ := member.Children(data) // whoever goes on to read the directory reports an error
	return len(ids) > 0
}

// WritePrivate replaces a file atomically and durably, with mode 0600.
func WritePrivate(dir, name string, content []byte) error {
	return durable.ReplacePrivate(filepath.Join(dir, name), ".tmp", durable.Bytes(content))
}
