package link

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/shard/mux"
)

func TestDeferredFramesLeaveWithTheNextFlushOrSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, _ := mux.Pipe()
		o := newOutlet(near)
		o.listed.Store(true) // no beat flushes it
		for _, end := range []func(){o.flush, func() { time.Sleep(markDelay / 2) }, o.flush} {
			for range 2 { // a later frame does not extend the wait
				b, _ := o.begin(kindSubmit, always)
				o.end(b)
				o.flushSoon()
				time.Sleep(markDelay / 4)
			}
			if o.waiting() == 0 {
				t.Fatal("the frames did not wait")
			}
			end()
			synctest.Wait()
			if o.waiting() > 0 {
				t.Fatal("the frames still wait")
			}
		}
	})
}
