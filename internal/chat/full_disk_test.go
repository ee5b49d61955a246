package chat

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

func TestRetentionAndRevocationsWorkOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reserve = 1 << 30
		w := open(t, Options{Engine: engine.Options{ReserveBytes: reserve}})
		u := w.users(2)
		c := w.direct(u[0], u[1])
		w.say(u[0], c, "expires")
		device := phone(1, w.clock.now().Add(24*time.Hour))
		ann, err := w.loginWith("ann", device)
		w.check(err)

		w.fs.(*vfs.MemFS).TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: reserve - 1, TotalBytes: 1 << 40})
		w.opts.Retention = time.Hour
		w.restart()
		time.Sleep(2 * time.Second)
		_, err = w.loginWith("new", Device{})
		want(t, err, parley.DiskFull)

		w.check(w.Revoke(t.Context(), ann.Identity, device.ID))
		w.check(w.Survey(t.Context()))
		w.passed(2 * time.Hour)
		time.Sleep(time.Minute)
		if s := w.Engine().Stats(); s.ErasedBytes == 0 {
			t.Errorf("nothing was erased; %d messages wait", s.Erasing)
		}
	})
}
