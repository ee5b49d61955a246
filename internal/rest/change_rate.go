package rest

import "github.com/parleychat/parley"

// rateLimited are the users' operations that reach other users each time they are repeated.
var rateLimited = map[string]bool{
	"send-message": true, "edit-message": true, "react": true, "take-back-reaction": true,
	"vote": true, "close-poll": true, "pin-message": true, "unpin-message": true,
	"describe-conversation": true, "control": true, "silence": true, "unsilence": true,
	"add-members": true, "remove-member": true, "set-role": true, "join": true,
	"join-room": true, "ban-from-room": true, "unban-from-room": true,
	"create-conversation": true, "set-profile": true, "block": true, "unblock": true,
}

// admitChange applies Options.ConversationRate to a user's operation.
func (a *API) admitChange(operation string, u parley.UserID, in any) error {
	if a.changes == nil || !rateLimited[operation] {
		return nil
	}
	var c parley.ConversationID
	if path, ok := in.(interface{ id() parley.ConversationID }); ok {
		c = path.id()
	}
	err := a.changes.Admit(u, c)
	if err != nil {
		a.counters.overloaded.Add(1)
	}
	return err
}
