package backup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/tiering/object"
)

// twoShards is a cluster whose shards have one file each, and logs of empty entries.
type twoShards struct {
	*testing.T
	place        object.Store
	now          time.Time
	uploaders    [2]*Uploader
	first, index uint64 // the logs have the entries after first, up to index
	fetched      atomic.Int32
}

func newTwoShards(t *testing.T) *twoShards {
	c := &twoShards{T: t, now: time.Unix(1e9, 0), index: 1}
	c.place = object.NewMemory(func() time.Time { return c.now })
	c.uploaders = [2]*Uploader{NewUploader(c.place), NewUploader(c.place)}
	return c
}

func (c *twoShards) must(err error) {
	if c.Helper(); err != nil {
		c.Fatal(err)
	}
}

func (c *twoShards) Committed() uint64 { return c.index }
func (c *twoShards) Shipped(uint64)    {}

func (c *twoShards) ReadCommitted(after, upTo uint64, _ int) (previous engine.Entry, entries []engine.Entry) {
	previous = engine.Entry{Index: max(after, c.first), Term: 1}
	for i := previous.Index + 1; i <= upTo; i++ {
		entries = append(entries, engine.Entry{Index: i, Term: 1})
	}
	return previous, entries
}

// ship adds entries an hour later, and has a new process ship them.
func (c *twoShards) ship(entries uint64) {
	c.now, c.index = c.now.Add(time.Hour), c.index+entries
	none := func(time.Time) ([]string, error) { return nil, nil }
	s := shardlog.NewShipper(shardlog.Log{Store: c.place, Incarnation: 7}, slog.New(slog.DiscardHandler))
	c.must(s.Round(c.Context(), c.now, []shardlog.Leader{{Source: c, Term: 1, Notices: none}, {Source: c, Shard: 1, Term: 1, Notices: none}}))
}

var shardTexts = [2]string{"the first shard", "the second"}

func (c *twoShards) create() *Backup {
	c.now = c.now.Add(time.Hour)
	cluster := &Cluster{Partitions: 2}
	for i, text := range shardTexts {
		id := parley.PartitionID(i)
		cluster.Shards = append(cluster.Shards, ShardSource{
			Shard: Shard{From: id, To: id + 1, Newest: c.now, Index: c.index, Term: 1},
			Files: []File{{Path: "segments/1", Size: int64(len(text)), Modified: c.now.UnixNano()}},
			Open: func(context.Context, string) (io.ReadCloser, error) {
				c.fetched.Add(1)
				return io.NopCloser(strings.NewReader(text)), nil
			},
			Upload: func(ctx context.Context, _ string, u Upload) (string, error) {
				return c.uploaders[i].Do(ctx, strings.NewReader(text), int64(len(text)), u)
			},
		})
	}
	from := Source{FS: vfs.Default, Data: c.TempDir(), Member: "m", Cluster: cluster, Snapshot: engine.Snapshot{Incarnation: 7, Newest: c.now}}
	b, err := Create(c.Context(), c.place, from, CreateOptions{Now: func() time.Time { return c.now }})
	c.must(err)
	return b
}

func (c *twoShards) faults() []string {
	r, err := Verify(c.Context(), c.place, VerifyOptions{Sample: 1})
	c.must(err)
	return r.Flaws
}

func TestShardsUploadTheirOwnFiles(t *testing.T) {
	c := newTwoShards(t)
	b := c.create()
	if files, _ := b.Sent(); files != 2 || c.fetched.Load() != 0 || len(c.faults()) > 0 {
		t.Errorf("%d files were uploaded, and %d fetched: %q", files, c.fetched.Load(), c.faults())
	}
	if files, _ := c.create().Sent(); files != 0 {
		t.Errorf("%d files with known contents were uploaded again", files)
	}
	disk := vfs.NewMem()
	for i, want := range shardTexts {
		c.must(b.FetchShard(t.Context(), c.place, parley.PartitionID(i), disk, "dir", nil)) // the second finds a wrong file
		names, _ := disk.List("dir")
		if got, err := readAll(disk, "dir/segments/1"); string(got) != want || len(names) != 1 {
			t.Errorf("shard %d has %q and %q: %v", i, names, got, err)
		}
	}
	if err := b.FetchShard(t.Context(), c.place, 2, disk, "dir", nil); !errors.Is(err, ErrNone) {
		t.Errorf("an unknown shard: %v", err)
	}
}

func TestShardOfANodeWithAnotherLocation(t *testing.T) {
	c := newTwoShards(t)
	c.uploaders[1] = NewUploader(object.NewMemory(time.Now))
	b := c.create()
	if c.fetched.Load() != 1 || b.Shards[0].Index == 0 || b.Shards[1].Index != 0 || len(c.faults()) > 0 {
		t.Errorf("%d files were fetched for the shards %+v: %q", c.fetched.Load(), b.Shards, c.faults())
	}
}

func TestUpkeepOfShardLog(t *testing.T) {
	c := newTwoShards(t)
	wantShipped := func(b *Backup, want time.Time, wantGap bool) {
		t.Helper()
		until, gap, err := b.Shipped(t.Context(), c.place)
		if faults := c.faults(); err != nil || !until.Equal(want) || gap != wantGap || (len(faults) > 0) != wantGap {
			t.Errorf("shipped until %v, want %v; gap %v, %v, %q", until, want, gap, err, faults)
		}
	}
	prune := func(keep time.Duration) int {
		p, err := Prune(t.Context(), c.place, Keep{Last: 1}, PruneOptions{Log: keep, Now: func() time.Time { return c.now.Add(time.Minute) }})
		c.must(err)
		return p.Objects
	}
	first := c.create()
	c.ship(2)
	reached := c.now
	if n := prune(0); n != 0 {
		t.Errorf("%d objects after the newest backup were pruned", n)
	}
	wantShipped(first, reached, false)

	c.first = c.index + 1
	c.ship(2)
	wantShipped(first, reached, true)

	second := c.create()
	c.ship(2)
	if kept, all := prune(24*time.Hour), prune(0); kept != 0 || all != 6 { // two rounds, each with two pieces and a mark
		t.Errorf("%d and %d objects were pruned", kept, all)
	}
	c.ship(1)
	wantShipped(second, c.now, false)
}

func TestForkDuringABackupFailsIt(t *testing.T) {
	c := newTwoShards(t)
	forked := shardlog.Log{Incarnation: 7}.Marks() + "forked"
	cluster := &Cluster{Partitions: 1, Shards: []ShardSource{{
		Shard: Shard{To: 1, Newest: c.now, Index: 1, Term: 1},
		Files: []File{{Path: "segments/1", Size: 1}},
		Upload: func(ctx context.Context, _ string, u Upload) (string, error) {
			if u.SHA256 != "" {
				if _, err := c.place.Put(ctx, forked, strings.NewReader("{}"), 2, object.PutOptions{}); err != nil {
					return "", err
				}
			}
			return c.uploaders[0].Do(ctx, strings.NewReader("x"), 1, u)
		},
	}}}
	from := Source{FS: vfs.Default, Data: t.TempDir(), Member: "m", Cluster: cluster, Snapshot: engine.Snapshot{Incarnation: 7, Newest: c.now}}
	if _, err := Create(t.Context(), c.place, from, CreateOptions{}); !errors.Is(err, shardlog.ErrForked) {
		t.Errorf("got %v, want ErrForked", err)
	}
	if _, err := Read(t.Context(), c.place, ""); !errors.Is(err, ErrNone) {
		t.Errorf("the latest backup: got %v, want ErrNone", err)
	}
}
