package chat

import (
	"cmp"
	"context"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/attached"
	"github.com/parleychat/parley/internal/chat/rules"
)

// The leader enforces the controls that depend on a message's content, because apply decodes no JSON.

// tooLong reports whether what readers see as a follower's text exceeds parley.Controls.MaxLength.
func tooLong(m rules.Member, kind parley.Kind, body []byte, card string) bool {
	limit := m.Row.MaxLength()
	if limit == 0 || !m.Row.Alone() || len(body)+len(card) <= limit {
		return false
	}
	if caption, files := attached.Read(kind, body); len(files) > 0 {
		body = []byte(caption)
	}
	var place map[string]any // a struct would match names in any case, unlike clients
	if cardType(card) == "location" {
		_ = unmarshalCard(card, &place) // cardType has parsed it
	}
	name, _ := place["name"].(string)
	address, _ := place["address"].(string)
	return max(utf8.RuneCount(body), utf8.RuneCountInString(name+address)) > limit
}

// forbiddenPreview reports whether a link card has a picture that its sender could not attach, or a text that they could not send.
// The card is then dropped. A refusal would fail the messages of released apps, which add previews by themselves.
func forbiddenPreview(m rules.Member, card string) bool {
	var link linkCard
	if cardType(card) != "link" || decodeCard(card, &link) != nil {
		return false
	}
	long := func(text string) bool { return tooLong(m, parley.KindText, []byte(text), "") }
	return (link.Image != "" && !m.May(parley.MayAttach)) || long(link.Title) || long(link.Description)
}

// limitSend applies both to a send that is not stored yet. With parley.TooLarge, Expected is the limit.
func limitSend(m rules.Member, c *engine.Command) engine.Result {
	x, body, _ := rules.ContentOf(c.Body)
	_, stream, number, kind := rules.SendOf(c.Body)
	if kind != parley.KindText && kind != parley.KindCiphertext && !m.May(parley.MayAttach) {
		return engine.Result{} // it is refused anyway, so its body is not worth decoding
	}
	long, preview := tooLong(m, kind, body, x.Card), forbiddenPreview(m, x.Card)
	if !long && !preview {
		return engine.Result{}
	}
	switch stored := m.Streams().Decide(stream, number, rules.SendHash(c.Body)); {
	case stored.Repeat:
	case stored.Code == parley.ResendUnknown:
		return stored
	case long && stored.Code != parley.NumberReused:
		return engine.Result{Code: parley.TooLarge, Expected: parley.Number(m.Row.MaxLength())}
	case preview:
		c.Body = rules.WithoutCard(c.Body)
	}
	return engine.Result{}
}

// limitEdit applies both to an edit, and returns the card to store.
func (s *Service) limitEdit(ctx context.Context, by parley.Identity, f *found, body []byte, card string) (string, error) {
	if card == f.Card && !f.Conversation.IsChannel() {
		return card, nil
	}
	var refusal error
	err := s.ask(ctx, by, f.Conversation, func(m rules.Member) {
		if card != f.Card && forbiddenPreview(m, card) {
			card = ""
		}
		if repeat := f.repeatsEdit(body) && card == f.Card; !repeat && tooLong(m, f.Kind, body, card) {
			refusal = rules.TooLong(m.Row.MaxLength())
		}
	})
	if err != nil {
		return "", err
	}
	return card, refusal
}

// limitReaction applies the length to a short code or a free text, which viewers see as written. One emoji always fits.
func (s *Service) limitReaction(ctx context.Context, by parley.Identity, f *found, emoji string) error {
	ascii := utf8.RuneCountInString(emoji) == len(emoji)
	if !f.Conversation.IsChannel() || (!ascii && reactionForm.MatchString(emoji)) || f.repeatsReaction(emoji) {
		return nil
	}
	var refusal error
	err := s.ask(ctx, by, f.Conversation, func(m rules.Member) {
		if tooLong(m, parley.KindText, []byte(emoji), "") {
			refusal = rules.TooLong(m.Row.MaxLength())
		}
	})
	return cmp.Or(err, refusal)
}
