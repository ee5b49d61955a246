package main

import (
	"encoding/hex"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/e2ee"
)

// encryptionMethods are about encrypted conversations.
func (d *device) encryptionMethods() map[string]any {
	return map[string]any{
		"encryption.status":       d.encryptionStatus,
		"encryption.safetyNumber": d.safetyNumber,
		"encryption.verify":       d.keys.Verify,
	}
}

func (d *device) encryptionStatus(id parley.ConversationID) (object, error) {
	s, err := d.keys.Status(id)
	if err != nil {
		return nil, err
	}
	all, err := d.keys.Notices(id)
	notices := []object{}
	for _, n := range all {
		notices = append(notices, object{"user": n.User, "after": n.After})
	}
	return object{
		"joined": s.Joined, "epoch": s.Epoch, "authenticator": hex.EncodeToString(s.Authenticator),
		"notices": notices, "unverified": unverified(s),
	}, err
}

func (d *device) safetyNumber(id parley.ConversationID, user string) (any, error) {
	number, err := d.keys.SafetyNumber(id, user)
	if errors.Is(err, e2ee.ErrNoKeys) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	verified, err := d.keys.Verified(id, user)
	return object{"number": number, "verified": verified}, err
}
