package encrypted

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/tiering/object"
)

const (
	// keyObjects precedes an empty object NUMBER-ID for each key that the location has used.
	keyObjects = "encryption/keys/"

	// recheckEvery is how long a writer that expects no other key relies on what it has read.
	recheckEvery = time.Minute
)

// State says which keys a location has used.
type State struct {
	Key     string    // the ID of the one in use; "" if the location is not encrypted
	Since   time.Time // by the location's clock
	Earlier []string

	number int
	read   time.Time
}

func (s *Store) readState(ctx context.Context) (state State, err error) {
	state.read = time.Now()
	for info, err := range s.List(ctx, keyObjects) {
		if err != nil {
			return state, err
		}
		var id string
		if _, err := fmt.Sscanf(info.Name, keyObjects+"%d-%s", &state.number, &id); err != nil {
			return state, fmt.Errorf("%s is not the record of a backup key; delete it at the location", info.Name)
		}
		if state.Key != "" && state.Key != id {
			state.Earlier = append(state.Earlier, state.Key)
		}
		state.Key, state.Since = id, info.Time
	}
	return state, nil
}

// State reads the location's keys. It returns ErrKey if the store lacks the one in use.
func (s *Store) State(ctx context.Context) (State, error) {
	state, err := s.readState(ctx)
	if err != nil {
		return state, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if state.number < s.state.number { // a location that was emptied or unmounted must not get plaintext
		state = s.state
	}
	if _, err := s.keys.find(state.Key, "the backup location"); err != nil {
		s.state.read = time.Time{}
		return state, err
	}
	s.state = state
	return state, nil
}

// Current returns the ID of the key that Put uses. While the store has a newer one, it asks the location each time.
func (s *Store) Current(ctx context.Context) (_ string, err error) {
	s.mu.Lock()
	state := s.state
	s.mu.Unlock()
	if state.Key != s.keys.Newest() || time.Since(state.read) >= recheckEvery {
		state, err = s.State(ctx)
	}
	return state.Key, err
}

// Adopt makes the store's newest key that of the location, which must belong to the caller. It first calls ready, if
// that is not nil, to ask whether the other writers have the key. postponed says why the location stays as it is.
func (s *Store) Adopt(ctx context.Context, ready func() error) (postponed, err error) {
	state, err := s.readState(ctx)
	if err != nil {
		return nil, err
	}
	id := s.keys.Newest()
	if _, err := s.keys.find(state.Key, "the backup location"); err != nil || state.Key == id {
		return nil, err
	}
	if slices.Contains(state.Earlier, id) { // pruning deletes what has such a key
		return fmt.Errorf("key %s has been replaced by %s; move that to the end of --backup-key-file", id, state.Key), nil
	}
	if ready != nil {
		postponed = ready()
		if postponed != nil {
			return postponed, nil
		}
	}
	s.mu.Lock()
	name := fmt.Sprintf("%s%06d-%s", keyObjects, max(state.number, s.state.number)+1, id)
	s.mu.Unlock()
	if _, err := s.putRaw(ctx, name, strings.NewReader(""), 0, object.PutOptions{}); err != nil {
		return nil, err
	}
	_, err = s.State(ctx)
	return nil, err
}
