package unattended

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

func TestRolledBackServerLeavesTheLocationAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data, old := object.NewMemory(time.Now), t.TempDir(), t.TempDir()
		_, err := backUp(t.Context(), s, data, ours, time.Now())
		must(t, err)
		must(t, os.CopyFS(old, os.DirFS(data)))
		after(time.Hour)
		from := backup.Source{FS: vfs.Default, Folder: t.TempDir(), Data: data, Snapshot: engine.Snapshot{Incarnation: ours, Record: 9}}
		_, err = backup.Create(t.Context(), s, from, backup.CreateOptions{})
		must(t, err)

		c := Config{Location: "s3://b", Every: time.Minute, Keep: backup.Keep{Last: 1}}
		n := startNode(t, s, c, old, true)
		after(10 * time.Minute)
		if stats, _ := n.stats(); !stats.Foreign || n.writable.Load() || n.attempts.Load() != 0 {
			t.Errorf("%+v after %d attempts", stats, n.attempts.Load())
		}
		wantBackups(t, s, "after a rollback", 2)
		n.stop()
		startNode(t, s, c, data, true)
		after(tick)
		wantBackups(t, s, "with the current directory", 1)
	})
}

func TestCorruptManifestIsFollowedByABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data, c := object.NewMemory(time.Now), t.TempDir(), Config{Location: "s3://b", Every: time.Hour}
		origin, err := backUp(t.Context(), s, t.TempDir(), ours+1, time.Now().Add(-time.Hour))
		must(t, err)
		must(t, backup.NoteRestored(vfs.Default, data, origin.Time))
		for made := 2; made <= 4; made++ {
			n := startNode(t, s, c, data, true)
			after(time.Minute)
			n.stop()
			wantBackups(t, s, "after a start", made)
			_, err = s.Put(t.Context(), manifests+n.latest.ID, strings.NewReader("x"), 1, object.PutOptions{})
			must(t, err)
		}
	})
}

func TestStopMakesTheFirstBackup(t *testing.T) {
	data, obstacle, logger := t.TempDir(), filepath.Join(t.TempDir(), "file"), slog.New(slog.DiscardHandler)
	e, err := engine.Open(vfs.Default, data, engine.Plain{}, engine.Options{Partitions: 2, HeadSize: 64 << 10, ScrubEvery: -1, Logger: logger})
	must(t, err)
	must(t, e.Close())
	must(t, os.WriteFile(obstacle, nil, 0o600))
	c := Config{Location: filepath.Join(obstacle, "backups"), Every: time.Hour}
	s, err := StartServer(c, data, nil, nil, 5*time.Minute, logger)
	must(t, err)
	s.StopBackups()
	must(t, os.Remove(obstacle))
	must(t, s.ShipEnd())
	if id, err := latestID(t.Context(), c.Location); id == "" {
		t.Errorf("no backup: %v", err)
	}
}

func TestGapAtAStopIsReportedAndRemembered(t *testing.T) {
	data, logger := t.TempDir(), slog.New(slog.DiscardHandler)
	e, err := engine.Open(vfs.Default, data, engine.Plain{}, engine.Options{Partitions: 2, HeadSize: 64 << 10, ScrubEvery: -1, Logger: logger})
	must(t, err)
	own, dir := e.Incarnation(), filepath.Join(data, "wal")
	must(t, errors.Join(e.Close(), os.RemoveAll(dir), wal.Begin(vfs.Default, dir, 10, nil)))
	log, err := wal.Open(vfs.Default, dir, wal.Options{From: 10, FileSize: 1 << 20, Logger: logger})
	must(t, err)
	_, err = log.AppendWait(t.Context(), wal.Record{Body: engine.AppendRecord(nil, &engine.Command{Kind: 1, Time: 1})})
	must(t, errors.Join(err, log.Close()))

	synctest.Test(t, func(t *testing.T) {
		c := Config{Location: t.TempDir()}
		store, err := Open(c.Location)
		must(t, err)
		defer func() { must(t, store.Close()) }()
		_, err = backUp(t.Context(), store, data, own, time.Now()) // without the records 1 to 9
		must(t, err)
		start := func() *Server {
			s, err := StartServer(c, data, nil, nil, time.Minute, logger)
			must(t, err)
			after(tick)
			s.StopBackups()
			return s
		}
		if err := start().ShipEnd(); !errors.Is(err, shardlog.ErrGap) {
			t.Errorf("a stop without a schedule: got %v, want %v", err, shardlog.ErrGap)
		}

		s := start()
		s.keeper.Every = time.Hour
		if !s.keeper.due() {
			t.Error("no backup is due after a restart")
		}
		s.keeper.create = func(ctx context.Context) (*backup.Backup, error) {
			from := backup.Source{FS: vfs.Default, Folder: t.TempDir(), Data: data, Snapshot: engine.Snapshot{Incarnation: own, Record: 9}}
			return backup.Create(ctx, store, from, backup.CreateOptions{})
		}
		must(t, s.ShipEnd())
		wantBackups(t, store, "after a stop with a schedule", 2)
		must(t, start().ShipEnd())
	})
}
