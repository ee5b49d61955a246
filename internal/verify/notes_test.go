package verify_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/segment"
)

func (x *encrypted) note(by parley.Identity, text string) {
	x.t.Helper()
	x.must(x.SendNote(x.t.Context(), by, x.c, x.seal(text)))
	x.must(x.SweepNotes(x.t.Context(), by.Tenant, x.c))
}

func TestNotesAndDeviceListsAreSound(t *testing.T) {
	x, ctx := newEncrypted(t), t.Context()
	keys := chat.KeysOf(x.Service)
	x.note(x.ann, "old note")
	for version, list := range []string{"first list", "second list"} {
		x.must(keys.SetDeviceList(ctx, x.bob, []byte(list), uint64(version)))
	}
	x.sound("at first", 2, false)

	x.clock = x.clock.Add(110 * 24 * time.Hour)
	x.note(x.bob, "note of bob")
	x.note(x.ann, "new note")
	x.must(keys.Withdraw(ctx, x.bob, onlyDevice))
	x.sound("after a sweep and a withdrawal", 2, true)

	x.must(x.Service.EraseAgain(ctx, []parley.Erasure{{User: x.bob.User, Messages: true}}, nil))
	x.erase("old note", "note of bob", "first list", "second list")
	x.sound("after erasure", 2, true)
}

func TestForgedNotesAndDeviceListsAreNamed(t *testing.T) {
	x := newEncrypted(t)
	x.note(x.ann, "note")
	x.must(chat.KeysOf(x.Service).SetDeviceList(t.Context(), x.bob, []byte("list"), 0))
	x.sound("before", 2, false)
	for flaw, row := range map[string]parley.ConversationID{
		"invalid group log row":          companion('g', x.c, [16]byte{}),
		"does not match the newest list": companion('l', parley.ConversationID{}, x.bob.User),
	} {
		disk := x.disk.CrashClone(vfs.CrashCloneCfg{})
		forge(t, disk, -1, func(k *segment.Key, image []byte) []byte {
			if k.Conversation == row {
				image[len(image)-1] ^= 1
			}
			return image
		}, nil)
		r, err := verify.Folder(disk, x.dir, nil)
		if x.must(err); !slices.ContainsFunc(r.Flaws, func(f string) bool { return strings.Contains(f, flaw) }) {
			t.Errorf("want %q in %q", flaw, r.Flaws)
		}
	}
}
