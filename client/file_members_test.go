package client

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/journal"
)

func TestFileStoreKeepsManyMembers(t *testing.T) {
	store, err := OpenFileStore(filepath.Join(t.TempDir(), "store"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }()
	id := parley.ConversationID{1}
	many := make([]Member, inlineMembersMax+1)
	for i := range many {
		many[i].User = fmt.Sprint("user", i)
	}
	changed := slices.Clone(many)
	changed[7].Read = 3
	// Earlier versions store all members in the conversation's record.
	err = store.db.Update(func(tx journal.Tx) error {
		return putJSON(tx, bucketConversations, id[:], &Conversation{ID: id, Members: changed})
	})
	if err != nil {
		t.Fatal(err)
	}
	if saved, err := store.Load(); err != nil || !slices.Equal(saved.Conversations[0].Members, changed) {
		t.Fatalf("loaded %+v, %v", saved, err)
	}
	for i, members := range [][]Member{many, many, changed, many[:2], changed, nil, many, many} {
		if i == 7 {
			if err := store.Apply(&Changes{Gone: []parley.ConversationID{id}}); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.Apply(&Changes{Conversations: []Conversation{{ID: id, Members: members}}}); err != nil {
			t.Fatal(err)
		}
		saved, err := store.Load()
		if err != nil || len(saved.Conversations) != 1 || !slices.Equal(saved.Conversations[0].Members, members) {
			t.Fatalf("step %d: loaded %+v, %v", i, saved, err)
		}
	}
}
