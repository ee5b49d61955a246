package chat

import (
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// found is a message that somebody wants to change, as he sees it.
type found struct {
	parley.Message
	first []byte     // its first body
	edit  parley.Seq // of the newest, in the companion; 0 where it was not edited
	edits int        // of it and its neighbours, whose changes stand in one row

	firstCard      string
	editsIn        parley.ConversationID // the companion of edit
	encryptedSince parley.Seq            // of the conversation, as far as the user may know
	blocker        bool                  // the user blocks the peer
	streamed       bool                  // it is a finished streamed reply
	changes        *rules.AmendedMessage // as far as the user may know; nil without any
}

// editsMax bounds the edits of rules.AmendedTogether messages: each change of one of them reads and writes what is known
// of all, and everybody's commands wait meanwhile.
const editsMax = 4096

// errSystemMessage is targetOf's error for a system message that the user can see. The message is returned with it.
var errSystemMessage = fmt.Errorf("%w: the target is a system message", parley.BadRequest)

// targetOf finds a message that a user can see. What he can not is parley.BadRequest,
// whether it is there or not, and parley.TooLate if its time is over.
func (s *Service) targetOf(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (found, error) {
	sees, err := s.sight(ctx, by, c)
	if err != nil {
		return found{}, err
	}
	return s.targetIn(ctx, by, c, &sees, seq)
}

func (s *Service) targetIn(ctx context.Context, by parley.Identity, c parley.ConversationID, sees *sight, seq parley.Seq) (f found, err error) {
	one := parley.SeqRange{From: seq, To: seq}
	if seq == 0 || seq > sees.last || !sees.has(seq) {
		return f, fmt.Errorf("%w: message %d not found", parley.BadRequest, seq)
	}
	o, err := s.overlay(ctx, by, c, sees, one)
	if err != nil {
		return f, err
	}
	o.belongs = nil // no change needs a thread's summary
	for m, err := range s.engine.Read(ctx, o.p, c, one) {
		if err != nil {
			return f, err
		}
		if o.expired(&m) {
			return f, parley.TooLate
		}
		f.Message, _ = rules.MessageOf(c, &m)
		f.Body = append([]byte{}, f.Body...)
		f.first, f.firstCard = f.Body, f.Card
	}
	if f.Seq == 0 || o.hides(seq) {
		return f, fmt.Errorf("%w: message %d not found", parley.BadRequest, seq)
	}
	if !f.Kind.BySender() {
		return f, fmt.Errorf("%w (message %d)", errSystemMessage, seq)
	}
	if a := o.of(&f.Message); a != nil {
		f.edit, f.editsIn, f.streamed = a.Edit, a.EditsIn(c, seq), a.Streamed()
		f.changes = a
	}
	f.encryptedSince, f.blocker = sees.encryptedSince, sees.blocker
	for _, list := range o.blocks {
		f.edits += list.Edits()
	}
	return f, o.lay(ctx, &f.Message)
}

func (f *found) target(actor parley.UserID) rules.Target {
	return rules.Target{Conversation: f.Conversation, Actor: actor, Seq: f.Seq, Author: f.From, At: f.At.UnixMicro(), Kind: f.Kind}
}

// amendFound changes a message. The facts about it stand, so that they are looked up before.
func (s *Service) amendFound(ctx context.Context, by parley.Identity, f *found, kind uint8, rest func(b []byte) []byte) error {
	if f.blocker { // as apply would; but the peer may have turned encryption on
		return parley.NotAllowed
	}
	t := f.target(by.User)
	return s.appendTo(ctx, by, f.Conversation, kind, rest(rules.AppendTarget(nil, &t)))
}

// Edit gives one of the user's own messages another body, while the time for that is not
// over. Those before stay readable by Edits.
func (s *Service) Edit(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, body []byte) error {
	if by.User.IsZero() { // the backend calls Revise
		return parley.NotMember
	}
	return s.Revise(ctx, by, c, seq, Revision{Body: body})
}

func (s *Service) editOwn(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, to Revision) error {
	if len(to.Body) > s.bodyMax {
		return fmt.Errorf("%w: message body is %d bytes, the limit is %d", parley.TooLarge, len(to.Body), s.bodyMax)
	}
	f, err := s.targetOf(ctx, by, c, seq)
	if err != nil {
		return err
	}
	if f.Streaming {
		return errStillOpen
	}
	body, card, err := to.complete(&f)
	if err != nil {
		return err
	}
	kind, err := f.editKind(by.User, body, card)
	if kind == 0 {
		return err
	}
	if f.edits >= editsMax {
		return fmt.Errorf("%w: edit limit reached: message %d and the messages stored with it were edited %d times", parley.TooLarge, seq, f.edits)
	}
	if f.Kind == parley.KindText && !utf8.Valid(body) { // no client could read the page that has it
		return fmt.Errorf("%w: text is not valid UTF-8", parley.BadRequest)
	}
	card, err = s.limitEdit(ctx, by, &f, body, card)
	if err != nil {
		return err
	}
	repeat := f.repeatsEdit(body) && card == f.Card
	if f.From == by.User && !f.Deleted && !repeat { // the others are pushed to nobody
		if err := s.limitRoomEdit(ctx, by, c, len(body)+len(card)); err != nil {
			return err
		}
	}
	err = s.storeEdit(ctx, by, &f, kind, body, card)
	if (errors.Is(err, parley.TooLate) || errors.Is(err, parley.Frozen) || errors.Is(err, parley.Silenced)) && f.From == by.User && repeat {
		return nil
	}
	return err
}

// Delete takes a message away for everyone, also one that the user has hidden from himself. It
// keeps its sequence, and counts as unread no longer. An admin of a group may delete those of others.
func (s *Service) Delete(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) error {
	sees, err := s.sight(ctx, by, c)
	if err != nil {
		return err
	}
	sees.hides = false
	f, err := s.targetIn(ctx, by, c, &sees, seq)
	if err != nil {
		return err
	}
	if err := s.checkDeletes(by); err != nil && (f.From != by.User || (!f.Deleted && !f.isSpareCall())) {
		return err
	}
	return s.deleteFound(ctx, by, &f)
}

func (s *Service) deleteFound(ctx context.Context, by parley.Identity, f *found) error {
	return s.appendTo(ctx, by, f.Conversation, rules.KindDelete, s.deletionOf(by, f))
}

// deletionOf returns the body of a delete command.
func (s *Service) deletionOf(by parley.Identity, f *found) []byte {
	t := f.target(by.User)
	body := rules.AppendDelete(nil, &t, f.Thread)
	if by.User.IsZero() && !f.Notice { // a notice is the backend's own message
		body = rules.MarkModerated(body)
	}
	return body
}

// React answers a message with an emoji, of up to 64 bytes, in place of the one that the
// user gave before. An empty one takes it back.
func (s *Service) React(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, emoji string) error {
	return s.react(ctx, by, c, seq, emoji, false)
}

func (s *Service) react(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, emoji string, imported bool) error {
	if len(emoji) > rules.EmojiMax || !utf8.ValidString(emoji) {
		return fmt.Errorf("%w: invalid emoji (%d bytes): must be valid UTF-8 of at most %d bytes", parley.BadRequest, len(emoji), rules.EmojiMax)
	}
	f, err := s.targetOf(ctx, by, c, seq)
	if err != nil {
		return err
	}
	if f.encryptedSince != 0 && imported {
		return fmt.Errorf("%w: an encrypted conversation accepts no imports", parley.Encrypted)
	}
	if f.encryptedSince != 0 {
		return Groups{s}.reactInPlaintext(ctx, by, &f, emoji)
	}
	if err := s.checkReaction(&f, emoji); err != nil {
		return err
	}
	if err := s.limitReaction(ctx, by, &f, emoji); err != nil {
		return err
	}
	return s.amendFound(ctx, by, &f, rules.KindReact, func(b []byte) []byte {
		if imported {
			return rules.MarkImported(rules.AppendText(b, emoji))
		}
		return rules.AppendText(b, emoji)
	})
}

// Hide deletes messages for the user alone, on all his devices. They must not be beyond
// his read watermark.
func (s *Service) Hide(ctx context.Context, by parley.Identity, c parley.ConversationID, r parley.SeqRange) error {
	return s.hide(ctx, by, c, r, hideCommand(by, c, r))
}

func hideCommand(by parley.Identity, c parley.ConversationID, r parley.SeqRange) []byte {
	b := rules.AppendActor(nil, c, by.User)
	return rules.AppendVarint(rules.AppendVarint(b, uint64(r.From)), uint64(r.To))
}

func (s *Service) hide(ctx context.Context, by parley.Identity, c parley.ConversationID, r parley.SeqRange, command []byte) error {
	err := s.appendTo(ctx, by, c, rules.KindHide, command)
	if err != nil {
		return err
	}
	return s.markHiddenReplies(ctx, by, c, r)
}
