package route

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestSyncAsksOnlyChangedShards(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 200*time.Millisecond, 2, 4, 6)
		w.set(func() { w.need = []byte{0xff} })
		c := w.login(0)
		c.submit(syncFrom(1, nil))
		cursor := w.expect("1:ok")[0].SyncPage.Cursor
		w.set(func() {
			w.leaders[0].check = func(answer func([]byte, parley.Incarnation)) { answer([]byte{1}, 0) }
			w.leaders[4].check = func(func([]byte, parley.Incarnation)) {} // it hangs
			w.leaders[6].check = func(answer func([]byte, parley.Incarnation)) { answer([]byte{1}, 1) }
		})
		testenv.Eventually(t, "a sync without the unchanged shard", func() bool { // a check may time out
			c.submit(syncFrom(1, cursor))
			p := w.expect("1:ok")[0].SyncPage
			if len(p.States) < 3 || p.States[2].Changed != 2 || p.More || p.Unavailable {
				t.Fatalf("got %v", p)
			}
			return len(p.States) == 3
		})
		w.kill(4)
		c.submit(syncFrom(1, cursor))
		if p := w.expect("1:ok")[0].SyncPage; !p.Unavailable || len(p.States) < 2 {
			t.Errorf("with a shard down: %v", p)
		}
	})
}
