package walrepair

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wal"
)

func openChat(fs vfs.FS) (*chat.Service, error) {
	return chat.Open(fs, "data", chat.Options{Engine: engine.Options{
		Partitions: 2, HeadSize: 64 << 10, ScrubEvery: -1, Logger: slog.New(slog.DiscardHandler),
	}})
}

func deleteLog(t *testing.T, fs vfs.FS) {
	t.Helper()
	names, err := fs.List("data/wal")
	check(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".wal") {
			check(t, fs.Remove("data/wal/"+name))
		}
	}
	check(t, durable.SyncDir(fs, "data/wal"))
}

func corruptRecordsWith(t *testing.T, fs vfs.FS, part []byte) {
	t.Helper()
	names, err := fs.List("data/wal")
	check(t, err)
	for _, name := range names {
		f, err := fs.OpenReadWrite("data/wal/"+name, vfs.WriteCategoryUnspecified)
		check(t, err)
		content, err := io.ReadAll(f)
		check(t, err)
		_, err = f.WriteAt(bytes.ReplaceAll(content, part, make([]byte, len(part))), 0)
		check(t, errors.Join(err, f.Close()))
	}
}

// lostDecisions is a store whose log is lost. In the lost time, Bob was removed, Cem was banned and unbanned, and Eve was erased.
type lostDecisions struct {
	disk               *vfs.MemFS
	group              parley.ConversationID
	ann, bob, cem, eve parley.Identity
}

func loseDecisions(t *testing.T) *lostDecisions {
	ctx, disk, x := t.Context(), vfs.NewCrashableMem(), &lostDecisions{}
	s, err := openChat(disk)
	check(t, err)
	for name, who := range map[string]*parley.Identity{"ann": &x.ann, "bob": &x.bob, "cem": &x.cem, "eve": &x.eve} {
		*who, err = s.Enter(ctx, 0, name, [16]byte{})
		check(t, err)
	}
	x.group, err = s.CreateGroup(ctx, x.ann, "G", []parley.UserID{x.bob.User, x.eve.User})
	check(t, err)
	check(t, s.Engine().Checkpoint(ctx))

	backend := chat.Admin{Service: s}
	check(t, backend.Ban(ctx, x.group, x.cem.User, true))
	check(t, s.Remove(ctx, x.ann, x.group, x.bob.User))
	check(t, backend.Ban(ctx, x.group, x.cem.User, false))
	check(t, s.Erase(ctx, x.eve, true))
	x.disk = disk.CrashClone(vfs.CrashCloneCfg{})
	check(t, s.Close())
	deleteLog(t, x.disk)
	return x
}

// wantRepeated starts a store as an operator would, and checks what its first client would see.
func (x *lostDecisions) wantRepeated(t *testing.T, when string, fs vfs.FS) {
	t.Helper()
	s, err := openChat(fs)
	if errors.Is(err, wal.ErrShort) || errors.Is(err, wal.ErrCorrupt) {
		if _, err := Log(fs, "data", true); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		s, err = openChat(fs)
	}
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	defer func() { check(t, s.Close()) }()
	if _, err := s.State(t.Context(), x.bob, x.group); !errors.Is(err, parley.NotMember) {
		t.Fatalf("%s: the removed member gets %v", when, err)
	}
	if _, known := s.Subject(x.eve.User); known {
		t.Fatalf("%s: the erased user is back", when)
	}
	if bans, err := (chat.Admin{Service: s}).BanEnds(t.Context(), x.group); err != nil || len(bans) > 0 {
		t.Fatalf("%s: the bans are %v, %v; want none", when, bans, err)
	}
	if _, pending, err := logend.ReadLoss(fs, "data"); pending || err != nil {
		t.Fatalf("%s: every start would repeat them: %v", when, err)
	}
}

func TestRepeatsSurviveACrashAtEveryStep(t *testing.T) {
	x := loseDecisions(t)
	var mu sync.Mutex
	crashes := make(map[string]*vfs.MemFS)
	steps := []errorfs.OpKind{errorfs.OpRename, errorfs.OpRemove, errorfs.OpRemoveAll, errorfs.OpFileSync, errorfs.OpFileSyncData}
	disk := errorfs.Wrap(x.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if slices.Contains(steps, op.Kind) {
			when := fmt.Sprintf(" before step %d, on %s", len(crashes)/2, op.Path)
			killed := vfs.NewMem() // a crash clone with all unsynced data would have a renamed directory under both names
			if _, err := vfs.Clone(x.disk, killed, "data", "data"); err != nil {
				return err
			}
			crashes["a kill"+when] = killed
			crashes["a power cut"+when] = x.disk.CrashClone(vfs.CrashCloneCfg{})
		}
		return nil
	}))
	x.wantRepeated(t, "without a crash", disk)
	for when, fs := range crashes {
		x.wantRepeated(t, when, fs)
	}
}

func TestRepeatsSurviveASecondLoss(t *testing.T) {
	x := loseDecisions(t)
	_, err := Log(x.disk, "data", true)
	check(t, err)
	s, err := openChat(x.disk)
	check(t, err)
	killed := x.disk.CrashClone(vfs.CrashCloneCfg{})
	check(t, s.Close())
	check(t, killed.RemoveAll("data/wal.damaged"))
	corruptRecordsWith(t, killed, x.bob.User[:]) // the records before the removal have the timestamps of that start
	x.wantRepeated(t, "after a second loss", killed)
}
