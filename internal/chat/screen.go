package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Screen predicts what apply would make of a send or an edit, and changes nothing. A prediction
// holds only until the next command. So a caller that treats repeats and refusals differently
// from new messages must answer them from the prediction, and must not append them.
type Screen struct{ service *Service }

// NewScreen returns the screen of a service.
func NewScreen(s *Service) Screen { return Screen{s} }

// Send returns the refusal that a send would get, or whether it repeats a stored one.
func (x Screen) Send(ctx context.Context, from parley.Identity, d *parley.Draft) (repeat bool, err error) {
	return x.send(ctx, from, d, true)
}

// Unnumbered returns the refusal for a new message whose stream and number are not chosen yet.
func (x Screen) Unnumbered(ctx context.Context, from parley.Identity, d parley.Draft) error {
	d.Stream, d.Number = parley.StreamID(rand.Uint32()|1), 1 // slow mode must not take it for the sender's last message
	_, err := x.send(ctx, from, &d, false)
	return err
}

// send makes the checks of Batch.prepare and Machine.send, in their order.
func (x Screen) send(ctx context.Context, from parley.Identity, d *parley.Draft, numbered bool) (repeat bool, err error) {
	s := x.service
	if err := s.check(d, s.now().Unix()); err != nil {
		return false, err
	}
	body := rules.AppendSend(nil, from.User, d)
	r := engine.Result{Code: parley.NotMember}
	err = s.lookUser(ctx, from, d.Conversation, func(rows userRows) {
		row, sender := rows.row, rows.sender(body)
		if sender.None() {
			return
		}
		r.Code = parley.OK
		switch {
		case row.Dormant() && s.opts.BackendCreates:
			r.Code = parley.NotAllowed
		case d.ReplyTo > rows.last:
			r.Code = parley.BadRequest
		case numbered:
			r = sender.Streams().Decide(d.Stream, d.Number, rules.SendHash(body))
		}
		switch refused := sender.SendRefusal(d.Kind, &d.Extras, s.now().UnixMicro()); {
		case r.Code != parley.OK || r.Repeat:
		case row.Closed():
			r.Code = parley.UnknownUser
		case row.Full():
			r.Code = parley.NotAllowed
		case refused != parley.OK:
			r.Code = refused
		case tooLong(sender, d.Kind, d.Body, d.Card):
			r = engine.Result{Code: parley.TooLarge, Expected: parley.Number(row.MaxLength())}
		case rules.SettingsIn(rows.view).RefuseBlocked && sender.IsBlocked():
			r.Code = parley.Blocked
		case row.Encrypted():
			r.Code = row.Group().CheckSend(body)
		}
		if limits := s.limitsOf(sender); r.Code == parley.OK && !r.Repeat && limits.own != 0 {
			if wait := s.slow.predict(sender, limits, body, s.now()); wait > 0 {
				r = retryAfter(wait)
			}
		}
	})
	switch {
	case err != nil:
		return false, err
	case r.Code == parley.BadRequest:
		return false, ExplainBadSend(d)
	case r.Code != parley.OK:
		return false, refusal(&r)
	}
	return r.Repeat, nil
}

// Edit returns the refusal that an edit would get. Otherwise it returns the kind of the message,
// and whether the edit repeats the latest one.
func (x Screen) Edit(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, body []byte,
) (kind parley.Kind, repeat bool, err error) {
	m, repeat, err := x.Revise(ctx, by, c, seq, Revision{Body: body})
	return m.Kind, repeat, err
}

// Revise is Edit for a revision. It returns the message as it would be afterwards.
func (x Screen) Revise(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, to Revision,
) (revised parley.Message, repeat bool, err error) {
	s := x.service
	if len(to.Body) > s.bodyMax {
		return revised, false, fmt.Errorf("%w: message body is %d bytes, the limit is %d", parley.TooLarge, len(to.Body), s.bodyMax)
	}
	f, err := s.targetOf(ctx, by, c, seq)
	if err != nil {
		return revised, false, err
	}
	if f.Streaming {
		return revised, false, errStillOpen
	}
	body, card, err := to.complete(&f)
	if err != nil {
		return revised, false, err
	}
	kept, err := s.limitEdit(ctx, by, &f, body, card)
	if err != nil {
		return revised, false, err
	}
	revised, repeat = f.Message, f.repeatsEdit(body) && kept == f.Card
	revised.Body, revised.Card = body, card
	command, err := f.editKind(by.User, body, card)
	if command == 0 {
		return revised, err == nil, err
	}
	var may, blocked bool
	var refused parley.Code
	err = s.ask(ctx, by, c, func(m rules.Member) {
		refused = m.Refusal(parley.MayEdit, s.now().UnixMicro())
		may, blocked = refused != parley.NotAllowed && !m.Flag(rules.FlagBlocks) && !m.Row.Full(), m.IsBlocked()
	})
	obeyed := s.obeyed()
	window := int64(obeyed.EditWindow) * 1_000_000
	switch {
	case err != nil:
	case f.edits >= editsMax:
		err = fmt.Errorf("%w: edit limit reached: message %d and the messages stored with it were edited %d times", parley.TooLarge, seq, f.edits)
	case f.Kind == parley.KindText && !utf8.Valid(body):
		err = fmt.Errorf("%w: text is not valid UTF-8", parley.BadRequest)
	case f.Deleted:
		err = parley.TooLate
	case refused != parley.OK && !repeat:
		err = explain(ctx, rules.KindEdit, refused)
	case f.From != by.User || !may:
		err = parley.NotAllowed
	case obeyed.RefuseBlocked && blocked:
		err = parley.Blocked
	case window != 0 && !repeat && s.now().UnixMicro()-f.At.UnixMicro() > window:
		err = parley.TooLate
	default:
		err = cmp.Or(s.checkCard(card, f.Kind, body), checkCardEdit(f.Card, card))
	}
	if err == nil && !repeat {
		err = s.predictRoomEdit(ctx, by, c, len(body)+len(kept))
	}
	return revised, err == nil && repeat, err
}

// Created reports whether a user's creation of a conversation repeats an earlier one with the same key.
func (x Screen) Created(ctx context.Context, by parley.Identity, kind parley.ConversationKind, key string) (repeat bool, err error) {
	if key == "" || kind == parley.Direct {
		return false, nil
	}
	_, err = findDerived(ctx, x.service, by.Tenant, derivedID('k', by.Tenant, by.User, key))
	if errors.Is(err, parley.NotMember) {
		return false, nil
	}
	return err == nil, err
}

// Creation returns the refusal for a creation whose users are not known yet.
func (x Screen) Creation(by parley.Identity, n Creation) error {
	if n.Kind == parley.Direct {
		n.Users = []parley.UserID{{1}} // any peer
	}
	if err := n.check(x.service, by); err != nil || n.Controls == nil {
		return err
	}
	_, err := n.Controls.encode(x.service, n.Kind)
	return err
}

// ExternalID returns the backend's ID for a conversation of this shard, or "".
func (x Screen) ExternalID(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (id string, err error) {
	if c.IsDirect() {
		return "", nil
	}
	err = x.service.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) { id = row.Info().ExternalID })
	return id, err
}
