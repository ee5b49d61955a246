package media

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/shard/values"
)

// Export writes the attachment records of a cluster's table to a directory, as a standalone
// server keeps them. The files stay in the object store. After a crash, start again with an empty directory.
func Export(table values.Reader, disk vfs.FS, dir string) error {
	err := eachDay(table, func(d uint32, _ day) error {
		return exportValues(table, sharedRecordPrefix+dayName(d)+"/", disk, disk.PathJoin(dir, dayName(d)))
	})
	if err == nil {
		err = exportValues(table, sharedPrefix+indexDir+"/", disk, disk.PathJoin(dir, indexDir))
	}
	if err != nil {
		return fmt.Errorf("media: export the attachment records: %w", err)
	}
	return nil
}

// exportValues writes each value whose key has a prefix to the file below dir that the rest of the key names.
func exportValues(table values.Reader, prefix string, disk vfs.FS, dir string) error {
	current := dir
	if err := durable.MakeDir(disk, dir); err != nil {
		return err
	}
	err := values.Each(table, prefix, func(v values.Value) error {
		to := disk.PathJoin(dir, strings.TrimPrefix(v.Key, prefix))
		if parent := disk.PathDir(to); parent != current {
			if err := errors.Join(durable.SyncDir(disk, current), durable.MakeDir(disk, parent)); err != nil {
				return err
			}
			current = parent
		}
		f, err := disk.Create(to, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		_, err = f.Write(v.Value)
		return errors.Join(err, f.Sync(), f.Close())
	})
	return errors.Join(err, durable.SyncDir(disk, current))
}
