package chat

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

func TestRefusedAddRecordsNoPartition(t *testing.T) {
	f, ctx := newFleet(t, Options{}), t.Context()
	w, owner, member, stranger, added := f.on[0], f.user(0), f.user(0), f.user(0), f.user(1)
	group, channel := f.create(2, parley.Group, owner, member), f.create(2, parley.Channel, owner)
	want(t, w.Add(ctx, member.Identity, group, added.User), parley.NotAllowed)
	want(t, w.Add(ctx, stranger.Identity, group, added.User), parley.NotMember)
	want(t, w.Add(ctx, stranger.Identity, channel, added.User), parley.NotMember)
	for i := range byte(8) {
		want(t, w.Add(ctx, stranger.Identity, parley.ConversationID{i + 1}, added.User), parley.NotMember)
	}
	if set := PartitionsOf(f.on[1].Service, added.Identity); !slices.Equal(set, shard.SetOf(w.place(added.User))) {
		t.Errorf("the user has the partitions %08b", set)
	}
}
