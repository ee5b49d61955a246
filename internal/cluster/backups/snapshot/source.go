package snapshot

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

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/shard"
)

// Source is a snapshot of everything that a backup must have. It stays as it is until it is closed.
type Source struct {
	backup.Source
	held    []io.Closer
	uploads bool // the local node passes on requests for uploads
}

// OpenSource is Take that also handles a cluster with several shards. A running node
// reaches all of them. A stopped one must have a replica of each.
func OpenSource(ctx context.Context, data string, logger *slog.Logger) (*Source, error) {
	s := &Source{Source: backup.Source{FS: vfs.Default, Data: data, Folder: filepath.Join(data, Dir)}}
	if datadir.HasRestoredShards(data) {
		return nil, datadir.RestoredShardsError(data)
	}
	ships, uploads := askShipping(ctx, data)
	s.uploads = uploads
	if !datadir.HasShards(data) && !ships {
		taken, err := Take(ctx, data, logger)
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
	scratch, err := Reserve(ctx, data)
	if err != nil {
		return nil, fmt.Errorf("node: another backup of %s is in progress: %w", data, err)
	}
	_, err = askForShards(ctx, data)
	if controlapi.IsAway(err) {
		err = s.takeStopped(ctx, logger)
	} else if err == nil {
		err = s.takeFromLeaders(ctx)
	}
	s.held = append(s.held, scratch)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), s.Close())
	}
	return s, nil
}

// Close removes the snapshot.
func (s *Source) Close() (err error) {
	for _, c := range s.held {
		err = errors.Join(err, c.Close())
	}
	s.held = nil
	return err
}

func askForShards(ctx context.Context, data string) (m shard.Map, err error) {
	r, err := controlapi.AskServer(ctx, data, http.MethodGet, shardsPath)
	if err != nil {
		return nil, err
	}
	return m, errors.Join(json.NewDecoder(io.LimitReader(r.Body, 4<<20)).Decode(&m), r.Body.Close())
}

// takeFromLeaders starts again with all shards after a split or an election, so that the snapshots
// fit together and are close in time.
func (s *Source) takeFromLeaders(ctx context.Context) error {
	for deadline := time.Now().Add(2 * controlapi.LeaderWait); ; {
		err := s.askLeaders(ctx)
		if err == nil {
			return nil
		}
		_ = s.Close() // only connections, which may have ended
		if time.Now().After(deadline) || !timing.Sleep(ctx, 500*time.Millisecond) {
			return fmt.Errorf(`a backup needs the leader of every shard; check "parley cluster status": %w`, err)
		}
	}
}

func (s *Source) askLeaders(ctx context.Context) error {
	m, err := askForShards(ctx, s.Data)
	if err != nil {
		return err
	}
	made, held, failures := make([]shardSnapshot, len(m)), make([]io.Closer, len(m)), make([]error, len(m))
	var asking sync.WaitGroup
	for i, r := range m {
		asking.Go(func() {
			made[i], held[i], failures[i] = askLeaderForSnapshot(ctx, s.Data, r.From)
			if failures[i] != nil {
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
func (s *Source) takeStopped(ctx context.Context, logger *slog.Logger) error {
	var made []shardSnapshot
	err := EachStopped(ctx, s.Data, logger, func(info Info, dir string) error {
		x, err := info.listed(dir)
		if err != nil {
			return fmt.Errorf("shard %d: %w", info.Range.From, err)
		}
		x.Name = dir
		made = append(made, x)
		return nil
	})
	if err != nil {
		return err
	}
	err = s.assemble(made, func(x *shardSnapshot) fileOpener {
		return func(_ context.Context, path string) (io.ReadCloser, error) { return os.OpenInRoot(x.Name, path) }
	})
	if err != nil {
		return fmt.Errorf("this node is stopped, and does not have all shards of its cluster; "+
			"back up through a running node, or see docs/reference/backups.md: %w", err)
	}
	return nil
}

// fileOpener is backup.ShardSource.Open.
type fileOpener = func(ctx context.Context, path string) (io.ReadCloser, error)

// assemble fails unless the snapshots are of one cluster, and have each of its partitions once.
func (s *Source) assemble(made []shardSnapshot, opener func(*shardSnapshot) fileOpener) error {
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
