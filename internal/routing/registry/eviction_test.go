package registry

import (
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestEvictionIsReported(t *testing.T) {
	w := newWorld(t, standalone, time.Hour)
	entry := w.writer.Add(user(1))
	testenv.Eventually(t, "the write", func() bool { return entry.Since() != 0 })
	for _, x := range []struct {
		limit, policy string
		evicts        bool
	}{{"1gb", "volatile-lru", true}, {"0", "volatile-lru", false}, {"1gb", "allkeys-lfu", true}, {"1gb", "noeviction", false}} {
		w.ask("CONFIG", "SET", "maxmemory", x.limit, "maxmemory-policy", x.policy)
		testenv.Eventually(t, "the result for "+x.policy+" at "+x.limit, func() bool {
			w.writer.checkEviction(t.Context())
			return w.writer.Stats().Evicts == x.evicts
		})
	}
}
