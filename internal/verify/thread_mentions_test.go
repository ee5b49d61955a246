package verify_test

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// The model computes the entries from the log, and after the checkpoint reads those of the store.
func TestSharesOfUnreadThreadsAreDecidedAlikeAcrossAnUpgrade(t *testing.T) {
	ctx, disk := t.Context(), vfs.NewCrashableMem()
	v := &versioned{T: t, disk: disk, Service: openWithRules(t, disk, 6)}
	ann := v.user("ann")
	var users []parley.UserID
	for i := range 499 {
		users = append(users, v.user(fmt.Sprint(i)).User)
	}
	group, err := v.CreateGroup(ctx, ann, "all", users)
	must(t, err)
	d := parley.Draft{Conversation: group, Stream: 1, Kind: parley.KindText, Body: []byte("hi")}
	send := func(x parley.Extras) parley.Seq {
		d.Number, d.Extras = d.Number+1, x
		r, err := v.Send(ctx, ann, d)
		must(t, err)
		return r.Seq
	}
	for i := range 36 {
		if i == 2 {
			must(t, chat.RaiseRules(ctx, v.Service, 7))
		}
		root := send(parley.Extras{})
		send(parley.Extras{Thread: root, ThreadOnly: true, MentionsEveryone: true, Mentions: users[i : i+1]})
		if i%9 == 3 {
			send(parley.Extras{Thread: root, ThreadOnly: true, MentionsEveryone: true})
		}
	}
	logged := soundModel(t, disk).FormatAnnotations()
	must(t, v.Engine().Checkpoint(ctx))
	sameLines(t, logged, soundModel(t, disk).FormatAnnotations())
}
