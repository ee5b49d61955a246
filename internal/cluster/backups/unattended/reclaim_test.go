package unattended

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
)

// smallDisk refuses what would exceed its capacity.
type smallDisk struct {
	object.Store
	capacity int64
}

func (d *smallDisk) used(ctx context.Context) (size int64) {
	for info, err := range d.List(ctx, "") {
		if err == nil {
			size += info.Size
		}
	}
	return size
}

func (d *smallDisk) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	if d.used(ctx)+size > d.capacity {
		return object.Info{}, syscall.ENOSPC
	}
	return d.Store.Put(ctx, name, body, size, o)
}

func TestFullLocationIsPruned(t *testing.T) {
	const size = 10_000
	for _, first := range []string{"backup", "gap", "key", "log"} { // what the server writes first
		t.Run(first, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk, data, ctx := &smallDisk{Store: object.NewMemory(time.Now)}, t.TempDir(), t.Context()
				for i := range 4 {
					_, err := backUp(ctx, disk.Store, data, ours, time.Now())
					must(t, err)
					must(t, os.WriteFile(filepath.Join(data, "snapshot", "segment"), make([]byte, size+i), 0o600))
					after(time.Minute)
				}
				disk.capacity = disk.used(ctx) - 1
				c, s := Config{Location: "s3://b", Every: time.Hour, Keep: backup.Keep{Last: 1}}, encrypted.Of(disk)
				switch first {
				case "backup":
					after(c.Every)
				case "key":
					keys, err := encrypted.Generate(filepath.Join(t.TempDir(), "key"))
					must(t, err)
					s = keys.Wrap(disk, "")
				}
				began, n := time.Now(), startNode(t, s, c, data, true)
				ship := func() error {
					name := fmt.Sprintf(walPieces+"1-1-1-1-1-1", ours)
					_, err := s.Put(ctx, name, bytes.NewReader(make([]byte, size)), size, object.PutOptions{})
					return err
				}
				if first == "gap" {
					n.gaps.Add(1)
				} else if first == "log" && ship() == nil {
					t.Fatal("the disk is not full")
				}
				after(time.Minute)
				wantBackups(t, s, "after a minute", 1)
				if r, err := backup.Verify(ctx, s, backup.VerifyOptions{Sample: 1}); err != nil || len(r.Flaws) > 0 {
					t.Errorf(strict.Marker+"verify: %+v, %v", r, err)
				}
				if _, newest := n.stats(); first == "log" {
					must(t, ship())
				} else if newest.Before(began) {
					t.Error("there is no new backup")
				}
			})
		})
	}
}

func TestFailedBackupKeepsTheSeriesBeforeARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data, ctx := object.NewMemory(time.Now), t.TempDir(), t.Context()
		former, err := backUp(ctx, s, t.TempDir(), ours+1, time.Now())
		must(t, err)
		piece := fmt.Sprintf(walPieces+"1-1-1-1-1-1", ours+1)
		must(t, putJSON(ctx, s, piece, "lost messages"))
		for range 2 {
			after(time.Minute)
			_, err = backUp(ctx, s, data, ours, time.Now())
			must(t, err)
		}
		c := Config{Location: "s3://b", Every: time.Minute, Keep: backup.Keep{Last: 1}, KeepLog: 5 * time.Minute}
		n := startNode(t, s, c, data, true)
		n.before.Store(new(func(context.Context) error { return syscall.EACCES }))
		after(2 * time.Minute)
		for _, name := range []string{manifests + former.ID, piece} {
			if _, err := s.Stat(ctx, name); err != nil {
				t.Errorf("within --backup-keep-log: %v", err)
			}
		}
		wantBackups(t, s, "within --backup-keep-log", 2)
		after(c.KeepLog)
		wantBackups(t, s, "after --backup-keep-log", 1)
	})
}
