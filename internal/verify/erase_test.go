package verify_test

import (
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// An erased user is not in the model, before and after his rows are flushed, and who has
// his subject then is another.
func TestErasedUser(t *testing.T) {
	disk := vfs.NewCrashableMem()
	s, err := chat.Open(disk, dir, chat.Options{Engine: engine.Options{Partitions: 4, HeadSize: 64 << 10, Logger: slog.New(slog.DiscardHandler)}})
	if err != nil {
		t.Fatal(err)
	}
	ann, err := s.Login(t.Context(), parley.DefaultTenant, "ann", chat.Device{})
	if err != nil {
		t.Fatal(err)
	}
	check := func(want int) {
		t.Helper()
		r, err := verify.Folder(disk.CrashClone(vfs.CrashCloneCfg{}), dir, nil)
		if err != nil || len(r.Flaws) > 0 || len(r.Model.Users) != want {
			t.Errorf("%v, %v; users %v", err, r.Flaws, r.Model.Users)
		}
	}
	insist(t, func() error { return s.Erase(t.Context(), ann.Identity, false) })
	check(0)
	insist(t, func() error { return s.Engine().Checkpoint(t.Context()) })
	check(0)
	insist(t, func() error {
		_, err := s.Enter(t.Context(), parley.DefaultTenant, "ann", [16]byte{})
		return err
	})
	check(1)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
