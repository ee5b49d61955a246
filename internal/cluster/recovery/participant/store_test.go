package participant

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

func TestRestorableReportsDoubts(t *testing.T) {
	ctx, s := t.Context(), Store{Backups: object.NewMemory(time.Now)}
	restorable := func(to shard.ID) ([]peer.Survivor, error) {
		return s.Restorable(ctx, &peer.Restore{Range: shard.Range{To: to}, Location: s.Location(), Store: 7})
	}
	if _, err := restorable(1); !errors.Is(err, peer.ErrEmptyLocation) {
		t.Errorf("an empty location: %v", err)
	}
	from := backup.Source{FS: vfs.Default, Data: t.TempDir(), Member: "m", Snapshot: engine.Snapshot{Incarnation: 7}}
	from.Cluster = &backup.Cluster{Partitions: 2, Shards: []backup.ShardSource{
		{Shard: backup.Shard{To: 1, Index: 5, Term: 9}}, {Shard: backup.Shard{From: 1, To: 2, Index: 5, Term: 9}},
	}}
	if _, err := backup.Create(ctx, s.Backups, from, backup.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	check := func(forked bool, withSplit error) {
		t.Helper()
		if found, err := restorable(1); err != nil || len(found) != 1 || found[0].Forked != forked {
			t.Errorf("got %+v and %v, want Forked to be %v", found, err, forked)
		}
		if _, err := restorable(2); !errors.Is(err, withSplit) {
			t.Errorf("a range from before a split: got %v, want %v", err, withSplit)
		}
	}
	check(false, peer.ErrMissedSplit)
	mark := shardlog.Log{Incarnation: 7}.Marks() + "forked"
	if _, err := s.Backups.Put(ctx, mark, strings.NewReader("{}"), 2, object.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	check(true, shardlog.ErrForked)
}
