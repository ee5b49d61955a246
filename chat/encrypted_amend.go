package chat

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mlswire"
)

// Encrypted edits and reactions are amendments like the others, but their commands are entries
// of the group log, where devices read them in order.

var errCiphertext = fmt.Errorf("%w: in an encrypted conversation, data must be an MLS private message with application data", parley.BadRequest)

func isCiphertext(data []byte) bool {
	_, _, err := mlswire.ParsePrivateMessage(data)
	return err == nil
}

// ExplainBadSend explains parley.BadRequest in the outcome of a send.
func ExplainBadSend(d *parley.Draft) error {
	switch {
	case d.Kind != parley.KindCiphertext || isCiphertext(d.Body):
		return ErrReplyTo
	case d.ReplyTo == 0:
		return errCiphertext
	}
	return fmt.Errorf("%w, or the conversation is encrypted and data is not an MLS private message", ErrReplyTo)
}

// lockedEmoji stands for an encrypted reaction in amendments. It is empty for no reaction.
func lockedEmoji(data []byte) string {
	if len(data) == 0 {
		return ""
	}
	sum := sha256.Sum256(data)
	return "🔒" + hex.EncodeToString(sum[:16])
}

// checkAmendment returns OK if the conversation accepts a new edit or reaction of this kind of
// command, with these bytes.
func (c conversation) checkAmendment(kind uint8, t *target, data []byte) parley.Code {
	switch plaintext := kind == kindEdit || kind == kindReact; {
	case !c.encrypted() && plaintext:
		return parley.OK
	case !c.encrypted():
		return parley.BadRequest
	case plaintext:
		return parley.Encrypted
	case kind == kindEncryptedReact && len(data) == 0:
		return parley.OK
	case kind == kindEncryptedEdit && t.seq < c.group().since(): // the message is plaintext
		return parley.TooLate
	}
	return c.group().checkCiphertext(t.conversation, data)
}

// reactEncrypted sets the actor's reaction to the rest of the command, or removes it if that is empty.
func (m *Machine) reactEncrypted(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	t := d.target()
	switch {
	case d.bad:
		return refuse(parley.BadRequest)
	case len(d.b) > reactionDataMax:
		return refuse(parley.TooLarge)
	}
	return m.setReaction(tx, c, &t, lockedEmoji(d.b))
}

// reactionDataMax limits the ciphertext of a reaction. It is part of the rules, so it never changes.
const reactionDataMax = 4 << 10

// editKind returns the command for an edit, or refuses it so that no plaintext reaches the log
// of an encrypted conversation. It returns 0 for the retry of an edit from before encryption.
func (f *found) editKind(by parley.UserID, body []byte) (uint8, error) {
	switch {
	case f.encryptedSince == 0:
		return kindEdit, nil
	case f.Seq < f.encryptedSince && f.From == by && f.edit != 0 && bytes.Equal(f.Body, body):
		return 0, nil
	case !isCiphertext(body):
		return 0, fmt.Errorf("%w: an edit must be an MLS private message", parley.Encrypted)
	case f.Seq < f.encryptedSince:
		return 0, fmt.Errorf("%w: message %d was sent before encryption was turned on, and cannot be edited", parley.TooLate, f.Seq)
	}
	return kindEncryptedEdit, nil
}

// reactInPlaintext handles a reaction without ciphertext in an encrypted conversation. It accepts
// a removal, and the retry of a reaction from before encryption.
func (g Groups) reactInPlaintext(ctx context.Context, by parley.Identity, f *found, emoji string) error {
	switch {
	case emoji == "":
		return g.Service.amendFound(ctx, by, f, kindEncryptedReact, func(b []byte) []byte { return b })
	case slices.ContainsFunc(f.Reactions, func(r parley.Reaction) bool { return r.Mine && r.Emoji == emoji }):
		return nil
	}
	return fmt.Errorf("%w: a reaction must be an MLS private message in data", parley.Encrypted)
}

// React replaces the user's reaction to a message of an encrypted conversation with an MLS private
// message. Service.React with an empty emoji removes it.
func (g Groups) React(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, data []byte) error {
	if len(data) > reactionDataMax {
		return fmt.Errorf("%w: encrypted reaction is %d bytes, the limit is %d", parley.TooLarge, len(data), reactionDataMax)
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
	return g.Service.amendFound(ctx, by, &f, kindEncryptedReact, func(b []byte) []byte { return append(b, data...) })
}
