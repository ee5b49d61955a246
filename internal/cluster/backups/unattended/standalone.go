package unattended

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/tiering/object"
)

// restoreLock is held by backup.Restore.
const restoreLock = "RESTORING.lock"

func (s *Start) has(name string) bool {
	_, err := os.Stat(filepath.Join(s.Data, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// StandaloneDue reports whether Standalone has anything to do.
func (s *Start) StandaloneDue() bool {
	switch {
	case member.IsNode(s.Data), datadir.HasShards(s.Data) && !s.has(engine.RestoringFile), s.has(restore.StateFile):
		return false
	case s.has(engine.RestoringFile):
		return s.RestoreFrom != ""
	}
	return s.Decides() && !s.has("wal") && !slices.ContainsFunc(replica.StoreDirs, s.has)
}

// Standalone restores the directory of a standalone server if it is to be, and otherwise returns nil if a new
// store may be made there.
func (s *Start) Standalone(ctx context.Context, rules backup.Rules) error {
	var chosen *backup.Backup
	restores, err := s.decide(ctx, func(ctx context.Context, from object.Store) (err error) {
		chosen, err = backup.Choose(ctx, from, "", s.RestoreTo)
		if err == nil && len(chosen.Shards) > 0 {
			err = fmt.Errorf("backup %s is of a cluster; start the nodes of a cluster with --peers and this setting", chosen.ID)
		}
		return err
	})
	if err != nil {
		return err
	}
	if !restores {
		s.logNew()
		return nil
	}
	if err := s.dropOtherThan(chosen.ID); err != nil {
		return err
	}
	return s.withSource(func(from object.Store) error { return s.restoreStore(ctx, from, rules) })
}

func (s *Start) restoreStore(ctx context.Context, from object.Store, rules backup.Rules) error {
	const restoring = "restoring from the backup location"
	o := backup.RestoreOptions{
		Rules: rules, To: s.RestoreTo, Progress: func(done, total int64) { s.report(restoring, "bytes", done, "of", total) },
	}
	for pause := time.Duration(0); ; {
		s.report(restoring)
		b, err := backup.Restore(ctx, from, "", vfs.Default, s.Data, o)
		gap, isGap := errors.AsType[*backup.GapError](err)
		switch {
		case err == nil:
			for _, name := range b.Lost {
				s.Logger.Warn("missing or corrupt in the backup location: " + name)
			}
			for _, name := range b.Corrupt {
				s.Logger.Warn("restored a file that was corrupt when it was backed up; an earlier backup may have it intact: " + name)
			}
			s.logRestored(b.ID, b.Until, b.Revocations, b.NotKept)
			return nil
		case isGap && s.RestoreAllowIncomplete && !o.To.Equal(gap.Until):
			s.Logger.Warn("restoring up to a gap in the shipped log; later data is lost", "until", gap.Until)
			o.To = gap.Until
		case isGap:
			return fmt.Errorf("--restore-from: %w; set --restore-to to that, or set --restore-allow-incomplete", err)
		case !errors.Is(err, object.ErrUnavailable) || !s.retryAfter(ctx, &pause, err):
			return cmp.Or(ctx.Err(), fmt.Errorf("--restore-from: %w", err))
		}
	}
}

// dropOtherThan deletes what an interrupted restore of another backup has left. No server has ever opened that.
func (s *Start) dropOtherThan(id string) (err error) {
	marker := filepath.Join(s.Data, engine.RestoringFile)
	if !s.has(engine.RestoringFile) {
		return nil
	}
	lock, err := vfs.Default.Lock(filepath.Join(s.Data, restoreLock))
	if err != nil {
		return fmt.Errorf("another restore into %s is in progress: %w", s.Data, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	begun, err := os.ReadFile(marker)
	if err != nil || strings.TrimSpace(string(begun)) == id {
		return err
	}
	entries, err := os.ReadDir(s.Data)
	for _, e := range entries {
		if name := e.Name(); name != engine.RestoringFile && name != restoreLock && name != "lost+found" && !strings.HasPrefix(name, ".") {
			err = errors.Join(err, os.RemoveAll(filepath.Join(s.Data, name)))
		}
	}
	if err := errors.Join(err, durable.SyncDir(vfs.Default, s.Data)); err != nil {
		return err
	}
	return os.Remove(marker)
}
