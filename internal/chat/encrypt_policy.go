package chat

import (
	"cmp"
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// EncryptPolicy says who can turn on end-to-end encryption. It does not affect the conversations
// that are already encrypted.
type EncryptPolicy uint8

// The values of EncryptPolicy.
const (
	EncryptByAnyone  EncryptPolicy = iota // members and the backend
	EncryptByBackend                      // only the application's backend
	EncryptByNobody
)

// check returns an error unless the actor can turn encryption on. The zero actor is the backend.
func (p EncryptPolicy) check(actor parley.UserID) error {
	switch {
	case p == EncryptByAnyone, p == EncryptByBackend && actor.IsZero():
		return nil
	case p == EncryptByBackend:
		return fmt.Errorf("%w: only the application's backend can turn on end-to-end encryption", parley.NotAllowed)
	}
	return fmt.Errorf("%w: the server's operator has disabled end-to-end encryption for further conversations", parley.NotAllowed)
}

// repeatEncrypt answers an actor whom the policy refuses. If they can see that the conversation is
// encrypted, their request is a repeat.
func (g Groups) repeatEncrypt(ctx context.Context, by parley.Identity, c parley.ConversationID, refused error) error {
	err := g.Service.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		switch m := row.Member(by.User); {
		case !by.User.IsZero() && m.None():
			refused = parley.NotMember
		case row.Encrypted() && (by.User.IsZero() || !m.Flag(rules.FlagBlocks)):
			refused = nil
		}
	})
	return cmp.Or(err, refused)
}

// UsersCanEncrypt reports whether Options.Encrypt lets users turn encryption on.
func (g Groups) UsersCanEncrypt() bool { return g.Service.opts.Encrypt == EncryptByAnyone }
