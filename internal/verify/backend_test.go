package verify_test

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Each result must be valid in the log, and then in segments and the catalogue.
func TestSharedHistoryAndUserMetadata(t *testing.T) {
	ctx, disk := t.Context(), vfs.NewCrashableMem()
	want := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	for i, result := range []error{parley.BadRequest, nil} {
		s := openWithRules(t, disk, 4+i)
		ann, err := s.Enter(ctx, parley.DefaultTenant, "ann", [16]byte{})
		want(err, nil)
		bob, cid := parley.Identity{User: parley.UserID{2}}, parley.Identity{User: parley.UserID{3}}
		_, err = s.SetProfile(ctx, ann, chat.ProfileChange{Metadata: new(`{"plan":"pro"}`)})
		want(err, result)
		_, err = chat.Create(ctx, s, ann, chat.Creation{Kind: parley.Group, OpenHistory: true, Backend: true})
		want(err, result)
		group, err := s.CreateGroup(ctx, ann, "group", nil)
		want(err, nil)
		want(undated{s, 4 + i}.Add(ctx, ann, group, bob.User), nil)
		want(undated{s, 4 + i}.SetRole(ctx, ann, group, bob.User, parley.RoleAdmin), nil)
		if result == nil {
			want(chat.AddWithHistory(ctx, s, bob, group, cid.User), parley.NotAllowed)
			want(s.Leave(ctx, bob, group), nil)
		}
		want(chat.AddWithHistory(ctx, s, ann, group, bob.User, cid.User), result)
		soundModel(t, disk)
		want(s.Engine().Checkpoint(ctx), nil)
		want(s.Close(), nil)
		soundModel(t, disk)
	}
}
