package term

import (
	"context"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
)

// archiveUses asks a shard which of some archive objects it reads.
var archiveUses = shard.Method[[]string, []string]{Name: "archive-uses"}

// connectArchive lets a leader delete archive objects that it has shared since a split, once no
// other shard uses them.
func connectArchive(e *engine.Engine, peers *shard.Peers) {
	r := engine.ReplicaOf(e)
	archiveUses.Handle(peers, func(_ context.Context, names []string) ([]string, error) { return r.ArchiveUses(names) })
	r.SetArchivePeers(func(ctx context.Context, names []string) (used []string, err error) {
		ask := func(shard.Range) []string { return names }
		err = archiveUses.Each(ctx, peers, peers.All(), ask, func(_ shard.Range, some []string) { used = append(used, some...) })
		return used, err
	})
}
