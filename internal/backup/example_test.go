package backup_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/tiering/object"
)

func Example() {
	ctx, disk, place := context.Background(), vfs.NewMem(), object.NewMemory(time.Now)
	e, err := engine.Open(disk, "data", engine.Plain{}, engine.Options{HeadSize: 1 << 20, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	taken, err := e.Snapshot(ctx, "data/snapshot")
	if err != nil {
		log.Fatal(err)
	}
	from := backup.Source{FS: disk, Folder: "data/snapshot", Snapshot: taken, Data: "data"}
	if _, err := backup.Create(ctx, place, from, backup.CreateOptions{}); err != nil {
		log.Fatal(err)
	}
	if err := e.Close(); err != nil {
		log.Fatal(err)
	}

	b, err := backup.Restore(ctx, place, "", disk, "restored", backup.RestoreOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(b.Files) > 0)
	// Output: true
}
