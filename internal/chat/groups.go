package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Groups is the MLS delivery service: it orders the handshakes of encrypted conversations and
// keeps their group logs. docs/reference/protocol-encryption.md describes the protocol.
type Groups struct{ Service *Service }

var errNotEncrypted = fmt.Errorf("%w: the conversation is not end-to-end encrypted", parley.BadRequest)

// Encrypt turns on end-to-end encryption, permanently. Either member of a direct conversation
// can do this, and in a group whoever can change the policy, if Options.Encrypt allows it.
// It is idempotent.
func (g Groups) Encrypt(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	s := g.Service
	if refused := s.opts.Encrypt.check(by.User); refused != nil {
		return g.repeatEncrypt(ctx, by, c, refused)
	}
	var stranger parley.UserID
	err := s.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) {
		if m.Row.Dormant() && m.Role() != 0 && !m.Flag(rules.FlagBlocks) {
			stranger = m.Peer().User()
		}
	})
	if err == nil && !stranger.IsZero() { // the peer must be a member for their devices to be added
		_, err = s.CreateDirect(ctx, by, stranger)
	}
	if err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindEncrypt, rules.AppendActor(nil, c, by.User))
}

// member calls f for a member of an encrypted conversation who may change its group.
func (g Groups) member(ctx context.Context, by parley.Identity, c parley.ConversationID, f func(m rules.Member)) error {
	code := parley.NotMember
	err := g.Service.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) {
		code = m.Commits()
		if code == parley.OK {
			f(m)
		}
	})
	switch {
	case err != nil || code == parley.OK:
		return err
	case code == parley.BadRequest:
		return errNotEncrypted
	case code == parley.UnknownUser:
		return errErased
	}
	return code
}

// Members reports which of the users belong to an encrypted conversation. It returns an error
// unless the caller is a member who may commit.
func (g Groups) Members(
	ctx context.Context, by parley.Identity, c parley.ConversationID, users []parley.UserID,
) (belongs []bool, err error) {
	belongs = make([]bool, len(users))
	return belongs, g.member(ctx, by, c, func(m rules.Member) {
		for i, u := range users {
			belongs[i] = !m.Row.Member(u).None()
		}
	})
}

// KeyRemoved makes commits in flight fail in those of the conversations that are encrypted, and
// makes a group stale if it has the user's signature key. Call it after the key has left the
// directory. It is durable when it returns, and can be repeated.
func (g Groups) KeyRemoved(ctx context.Context, owner parley.Identity, key [32]byte, conversations ...parley.ConversationID) error {
	s := g.Service
	encrypted := make([]bool, len(conversations))
	id := func(i int) parley.ConversationID { return conversations[i] }
	err := s.lookAll(ctx, owner, len(conversations), id, func(i int, m rules.Member, _ parley.Seq) {
		encrypted[i] = m.Role() != 0 && m.Row.Encrypted()
	})
	if err != nil {
		return err
	}
	var cmds []engine.Command
	for i, c := range conversations {
		if encrypted[i] {
			cmds = append(cmds, g.command(owner, c, rules.KindKeyRemoved, append(rules.AppendActor(nil, c, owner.User), key[:]...)))
		}
	}
	return s.appendSome(ctx, cmds)
}

func (g Groups) command(by parley.Identity, c parley.ConversationID, kind uint8, body []byte) engine.Command {
	return engine.Command{
		Partition: g.Service.engine.Partition(by.Tenant, c),
		Kind:      kind,
		Version:   rules.CommandVersion,
		Tenant:    by.Tenant,
		Body:      body,
	}
}

// opaqueType is the only media type of files in encrypted conversations.
const opaqueType = "application/octet-stream"

// MayUpload returns nil if a user may upload a file for a conversation. An encrypted one takes
// only opaque files, and takes them also from members who cannot send, because they commit too.
func (g Groups) MayUpload(ctx context.Context, by parley.Identity, c parley.ConversationID, mediaType string) error {
	switch err := g.member(ctx, by, c, func(rules.Member) {}); {
	case errors.Is(err, errNotEncrypted):
		return NewScreen(g.Service).Permits(ctx, by, &parley.Draft{Conversation: c, Kind: parley.KindDocument})
	case err == nil && mediaType != opaqueType:
		return fmt.Errorf("%w: encrypt the file and upload it as %s", parley.Encrypted, opaqueType)
	default:
		return err
	}
}
