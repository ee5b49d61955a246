package model

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// This file has cards, notices and mentioning everyone.

// card returns a card one time in n. A few have a type that applications cannot use.
func (p *play) card(n int) string {
	switch {
	case !p.oneIn(n):
		return ""
	case p.oneIn(10):
		return `{"type":"offer"}`
	}
	return fmt.Sprintf(`{"type":"shop.offer","price":%d}`, p.rng.IntN(3))
}

func (w *world) cardFaults(card string, kind wire.Kind, body string) (no reasons) {
	if card != "" {
		poll := pollOf(card)
		no.when((poll == nil && !strings.Contains(card, ".")) || (poll != nil && len(poll.Options) > 12) || body == "", parley.BadCard)
		no.when(len(card)+len(body) > w.limits.BodyMax, parley.TooLarge)
		no.when(kind == wire.Kind_KIND_CIPHERTEXT, parley.Encrypted)
	}
	return no
}

// withCard adds the card of an edit or a send, unless it is nil.
func (o object) withCard(card *string) object {
	if card != nil {
		o["card"] = json.RawMessage(cmp.Or(*card, "{}"))
	}
	return o
}

// changeCard has some edits replace or remove the card, and some of those keep the body.
func (p *play) changeCard(q *wire.Edit) {
	if p.oneIn(2) {
		return
	}
	q.Card = new(cmp.Or(p.card(2), p.card(2)))
	if p.oneIn(2) {
		q.Text, q.Data = "", nil
	}
}

// edited returns the content that an edit gives a message, and whether it repeats the last edit.
func (x *message) edited(q *wire.Edit) (body, card string, repeat bool) {
	now := x.bodies[len(x.bodies)-1]
	body, card = bodyOf(q), x.card
	if q.Text != "" && hasFiles(x.kind) && (now == "" || strings.HasPrefix(now, `{"caption":`)) {
		body = string(captioned(q.Text))
	}
	if q.Card != nil {
		body, card = cmp.Or(body, now), *q.Card
	}
	return body, card, (len(x.bodies) > 1 || x.revised) && body == now && card == x.card && (!x.failed || body == "")
}

// revise applies an edit, unless there is a reason against it. The backend's change of only the card adds no version.
func (w *world) revise(by string, x *message, q *wire.Edit, no reasons) reasons {
	body, card, repeat := x.edited(q)
	no = append(no, w.cardFaults(card, x.kind, body)...)
	no.when(pollOf(x.card) != nil, parley.NotAllowed)
	if len(no) > 0 || repeat {
		return no
	}
	if by != backend || body != x.bodies[len(x.bodies)-1] || card+x.card == "" {
		x.bodies = append(x.bodies, body)
	}
	x.card, x.revised, x.failed = card, true, false
	x.changes++
	return nil
}

func mentions(m *wire.Message, name string) bool {
	return m.MentionsEveryone || slices.Contains(m.Mentions, name)
}

// notice adds a message of an account that is not a member. No control stops it.
func (w *world) notice(c *conversation, x *message) reasons {
	no := w.cardFaults(x.card, x.kind, x.bodies[0])
	no.when(c.dormant, parley.NotMember)
	no.when(x.everyone && (c.isDirect() || c.isChannel()), parley.NotAllowed)
	for name := range c.members {
		no.when(c.isDirect() && isErased(name), parley.UnknownUser)
	}
	if c.timer > 0 {
		x.ends = w.hour + int(c.timer)/3600
	}
	if len(no) == 0 {
		w.say(c, x)
	}
	return no
}

// backendNotifies sends a notice twice under one key, and often changes it afterwards.
func (p *play) backendNotifies(c *conversation) error {
	text, card := "shipped "+p.signature(backend), p.card(2)
	x := &message{
		from: "shop", kind: wire.Kind_KIND_TEXT, bodies: []string{text}, reactions: map[string]string{},
		card: card, notice: true, silent: p.oneIn(3), everyone: p.oneIn(4),
	}
	body := object{"from": x.from, "text": text, "notice": true, "silent": x.silent, "mentions_everyone": x.everyone}
	if card != "" {
		body.withCard(&card)
	}
	no := p.world.notice(c, x)
	for range 2 {
		got, err := p.server.administer(&call{method: "POST", path: in(c.id, "/send"), body: body, key: text})
		if err != nil {
			return err
		}
		if err := p.backendGot(fmt.Sprintf("sends the notice %q to %s", text, c.name), got, no); err != nil {
			return err
		}
	}
	if len(no) > 0 || p.oneIn(3) {
		return nil
	}
	return p.backendDoes(c, &wire.Request{Edit: &wire.Edit{Conversation: c.id, Seq: c.last(), Card: new(p.card(1))}})
}
