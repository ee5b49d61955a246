package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/shard"
)

// BackupSource is a snapshot of everything that a backup must have. It stays as it is until it is closed.
type BackupSource struct {
	backup.Source
	held    []io.Closer
	uploads bool // the local node passes on requests for uploads
}

// OpenBackupSource is TakeSnapshot that also handles a cluster with several shards. A running node
// reaches all of them. A stopped one must have a replica of each.
func OpenBackupSource(ctx context.Context, data string, logger *slog.Logger) (*BackupSource, error) {
	s := &BackupSource{Source: backup.Source{FS: vfs.Default, Data: data, Folder: filepath.Join(data, snapshotDir)}}
	if hasRestoredShards(data) {
		return nil, errRestoredShards(data)
	}
	ships, uploads := askShipping(ctx, data)
	if s.uploads = uploads; !hasShards(data) && !ships {
		taken, err := TakeSnapshot(ctx, data, logger)
		if err == nil {
			s.Snapshot, s.Member, s.held = taken.Snapshot, taken.Member, []io.Closer{taken}
			return s, nil
		}
		if !member.IsNode(data) {
			return nil, err
		}
		if m, _ := askForShards(ctx, data); len(m) <= 1 && !errors.Is(err, errSeveralShards) {
			return nil, err
		}
	}
	lock, err := lockSnapshot(ctx, data)
	if err != nil {
		return nil, fmt.Errorf("node: another backup of %s is in progress: %w", data, err)
	}
	if _, err = askForShards(ctx, data); isAway(err) {
		err = s.takeStopped(ctx, logger)
	} else if err == nil {
		err = s.takeFromLeaders(ctx)
	}
	if s.held = append(s.held, &Snapshot{Folder: s.Folder, lock: lock}); err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), s.Close())
	}
	return s, nil
}

// hasShards reports whether a data directory has a replica of a shard other than 0.
func hasShards(data string) bool {
	ids, _ := member.Children(data) // whoever goes on to read the directory reports an error
	return len(ids) > 0
}

// Close removes the snapshot.
func (s *BackupSource) Close() (err error) {
	for _, c := range s.held {
		err = errors.Join(err, c.Close())
	}
	s.held = nil
	return err
}

func askForShards(ctx context.Context, data string) (m shard.Map, err error) {
	r, err := askServer(ctx, data, http.MethodGet, shardsPath)
	if err != nil {
		return nil, err
	}
	return m, errors.Join(json.NewDecoder(io.LimitReader(r.Body, 4<<20)).Decode(&m), r.Body.Close())
}

// takeFromLeaders starts again with all shards after a split or an election, so that the snapshots
// fit together and are close in time.
func (s *BackupSource) takeFromLeaders(ctx context.Context) error {
	for deadline := time.Now().Add(2 * backupLeaderWait); ; {
		err := s.askLeaders(ctx)
		if err == nil {
			return nil
		}
		_ = s.Close() // only connections, which may have ended
		if time.Now().After(deadline) || !peer.Sleep(ctx, 500*time.Millisecond) {
			return fmt.Errorf(`a backup needs the leader of every shard; check "parley cluster status": %w`, err)
		}
	}
}

func (s *BackupSource) askLeaders(ctx context.Context) error {
	m, err := askForShards(ctx, s.Data)
	if err != nil {
		return err
	}
	made, held, failures := make([]shardSnapshot, len(m)), make([]io.Closer, len(m)), make([]error, len(m))
	var asking sync.WaitGroup
	for i, r := range m {
		asking.Go(func() {
			if made[i], held[i], failures[i] = askLeaderForSnapshot(ctx, s.Data, r.From); failures[i] != nil {
				failures[i] = fmt.Errorf("shard %d: %w", r.From, failures[i])
			}
		})
	}
	asking.Wait()
	s.held = slices.DeleteFunc(held, func(c io.Closer) bool { return c == nil })
	if err := errors.Join(failures...); err != nil {
		return err
	}
	return s.assemble(made, func(x *shardSnapshot) fileOpener { return openOnLeader(s.Data, x.Range.From, x.Name) })
}

// takeStopped makes a snapshot of each replica of a stopped node, with its raft log.
func (s *BackupSource) takeStopped(ctx context.Context, logger *slog.Logger) error {
	ids, err := member.Stores(s.Data)
	if err := errors.Join(err, os.RemoveAll(s.Folder)); err != nil {
		return err
	}
	made := make([]shardSnapshot, len(ids))
	for i, id := range ids {
		dir, to := member.Dir(s.Data, id), filepath.Join(s.Folder, fmt.Sprint(id))
		if replica.Installing(vfs.Default, dir) {
			return fmt.Errorf("%s: %w", dir, errInstalling)
		}
		info, err := snapshotStoppedReplica(ctx, dir, to, engine.Options{WithoutArchive: true, ScrubEvery: -1, Logger: logger})
		if err == nil {
			made[i], err = info.listed(to)
		}
		if made[i].Name = to; err != nil {
			return fmt.Errorf("shard %d: %w", id, err)
		}
	}
	err = s.assemble(made, func(x *shardSnapshot) fileOpener {
		return func(_ context.Context, path string) (io.ReadCloser, error) { return os.OpenInRoot(x.Name, path) }
	})
	if err != nil {
		return fmt.Errorf("this node is stopped, and does not have all shards of its cluster; back up through a running node, or see docs/operate/cluster-backup.md: %w", err)
	}
	return nil
}

// fileOpener is backup.ShardSource.Open.
type fileOpener = func(ctx context.Context, path string) (io.ReadCloser, error)

// assemble fails unless the snapshots are of one cluster, and have each of its partitions once.
func (s *BackupSource) assemble(made []shardSnapshot, opener func(*shardSnapshot) fileOpener) error {
	if len(made) == 0 {
		return errors.New("no store found")
	}
	s.Cluster, s.Member = &backup.Cluster{Partitions: made[0].Partitions}, made[0].Member
	s.Snapshot = engine.Snapshot{Incarnation: made[0].Incarnation}
	for i := range made {
		x := &made[i]
		if x.Incarnation != s.Snapshot.Incarnation {
			return fmt.Errorf("the shards %d and %d belong to different clusters", made[0].Range.From, x.Range.From)
		}
		if x.Newest.After(s.Snapshot.Newest) {
			s.Snapshot.Newest = x.Newest
		}
		s.Cluster.Shards = append(s.Cluster.Shards, backup.ShardSource{
			Shard: backup.Shard{From: x.Range.From, To: x.Range.To, Member: x.Member, Newest: x.Newest}, Files: x.Files, Open: opener(x),
		})
		if last := &s.Cluster.Shards[i]; x.Index != 0 && s.uploads {
			last.Index, last.Term, last.Upload = x.Index, x.Term, uploadOnLeader(s.Data, x.Range.From, x.Name)
		}
	}
	return s.Cluster.Check()
}
