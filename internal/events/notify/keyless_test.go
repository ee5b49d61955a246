package notify

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/mlstest"
)

func TestUsersWithoutKeysAreNotifiedOfEncryption(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, keyed, muter, blocker := w.user("ann"), w.user("bob"), w.user("keyed"), w.user("muter"), w.user("blocker")
	upload := chat.KeyUpload{Serial: 1, LastResort: mlstest.NewDevice("keyed", parley.DeviceID{1}, 0).KeyPackage(w.now())}
	w.check(chat.KeysOf(w.Service).Publish(ctx, keyed.Identity, parley.DeviceID{1}, upload))
	groups, c := chat.Groups{Service: w.Service}, w.group(ann, bob, keyed, muter, blocker)
	w.check(w.Archive(ctx, muter.Identity, c, true))
	w.check(w.Block(ctx, blocker.Identity, ann.User, true))
	w.check(groups.Encrypt(ctx, ann.Identity, c))
	w.settle()
	w.want("bob <- Team | " + encryptedBody)
	w.check(w.Rename(ctx, ann.Identity, c, "Crew"))
	w.settle()
	w.want()

	w.check(groups.Encrypt(ctx, ann.Identity, w.direct(ann, bob)))
	w.check(groups.Encrypt(ctx, parley.Identity{}, w.direct(keyed, bob)))
	w.settle()
	w.want("bob <- ann | "+encryptedBody, "bob <- "+encryptedTitle+" | "+encryptedBody)

	c = w.direct(ann, keyed)
	w.say(ann, c, "just before")
	w.check(groups.Encrypt(ctx, ann.Identity, c))
	w.settle()
	w.want("keyed <- ann | just before")
}
