package chat

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/mls/mlswire"
)

// Encrypted edits and reactions are amendments like the others, but their commands are entries
// of the group log, where devices read them in order.

var errCiphertext = fmt.Errorf("%w: in an encrypted conversation, data must be an MLS private message with application data",
	parley.BadRequest)

func isCiphertext(data []byte) bool {
	_, _, err := mlswire.ParsePrivateMessage(data)
	return err == nil
}

// ExplainBadSend explains parley.BadRequest in the outcome of a send.
func ExplainBadSend(d *parley.Draft) error {
	switch {
	case d.Thread != 0 && d.ReplyTo <= d.Thread && (d.Kind != parley.KindCiphertext || isCiphertext(d.Body)):
		return errNoRoot(d.Thread)
	case d.Thread != 0:
		return fmt.Errorf("%w; or reply_to is beyond the last message, or data is not an MLS private message", errNoRoot(d.Thread))
	case d.Kind != parley.KindCiphertext || isCiphertext(d.Body):
		return ErrReplyTo
	case d.ReplyTo == 0:
		return errCiphertext
	}
	return fmt.Errorf("%w, or the conversation is encrypted and data is not an MLS private message", ErrReplyTo)
}

// editKind returns the command for an edit, or refuses it so that no plaintext reaches the log
// of an encrypted conversation. It returns 0 for the retry of an edit from before encryption.
func (f *found) editKind(by parley.UserID, body []byte, card string) (uint8, error) {
	switch {
	case f.Notice:
		return 0, errNoticeEdit
	case f.encryptedSince == 0:
		return rules.KindEdit, nil
	case f.Seq < f.encryptedSince && f.From == by && f.edit != 0 && bytes.Equal(f.Body, body) && card == f.Card:
		return 0, nil
	case !isCiphertext(body):
		return 0, fmt.Errorf("%w: an edit must be an MLS private message", parley.Encrypted)
	case f.Seq < f.encryptedSince:
		return 0, fmt.Errorf("%w: message %d was sent before encryption was turned on, and cannot be edited", parley.TooLate, f.Seq)
	}
	return rules.KindEncryptedEdit, nil
}

// reactInPlaintext handles a reaction without ciphertext in an encrypted conversation. It accepts
// a removal, and the retry of a reaction from before encryption.
func (g Groups) reactInPlaintext(ctx context.Context, by parley.Identity, f *found, emoji string) error {
	switch {
	case emoji == "":
		return g.Service.amendFound(ctx, by, f, rules.KindEncryptedReact, func(b []byte) []byte { return b })
	case slices.ContainsFunc(f.Reactions, func(r parley.Reaction) bool { return r.Mine && r.Emoji == emoji }):
		return nil
	}
	return fmt.Errorf("%w: a reaction must be an MLS private message in data", parley.Encrypted)
}

// React replaces the user's reaction to a message of an encrypted conversation with an MLS private
// message. Service.React with an empty emoji removes it.
func (g Groups) React(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, data []byte) error {
	if len(data) > rules.ReactionDataMax {
		return fmt.Errorf("%w: encrypted reaction is %d bytes, the limit is %d", parley.TooLarge, len(data), rules.ReactionDataMax)
	}
	f, err := g.Service.targetOf(ctx, by, c, seq)
	switch {
	case err != nil:
		return err
	case f.encryptedSince == 0:
		return errNotEncrypted
	case !isCiphertext(data):
		return errCiphertext
	}
	return g.Service.amendFound(ctx, by, &f, rules.KindEncryptedReact, func(b []byte) []byte { return append(b, data...) })
}
