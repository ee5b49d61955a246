package client

import (
	"encoding/json"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/journal"
)

// A conversation is stored again with every message. The members of a large one rarely change,
// so they have a record of their own, which is written only when they do.

// inlineMembersMax is how many members are stored inside their conversation's record.
const inlineMembersMax = 50

var bucketMembers = []byte("members")

// memberCache has the member records that were written since the store was opened.
type memberCache struct {
	mu      sync.Mutex
	members map[parley.ConversationID][]Member
}

// putConversation stores a conversation. s.mu is held.
func (s *FileStore) putConversation(tx journal.Tx, c Conversation) error {
	if len(c.Members) <= inlineMembersMax {
		if err := s.deleteMembers(tx, c.ID); err != nil {
			return err
		}
		return putJSON(tx, bucketConversations, c.ID[:], &c)
	}
	if !slices.Equal(s.members[c.ID], c.Members) {
		if err := putJSON(tx, bucketMembers, c.ID[:], c.Members); err != nil {
			return err
		}
		s.members[c.ID] = slices.Clone(c.Members)
	}
	c.Members = nil
	return putJSON(tx, bucketConversations, c.ID[:], &c)
}

func (s *FileStore) deleteMembers(tx journal.Tx, id parley.ConversationID) error {
	delete(s.members, id)
	if b := tx.Bucket(bucketMembers); b != nil && b.Get(id[:]) != nil {
		return tx.Set(bucketMembers, id[:], nil)
	}
	return nil
}

// loadMembers completes the conversations whose members have their own record.
func loadMembers(tx journal.Tx, all []Conversation) error {
	b := tx.Bucket(bucketMembers)
	for i := 0; b != nil && i < len(all); i++ {
		if value := b.Get(all[i].ID[:]); value != nil && len(all[i].Members) == 0 {
			if err := json.Unmarshal(value, &all[i].Members); err != nil {
				return err
			}
		}
	}
	return nil
}
