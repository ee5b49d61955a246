package chat

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestOneCallerCannotTakeAllUserSearches(t *testing.T) {
	w := open(t, Options{})
	var running sync.WaitGroup
	var refused atomic.Int32
	search := func(tenant parley.TenantID, n int) {
		for range n {
			running.Go(func() {
				if _, err := SearchUsers(t.Context(), w.Service, parley.Identity{Tenant: tenant}, "ann", 0); err != nil {
					refused.Add(1)
				}
			})
		}
	}
	await := func(n int) {
		testenv.Eventually(t, "the searches to wait or fail", func() bool { return w.names.waiting.Used()+int(refused.Load()) == n })
	}
	defer running.Wait()
	w.names.mu.Lock() // as a slow search does
	defer w.names.mu.Unlock()
	search(1, searchesWaitingMax+1)
	await(searchesWaitingMax + 1)
	search(2, 1)
	await(searchesWaitingMax + 2)
	if n := refused.Load(); n != 1 {
		t.Errorf("%d searches were refused, want the first caller's last one", n)
	}
}
