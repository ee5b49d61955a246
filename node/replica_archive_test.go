package node

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wire"
)

// Text that is archived before a split and deleted in the child leaves the parent's files and objects.
func TestSplitSharesArchive(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	const day, child = 24 * time.Hour, shard.ID(1)
	var clock testClock
	bucket := filepath.Join(t.TempDir(), "archive")
	w := startShards(t, 1, 1, func(_ int, c *ReplicaConfig) {
		archive, err := object.Open(bucket)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = archive.Close() })
		e := &c.Chat.Engine
		e.Archive, e.Now, e.MergeRaw = archive, clock.now, true
		e.SealEvery, e.SealAfter, e.ArchiveAfter, e.EraseWithin, e.ArchiveKeep = day, day, day, day, day
	})
	node := w.nodes[0]
	ann := connect(t, node, "ann", wire.Binary)
	var room []byte
	for i := 0; room == nil || node.engine().Partition(parley.DefaultTenant, [16]byte(room)) < child; i++ {
		connect(t, node, fmt.Sprint("user", i), wire.Binary)
		room = ann.direct(fmt.Sprint("user", i))
	}
	sent := make([]string, segment.PageMessages)
	for i := range sent {
		sent[i] = rand.Text()
		wantCode(t, ann.persist(ann.text(room, uint32(i+1), sent[i])), parley.OK)
	}
	w.check(node.engine().Checkpoint(t.Context()))
	clock.pass(3 * day)
	w.settleUntil("the upload", func(r *Replica) bool { return r.Stats().Engine.Archive.Segments == 1 })

	w.split(child)
	w.awaitShards(2)
	secret := sent[9]
	sent[9] = ""
	if len(filesContaining(t, bucket, secret)) != 1 {
		t.Fatalf("the archive has the message in %q, want one object", filesContaining(t, bucket, secret))
	}
	wantCode(t, ann.persist(&wire.Request{
		Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: 10, To: 10}}, ForEveryone: true},
	}), parley.OK)
	testenv.Eventually(t, "the message to leave all files", func() bool {
		clock.pass(day / 4)
		for _, e := range []*engine.Engine{node.engine(), node.replicas.Of(child).Engine()} {
			w.check(e.Settle(t.Context()))
		}
		return len(filesContaining(t, bucket, secret))+len(filesContaining(t, node.config.Data, secret)) == 0
	})
	if got := storedTexts(connect(t, node, "ann", wire.Binary), room); !slices.Equal(got, sent) {
		t.Errorf("the child reads %q, want %q", got, sent)
	}
}
