package auth

import (
	"encoding/json"
	"slices"

	"github.com/parleychat/parley/internal/shard/values"
)

// copiedTogether is how many keys are written with one command.
const copiedTogether = 50

// Copy makes the keys those of a list, which is the truth in another shard. It writes only
// what differs, and deletes first.
func (s *SharedAPIKeys) Copy(truth []APIKey) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	have, err := listShared(s.table)
	if err != nil {
		return err
	}
	missing := make(map[string]APIKey, len(truth))
	for _, k := range truth {
		missing[k.ID] = k
	}
	var changes []values.Value
	for _, k := range have { // a key never changes, and its ID is not used again
		if _, valid := missing[k.ID]; !valid {
			changes = append(changes, values.Value{Key: sharedKeyPrefix + k.ID})
		}
		delete(missing, k.ID)
	}
	for id, k := range missing {
		text, err := json.Marshal(k)
		if err != nil {
			return err
		}
		changes = append(changes, values.Value{Key: sharedKeyPrefix + id, Value: text})
	}
	for some := range slices.Chunk(changes, copiedTogether) {
		if err := s.table.Set(some...); err != nil {
			return err
		}
	}
	return nil
}
