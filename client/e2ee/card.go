package e2ee

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
	"github.com/parleychat/parley/internal/base/text/attached"
	"github.com/parleychat/parley/wire"
)

// cardOf omits a malformed card. Its message stays readable, as it is on devices that know no cards.
func cardOf(c *wire.Content) string {
	if card.Type(c.GetCard()) == "" || isAnonymousPoll(c.Card) {
		return ""
	}
	return c.Card
}

// isAnonymousPoll reports a poll that cannot keep its promise, because every member's device sees each vote's sender.
func isAnonymousPoll(encoded string) bool {
	terms := card.PollOf(encoded)
	return terms != nil && terms.Anonymous
}

// changesPoll reports an edit from or to a poll, which would change the meaning of votes.
func changesPoll(before, after string) bool {
	return card.Type(before) == card.Poll || card.Type(after) == card.Poll
}

// editOf returns the content of an edit. That replaces the whole of the current content, so it repeats what the request keeps.
func editOf(q *wire.Edit, current *wire.Content, target []byte) (*wire.Content, error) {
	if changesPoll(current.Card, q.GetCard()) {
		return nil, refuse(parley.NotAllowed, "a poll cannot be edited, and an edit cannot add one")
	}
	c := &wire.Content{Type: wire.ContentType_CONTENT_EDIT, Kind: current.Kind, Text: q.Text, Data: q.Data, Card: q.GetCard(), Target: target}
	if q.Card == nil {
		c.Card = cardOf(current)
		if card.Type(c.Card) == card.Link && card.PreviewIn(c.Card, []byte(c.Text)) == nil {
			c.Card = "" // a preview goes with its link
		}
	} else if len(q.Text)+len(q.Data) == 0 {
		c.Text, c.Data = current.Text, current.Data
	}
	if c.Kind != wire.Kind_KIND_TEXT && len(c.Data) == 0 { // the text is the caption
		data, err := attached.WithText(parley.Kind(c.Kind), current.Data, []byte(c.Text))
		if err != nil {
			return nil, refuse(parley.BadRequest, "a caption must be UTF-8 of at most 4,000 characters")
		}
		c.Text, c.Data = "", data
	}
	if c.Card != "" && len(c.Text)+len(c.Data) == 0 {
		return nil, refuse(parley.BadCard, "a card needs a text, for clients that cannot show it")
	}
	return c, nil
}
