package actions

import (
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

var errBackendNames = fmt.Errorf("%w: only the application's backend can set display names", parley.NotAllowed)

// OwnName checks the display name, or nil, that a user asks for, and returns the one to store.
// Where only the backend sets names, the current one is accepted and ignored, because forms send
// all their fields. It runs at the user's home.
func OwnName(s *chat.Service, who parley.Identity, name *string) (*string, error) {
	if name == nil || chat.UsersCanSetNames(s) {
		return name, nil
	}
	var err error
	if now, _ := s.Profile(who.User); now.Name != *name {
		err = errBackendNames
	}
	return nil, err
}
