package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
)

// shardsFormat is the format of a backup with Shards. Builds that know only one store refuse it.
const shardsFormat = 2

// Shard describes the part of a backup that holds one shard of a cluster.
type Shard struct {
	From   parley.PartitionID `json:"from"`
	To     parley.PartitionID `json:"to"`     // the first partition after it
	Member string             `json:"member"` // the ID of the replica that was copied
	Newest time.Time          `json:"newest"` // the timestamp of its newest command

	// Index is a raft entry that the copy includes, from which the shipped log continues it. It is 0
	// if the shard's leader does not ship its log to this location.
	Index uint64 `json:"index,omitempty"`
	Term  uint64 `json:"term,omitempty"` // of that entry
}

// prefix returns the start of the paths of the shard's files, as in a node's data directory.
func (s *Shard) prefix() string {
	if s.From == 0 {
		return ""
	}
	return fmt.Sprintf("shards/%d/", s.From)
}

// Cluster is a snapshot of every shard of a cluster.
type Cluster struct {
	Partitions int
	Shards     []ShardSource // in the order of their partitions
}

// ShardSource is the snapshot of one shard, which may be on another machine.
type ShardSource struct {
	Shard

	// Files are the result of ListFiles for the snapshot, and Open reads one of them.
	Files []File
	Open  func(ctx context.Context, path string) (io.ReadCloser, error)

	// Upload, if not nil, has an Uploader on the machine with the snapshot do its work, so that no
	// file passes through this one. Open is used instead if it returns errors.ErrUnsupported.
	Upload func(ctx context.Context, path string, u Upload) (sha256 string, err error)
}

// ListFiles returns the path, size and modification time of the files of a snapshot.
func ListFiles(disk vfs.FS, dir string) ([]File, error) {
	items, err := walk(disk, nil, dir, "", false)
	list := make([]File, len(items))
	for i := range items {
		list[i] = items[i].File
	}
	return list, err
}

// Check returns an error unless the shards have each partition exactly once.
func (c *Cluster) Check() error { return checkShards(c.describe(), c.Partitions) }

func (c *Cluster) describe() (all []Shard) {
	for i := range c.Shards {
		all = append(all, c.Shards[i].Shard)
	}
	return all
}

func checkShards(all []Shard, partitions int) error {
	next := 0
	for _, s := range all {
		switch {
		case int(s.From) > next:
			return fmt.Errorf("the partitions %d-%d are missing", next, s.From-1)
		case int(s.From) < next || s.To <= s.From || int(s.To) > partitions:
			return fmt.Errorf("shard %d overlaps another, or has an invalid range", s.From)
		}
		next = int(s.To)
	}
	if next == 0 || next < partitions {
		return fmt.Errorf("the partitions %d-%d are missing", next, partitions-1)
	}
	return nil
}

// items returns the files of the stores. API keys and erasures are in those too.
func (c *Cluster) items() (all []item) {
	for i := range c.Shards {
		s := &c.Shards[i]
		for _, f := range s.Files {
			if dir, _, ok := strings.Cut(f.Path, "/"); ok && dir != parley.ErasuresFolder && dir != "wal" {
				at := f.Path
				f.Path = s.prefix() + at
				all = append(all, item{File: f, at: at, shard: s})
			}
		}
	}
	return all
}

// notices returns the objects for the erasures and revocations that any shard knows of.
func (c *Cluster) notices(ctx context.Context) (all []string, err error) {
	for i := range c.Shards {
		var erased []string
		lists := make(map[string][]byte)
		for _, f := range c.Shards[i].Files {
			if name, ok := strings.CutPrefix(f.Path, parley.ErasuresFolder+"/"); ok {
				erased = append(erased, name)
			} else if f.Path == revokedFile || f.Path == revocation.File {
				body, err := c.Shards[i].Open(ctx, f.Path)
				if err != nil {
					return nil, err
				}
				lists[f.Path], err = io.ReadAll(io.LimitReader(body, f.Size))
				if err := errors.Join(err, body.Close()); err != nil {
					return nil, err
				}
			}
		}
		all = append(all, noticeNames(erased, lists[revokedFile], lists[revocation.File])...)
	}
	return all, nil
}

// memberOf returns the member from which a file of the backup was copied.
func (b *Backup) memberOf(path string) string {
	for i := 1; i < len(b.Shards) && strings.HasPrefix(path, "shards/"); i++ {
		if strings.HasPrefix(path, b.Shards[i].prefix()) {
			return b.Shards[i].Member
		}
	}
	return b.Member
}

// takeOfShard is take for a file of a shard. That is read several times, so it is fetched into a
// temporary file first.
func (r *run) takeOfShard(ctx context.Context, i *item) error {
	f := i.File
	err := r.withScratchFile(func(h vfs.File) error {
		if err := r.fetch(ctx, h, i); err != nil {
			return err
		}
		return r.send(ctx, h, &f)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	r.progress.add(f.Size)
	return r.took(ctx, f)
}

func (r *run) fetch(ctx context.Context, to io.Writer, i *item) error {
	body, err := i.shard.Open(ctx, i.at)
	if err != nil {
		return err
	}
	for left := i.Size; left > 0 && err == nil; {
		n := min(left, 256<<10)
		err = r.pace.wait(ctx, int(n))
		if err == nil {
			_, err = io.CopyN(to, body, n)
		}
		left -= n
	}
	return errors.Join(err, body.Close())
}

// ShardRules are Rules that can also restore a backup with Shards.
type ShardRules interface {
	// RestoreShards is called when the files of all shards are in dir. It gives the shards one new
	// incarnation, repeats the holds, erases users again and revokes API keys again.
	RestoreShards(ctx context.Context, dir string, b *Backup, erased []parley.Erasure, revokedKeys, holds []string) error
}

func (r *restore) restoreShards(ctx context.Context, b *Backup, rules ShardRules, o RestoreOptions) error {
	users, err := erasuresOf(ctx, r.store)
	if err != nil {
		return err
	}
	keys, err := noticesOf(ctx, r.store, revoked)
	if err != nil {
		return err
	}
	holds, err := r.holds(ctx, oldestShard(b, b.Newest), o)
	if err != nil {
		return err
	}
	return rules.RestoreShards(ctx, r.dir, b, users, keys, holds)
}
