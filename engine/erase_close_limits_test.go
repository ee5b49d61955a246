package engine

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/object"
)

// wantCloseAfter checks in simulated time that Close waits until a limit, and no longer.
func wantCloseAfter(t *testing.T, e *Engine, limit time.Duration) {
	t.Helper()
	began := time.Now()
	closeEngine(t, e)
	if took := time.Since(began); took < limit || took > limit+time.Second {
		t.Errorf("Close took %v, want %v", took, limit)
	}
}

func TestCloseStopsWaitingForALogThatCannotBeRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, stuck := stuckFolder(vfs.NewMem(), "wal")
		opts := Options{HeadSize: 64 << 10, MergeRaw: true}
		opts.SetEmbedded()
		stuck.Store(false)
		e := open(t, fs, testDir, erasing{}, opts)
		send(t, e, room(1), born(1, 1), 1, "secret")
		erase(t, e, room(1), 1, 1)
		closeEngine(t, e)
		time.Sleep(7 * day)

		stuck.Store(true)
		wantCloseAfter(t, open(t, fs, testDir, erasing{}, opts), 30*time.Second)

		stuck.Store(false)
		closeEngine(t, open(t, fs, testDir, erasing{}, opts))
		if found := filesWith(t, fs, testDir, "secret"); len(found) > 0 {
			t.Errorf("after the next run, the erased message is still in %v", found)
		}
	})
}

// hangingDeletes is an archive that does not answer deletions while hangs is set.
type hangingDeletes struct {
	object.Store
	hangs   atomic.Bool
	waiting atomic.Int32
}

func (h *hangingDeletes) Delete(ctx context.Context, name string) error {
	if !h.hangs.Load() {
		return h.Store.Delete(ctx, name)
	}
	h.waiting.Add(1)
	defer h.waiting.Add(-1)
	<-ctx.Done()
	return ctx.Err()
}

func TestCloseStopsWaitingForAnArchiveThatHangs(t *testing.T) {
	for name, inFlight := range map[string]bool{"its own request": false, "a request in flight": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const due = "pages/0000000000000001/x"
				fs, store := vfs.NewMem(), &hangingDeletes{Store: object.NewMemory(time.Now)}
				if _, err := store.Put(t.Context(), due, strings.NewReader("secret"), 6, object.PutOptions{}); err != nil {
					t.Fatal(err)
				}
				opts := Options{HeadSize: 64 << 10, Archive: store, ArchiveAlone: true}
				opts.SetEmbedded()
				store.hangs.Store(true)
				e := open(t, fs, testDir, erasing{}, opts)
				synctest.Wait()
				if err := e.catalogue.noteObject(due, 0); err != nil {
					t.Fatal(err)
				}
				for inFlight && store.waiting.Load() == 0 {
					time.Sleep(time.Second)
				}
				wantCloseAfter(t, e, 10*time.Second)

				store.hangs.Store(false)
				closeEngine(t, open(t, fs, testDir, erasing{}, opts))
				if found := objectsWith(t, store, "secret"); len(found) > 0 {
					t.Errorf("after the next run, the archive still has %v", found)
				}
			})
		})
	}
}
