package attach

import (
	"context"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/media"
)

// oneUpload is a store with one unsent upload.
type oneUpload struct {
	Store
	record media.Record
	kept   bool
}

func (s *oneUpload) EraseDeleted(
	ctx context.Context, _ map[parley.ConversationID]parley.TenantID, _ []parley.MediaID, shown media.Shown,
) (err error) {
	s.kept, err = shown(ctx, &s.record)
	return err
}

func TestPurgeSparesUploadsOfARestartedConversation(t *testing.T) {
	ctx, logger := t.Context(), slog.New(slog.DiscardHandler)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := chat.Open(vfs.NewMem(), "data", chat.Options{
		Rules:  chat.NewestRules,
		Engine: engine.Options{Partitions: 2, HeadSize: 1 << 20, Logger: logger},
	})
	check(err)
	defer func() { check(s.Close()) }()
	ann, err := s.Enter(ctx, 0, "ann", [16]byte{})
	check(err)
	bob, err := s.Enter(ctx, 0, "bob", [16]byte{})
	check(err)
	direct := chat.Creation{Kind: parley.Direct, Users: []parley.UserID{bob.User}}
	id, err := chat.Create(ctx, s, ann, direct)
	check(err)
	check(chat.Admin{Service: s}.Delete(ctx, id))
	_, err = chat.Create(ctx, s, ann, direct)
	check(err)

	store := new(oneUpload)
	store.record.Conversation, store.record.By = id, ann.User
	f := &Files{store: store, service: s, logger: logger}
	check(f.EraseDeleted(ctx, map[parley.ConversationID]parley.TenantID{id: 0}, nil))
	if !store.kept {
		t.Error("an upload for the new conversation was erased")
	}
}
