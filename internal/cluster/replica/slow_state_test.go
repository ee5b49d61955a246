package replica_test

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestRaftLoopRunsDuringAStateWrite(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		var hang, hanging atomic.Bool
		resume := make(chan struct{})
		c := &cluster{t: t, dir: t.TempDir(), fs: errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if hang.Load() && strings.Contains(op.Path, "STATE-") {
				hanging.Store(true)
				<-resume
			}
			return nil
		}))}
		e := c.openEngine("a", false)
		c.must(replica.Found(t.Context(), vfs.Default, filepath.Join(c.dir, "a"), e, []string{"a"}, true, rand.Reader, nil))
		c.start("a")
		defer c.stop("a")
		defer close(resume)
		l := c.set("key")
		hang.Store(true)
		c.member("a").group.Invite("b", func(error) {})
		testenv.Eventually(c.t, "a write of the state files", hanging.Load)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := l.term.Wait(ctx); err != nil {
			t.Fatalf("the leader confirms no read during the write: %v", err)
		}
	})
}
