package node

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/backup"
)

// erasureScene starts a server, or a cluster with some shards, on which bob has written a message.
func erasureScene(t *testing.T, shards int) (*holdWorld, *scene) {
	w, dir := newHoldWorld(t), t.TempDir()
	if shards == 0 {
		w.server = start(t, dir, w.configure)
	} else {
		cluster := startShards(t, 1, shards, w.configureNode)
		w.server, dir = cluster.nodes[0], cluster.configs[0].Data
	}
	w.createKey(dir)
	s := newScene(w.restoreWorld, dir, 0, false)
	s.do(`bob POST {c}/messages {"text":"evidence"}`)
	return w, s
}

func TestRestoreReportsAnErasureThatALaterHoldUndoes(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{0, 2} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			w, s := erasureScene(t, shards)
			first := w.backUp(s.data)
			s.do(erasesBob, setsHold, "backend DELETE /admin/users/{mod}") // the second has always waited
			w.backUp(s.data)
			for _, skip := range []bool{false, true} {
				o := backup.RestoreOptions{Rules: Restored{Logger: quiet()}, SkipRevocations: skip}
				done, err := backup.Restore(t.Context(), w.place, first, vfs.Default, t.TempDir(), o)
				w.check(err)
				if len(done.NotKept) != 1 || !strings.HasPrefix(done.NotKept[0], "erasure of user") ||
					!strings.Contains(done.NotKept[0], filepath.Base(s.values["{c}"])) {
					t.Errorf("skipping revocations: %v; undone: %q, want one erasure", skip, done.NotKept)
				}
			}
		})
	}
}
