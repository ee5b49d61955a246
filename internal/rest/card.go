package rest

import (
	"cmp"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
)

// Card is the text of a card's JSON object, or empty.
type Card string

// Schema implements huma.SchemaProvider.
func (Card) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{
		Type: huma.TypeObject, AdditionalProperties: true,
		Description: "An object of at most 12 KiB whose `type` is `location`, `link`, `poll`, `call`, " +
			"or the application's own with a dot, such as `shop.offer`.",
	}
}

// MarshalJSON implements json.Marshaler.
func (c Card) MarshalJSON() ([]byte, error) { return Metadata(c).MarshalJSON() }

// UnmarshalJSON implements json.Unmarshaler.
func (c *Card) UnmarshalJSON(text []byte) error { return (*Metadata)(c).UnmarshalJSON(text) }

func (in *editInput) revision() (to chat.Revision, err error) {
	if in.Body.Text == nil && in.Body.Data == nil && in.Body.Card == "" {
		return to, fmt.Errorf("%w: the edit is empty; set text, data or card", parley.BadRequest)
	}
	if in.Body.Card == "{}" {
		to.Card = new("")
	} else if in.Body.Card != "" {
		to.Card = new(string(in.Body.Card))
	}
	to.IsText = len(in.Body.Data) == 0
	to.Body, err = actions.EditedBody(*cmp.Or(in.Body.Text, new("")), in.Body.Data)
	return to, err
}
