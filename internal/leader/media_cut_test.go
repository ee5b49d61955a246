package leader

import (
	"io"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// openOn opens an album whose log and files are on one disk.
func openOn(t *testing.T, fs vfs.FS, now time.Time) *album {
	t.Helper()
	a := &album{house: &house{t: t, sockets: newSockets()}}
	a.now.Store(now.Unix())
	logger := slog.New(slog.NewTextHandler(io.Discard, nil))
	a.files = media.New(fs, "data/media", media.Options{Now: func() time.Time { return time.Unix(a.now.Load(), 0) }, Logger: logger})
	a.router = New(a.sockets, verifyName, Options{Media: a.files, Logger: logger})
	var err error
	a.service, err = chat.Open(fs, "data", chat.Options{Deliverer: a.router, Engine: engine.Options{Partitions: 4, HeadSize: 1 << 20, Logger: logger}})
	if err != nil {
		t.Fatal(err)
	}
	if err := a.files.Open(); err != nil {
		t.Fatal(err)
	}
	a.registry = presence.NewMemory(presence.Options{Changed: a.router.Changed, Logger: logger})
	a.router.Start(a.service, a.registry)
	t.Cleanup(a.close)
	return a
}

// TestPowerCutKeepsFiles cuts the power while pictures are sent. Of every message that is in
// the log afterwards the file is there, and stays there.
func TestPowerCutKeepsFiles(t *testing.T) {
	testenv.SkipSlow(t)
	strict.Test(t)
	shown := 0
	for seed := range uint64(25) {
		random := rand.New(rand.NewPCG(seed, 1))
		fs, now := vfs.NewCrashableMem(), time.Now()
		before := openOn(t, fs, now)
		before.connect("ann", parley.DeviceID{})
		before.connect("bob", parley.DeviceID{})
		room := before.direct(0, "bob")
		cut := make(chan *vfs.MemFS, 1)
		var cutting atomic.Bool
		acknowledged := 0
		for n := uint32(1); len(cut) == 0; n++ {
			if uint64(n) == 1+seed%2 { // odd seeds store one message first, however long that takes
				time.AfterFunc(time.Duration(random.IntN(8000))*time.Microsecond, func() {
					cutting.Store(true)
					cut <- fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: random.IntN(101), RNG: random})
				})
			}
			file := before.upload(0, room)
			if m := before.ask(0, before.picture(0, room, n, file)); m.Sent == nil {
				t.Fatalf("send: %v", m)
			}
			if !cutting.Load() {
				acknowledged++
			}
		}
		after := openOn(t, <-cut, now)
		after.sweepAfter(49 * time.Hour)
		page, err := after.service.History(t.Context(), before.users[0], parley.ConversationID(room), parley.SeqRange{From: 1, To: 1 << 30}, false)
		if err != nil {
			t.Fatal(err)
		}
		if len(page.Items) < min(acknowledged, chat.PageMax) {
			t.Errorf("seed %d: %d messages after the cut, %d were acknowledged", seed, len(page.Items), acknowledged)
		}
		for _, item := range page.Items {
			for _, id := range item.Message.Media {
				if _, err := after.files.Find(id); err != nil {
					t.Errorf("seed %d: message %d has lost its file: %v", seed, item.Message.Seq, err)
				}
				shown++
			}
		}
	}
	if shown == 0 {
		t.Error("no message was stored before a cut")
	}
}
