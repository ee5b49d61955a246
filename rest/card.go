package rest

import (
	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/leader/usecase"
)

// Card is the text of a card's JSON object, or empty.
type Card string

// Schema implements huma.SchemaProvider.
func (Card) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{
		Type: huma.TypeObject, AdditionalProperties: true,
		Description: "An object of at most 12 KiB whose `type` is `location`, `link`, `poll`, " +
			"or the application's own with a dot, such as `shop.offer`.",
	}
}

// MarshalJSON implements json.Marshaler.
func (c Card) MarshalJSON() ([]byte, error) { return Metadata(c).MarshalJSON() }

// UnmarshalJSON implements json.Unmarshaler.
func (c *Card) UnmarshalJSON(text []byte) error { return (*Metadata)(c).UnmarshalJSON(text) }

func (in *editInput) revision() (to chat.Revision, err error) {
	if in.Body.Card == "{}" {
		to.Card = new("")
	} else if in.Body.Card != "" {
		to.Card = new(string(in.Body.Card))
	}
	to.Body, err = usecase.EditedBody(in.Body.Text, in.Body.Data)
	return to, err
}
