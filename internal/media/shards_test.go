package media

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/tiering/object"
)

// splitFolders uploads a file, whose ID names no partition, and then splits two partitions into
// two shards. It returns the half that has the file, and the other.
func splitFolders(t *testing.T, o Options) (owner, other *house, c *shardtest.Cluster, id parley.MediaID) {
	table, clock := shardtest.NewTable(), newClock()
	o.Store, o.Shared, o.Relay = object.NewMemory(time.Now), table, true
	parent := open(t, vfs.NewMem(), clock, o)
	id = parent.upload(picture(1), "image/png")
	if err := parent.Claim(id, Claim{Conversation: room, By: ann, Seq: 1}); err != nil {
		t.Fatal(err)
	}
	c = shardtest.New(t, shard.NewMap(2, 1))
	var halves []*house
	for _, r := range c.Map() {
		o.Shared, o.Shard = table.Clone(), c.Lead(r)
		halves = append(halves, open(t, vfs.NewMem(), clock, o))
	}
	p := shard.Partition(0, room, 2)
	return halves[p], halves[1-p], c, id
}

func TestSplitKeepsTheOtherHalfsFiles(t *testing.T) {
	owner, other, c, id := splitFolders(t, Options{})
	other.time.sleep(72 * time.Hour)
	unseen := func(context.Context, *Record) (bool, error) { return false, nil } // its messages are elsewhere
	err := errors.Join(other.Release(t.Context(), id, unseen), other.EraseFile(t.Context(), id, 0, ann), other.Sweep(t.Context(), unseen),
		other.DropForeign(t.Context()), owner.DropForeign(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	if _, body := owner.do("GET", other.Download(id).URL, nil); body != string(picture(1)) {
		t.Errorf("the owner serves %q", body)
	}
	if left, _ := other.opts.Shared.Get(recordKey(id)); left != nil || other.Stats().Bytes != 0 || owner.Stats().Files != 1 {
		t.Errorf("the other half has the record %s and %+v; the owner has %+v", left, other.Stats(), owner.Stats())
	}
	if p, err := other.Locate(t.Context(), id); err != nil || p != owner.opts.Shard.Own().From {
		t.Errorf("Locate = %d, %v", p, err)
	}
	if _, err := other.Locate(t.Context(), parley.MediaID{1}); !errors.Is(err, parley.NoMedia) {
		t.Errorf("Locate of an unknown file: %v", err)
	}
	c.Stop(owner.opts.Shard.Own().From)
	if _, err := other.Locate(t.Context(), id); !errors.Is(err, parley.Unavailable) {
		t.Errorf("Locate while the owner is down: %v", err)
	}
}

func TestLimitsSpanShards(t *testing.T) {
	size := int64(len(picture(1)))
	owner, other, _, _ := splitFolders(t, Options{UserFilesMax: 2, BytesMax: 2 * size})
	if err := other.DropForeign(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Upload(fileOf(picture(2), "image/png")); !errors.Is(err, parley.DiskFull) {
		t.Errorf("above the limit of all files: %v", err)
	}
	if _, err := owner.Upload(fileOf(picture(1), "image/png")); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Upload(fileOf(picture(1), "image/png")); !errors.Is(err, parley.OverQuota) {
		t.Errorf("the third file of the day: %v", err)
	}
}
