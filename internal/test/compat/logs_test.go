package compat

import (
	"bytes"
	"encoding/binary"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/age"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

// standaloneLog returns the commands that a release wrote to its standalone fixture, in order. The
// fixture has a copy of the write-ahead log from each run of the server.
func standaloneLog(t *testing.T, release string) (log []engine.Command) {
	dir, _ := unpack(t, release, "data")
	copies, err := filepath.Glob(filepath.Join(dir, "logs", "*"))
	must(t, err)
	commands := make(map[wal.LSN]engine.Command)
	for _, one := range copies {
		_, err := wal.Inspect(vfs.Default, one, func(g wal.Group) error {
			for lsn, record := range g.Records() {
				commands[lsn] = commandOf(t, record)
			}
			return nil
		}, nil)
		must(t, err)
	}
	for _, lsn := range slices.Sorted(maps.Keys(commands)) {
		log = append(log, commands[lsn])
	}
	return log
}

// shippedLog returns the commands that the cluster of a release's fixture shipped to its backup, in no order.
func shippedLog(t *testing.T, release string) (log []engine.Command) {
	dir, _ := unpack(t, release, "cluster")
	backup, err := object.OpenDirectory(filepath.Join(dir, "backup"))
	must(t, err)
	defer func() { must(t, backup.Close()) }()
	cut := func(b []byte) (field, rest []byte) {
		end := 4 + binary.LittleEndian.Uint32(b)
		return b[4:end], b[end:]
	}
	const termSize, entryHeaderSize = 8, 5
	for stored, err := range backup.List(t.Context(), "shard-log/") {
		must(t, err)
		if isPiece, _ := path.Match("shard-log/*/[0-9]*/*", stored.Name); !isPiece {
			continue
		}
		piece := make([]byte, stored.Size)
		must(t, object.ReadAt(t.Context(), backup, stored.Name, piece, 0))
		for entries := decrypted(t, dir, piece)[termSize:]; len(entries) > 0; {
			var entry, record []byte
			entry, entries = cut(entries[termSize:])
			for records := entry[min(entryHeaderSize, len(entry)):]; len(records) > 0; {
				record, records = cut(records)
				log = append(log, commandOf(t, record))
			}
		}
	}
	return log
}

// decrypted returns the plaintext of an object in a fixture's backup location, which has a key since 0.5.0.
func decrypted(t *testing.T, dir string, stored []byte) []byte {
	keys, err := os.ReadFile(filepath.Join(dir, "backup.key"))
	if os.IsNotExist(err) {
		return stored
	}
	must(t, err)
	identities, err := age.ParseIdentities(bytes.NewReader(keys))
	must(t, err)
	r, err := age.Decrypt(bytes.NewReader(stored), identities...)
	must(t, err)
	plain, err := io.ReadAll(r)
	must(t, err)
	return plain
}

func commandOf(t *testing.T, record []byte) engine.Command {
	c, err := engine.ParseRecord(record)
	must(t, err)
	return engine.Command{Partition: c.Partition, Kind: c.Kind, Version: c.Version, Tenant: c.Tenant, Time: c.Time, Body: bytes.Clone(c.Body)}
}
