package verify_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/mlstest"
)

func TestKeyDirectory(t *testing.T) {
	disk, ctx, clock := vfs.NewCrashableMem(), t.Context(), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	s, err := chat.Open(disk, dir, chat.Options{Engine: engine.Options{
		Partitions: 4, HeadSize: 192 << 10, Manual: true, MergeRaw: true, ScrubEvery: -1,
		Now: func() time.Time { return clock }, Logger: slog.New(slog.DiscardHandler),
	}})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	publish := func(subject string, id parley.DeviceID, generation int) (parley.Identity, []byte) {
		l, err := s.Login(ctx, parley.DefaultTenant, subject, chat.Device{ID: id})
		must(err)
		d := mlstest.NewDevice(subject, id, generation)
		must(chat.KeysOf(s).Publish(ctx, l.Identity, id, chat.KeyUpload{
			Serial:     uint64(generation + 1),
			OneTime:    d.KeyPackages(clock, 3),
			LastResort: d.KeyPackage(clock),
		}))
		return l.Identity, d.SignatureKey()
	}
	sound := func(when string) {
		t.Helper()
		if flaws := judge(disk.CrashClone(vfs.CrashCloneCfg{})); flaws != "" {
			t.Errorf("%s: %s", when, flaws)
		}
	}
	ann, _ := publish("ann", parley.DeviceID{1}, 0)
	publish("ann", parley.DeviceID{1}, 1)
	publish("ann", parley.DeviceID{2}, 0)
	must(s.Revoke(ctx, ann, parley.DeviceID{2}))
	bob, bobsKey := publish("bob", parley.DeviceID{1}, 0)
	sound("in the log")
	must(s.Engine().Checkpoint(ctx))
	sound("in a segment")
	must(s.Erase(ctx, bob, false))
	for range 3 {
		must(s.Engine().Settle(ctx))
		clock = clock.Add(4 * 24 * time.Hour)
	}
	if segmentsWith(t, disk, string(bobsKey)) > 0 {
		t.Error("the erased packages are still in a segment")
	}
	sound("after an erasure")
	must(s.Close())

	const tableAt, deviceAt, keyAt, runAt = 3, 2, 2 + 16, 2 + 83
	for flaw, at := range map[string]int{
		"which is not in the account":           deviceAt,
		"does not hold its last-resort package": keyAt,
		"does not hold its one-time packages":   runAt,
	} {
		damaged := disk.CrashClone(vfs.CrashCloneCfg{})
		edit(t, damaged, "r", func(k, v []byte) ([]byte, bool) {
			if k[tableAt] != 10 {
				return nil, false
			}
			v[at] ^= 1
			return v, true
		})
		if got := judge(damaged); !strings.Contains(got, flaw) {
			t.Errorf("got %q, want %q", got, flaw)
		}
	}
}
