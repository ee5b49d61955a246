package member

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestAttemptToJoinLeavesANodeEmpty(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		n := c.nodes[0]
		tryToJoin := func() {
			for _, id := range []shard.ID{shard.Meta, 8} {
				check(t, os.MkdirAll(Dir(n.opts.Data, id), 0o700))
				_, err := replica.Identify(vfs.Default, Dir(n.opts.Data, id), rand.Reader)
				check(t, err)
			}
		}
		tryToJoin()
		if c.start(n); !n.Empty() {
			t.Error("the node claims to have data")
		}
		c.stop(n)
		tryToJoin()
		check(t, Disown(n.opts.Data, func() error { return nil }))
		for _, name := range []string{replica.Dir, shardsDir} {
			if _, err := os.Stat(filepath.Join(n.opts.Data, name)); err == nil {
				t.Errorf("%s is left", name)
			}
		}
	})
}
