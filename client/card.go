package client

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
	"github.com/parleychat/parley/wire"
)

// CardType returns the type of the card, such as "location" or "shop.offer", or the empty string without one.
func (x Extras) CardType() string { return card.Type(x.Card) }

// MessageChange is the new content of a message. If only Card is set, the body stays.
type MessageChange struct {
	Text string  // of parley.KindText, or the caption of a message with files
	Data []byte  // of every other kind
	Card *string // nil keeps the card, and the empty string removes it
}

// EditWith is Edit that can also replace or remove the card, which Edit and EditText keep.
func (c *Client) EditWith(ctx context.Context, id parley.ConversationID, seq parley.Seq, change MessageChange) error {
	q := &wire.Edit{Conversation: id[:], Seq: uint64(seq), Text: change.Text, Data: change.Data, Card: change.Card}
	if err := card.Check(q.GetCard()); err != nil {
		return err
	}
	return c.amend(ctx, id, &wire.Request{Edit: q}, seq)
}

// Location is the content of a card of the type "location", which json.Unmarshal reads into it.
type Location struct {
	Latitude  float64 `json:"latitude"`
	Longitude float64 `json:"longitude"`
	Accuracy  float64 `json:"accuracy,omitempty"` // in metres
	Name      string  `json:"name,omitempty"`
	Address   string  `json:"address,omitempty"`
}

// LocationMessage returns the text and the extras with which Client.SendWith shares a place. The text has a link to a map,
// for clients that show no cards. Coordinates out of range are parley.BadCard.
func LocationMessage(l Location) (text string, extras Extras, err error) {
	encoded, err := json.Marshal(struct {
		Type string `json:"type"`
		Location
	}{card.Location, l})
	if err != nil {
		return "", Extras{}, fmt.Errorf("client: encode location: %w: %w", err, parley.BadCard)
	}
	if err := card.Check(string(encoded)); err != nil {
		return "", Extras{}, err
	}
	degrees := func(x float64) string { return strconv.FormatFloat(math.Round(x*1e6)/1e6, 'f', -1, 64) }
	link := "https://www.openstreetmap.org/?mlat=" + degrees(l.Latitude) + "&mlon=" + degrees(l.Longitude)
	lines := slices.DeleteFunc([]string{l.Name, l.Address, link}, func(line string) bool { return line == "" })
	return strings.Join(lines, "\n"), Extras{Card: string(encoded)}, nil
}

// fitsCard rejects a body that the server would refuse beside a card. c.mu is held.
func (c *Client) fitsCard(body []byte, x Extras) error {
	switch size := len(body) + len(x.Card); {
	case x.Card == "":
	case len(body) == 0:
		return fmt.Errorf("client: a card needs a text, for notifications and for clients that cannot show it: %w", parley.BadCard)
	case c.meta.BodyMax > 0 && size > c.meta.BodyMax:
		return fmt.Errorf("client: message body and card are %d bytes, limit is %d: %w", size, c.meta.BodyMax, parley.TooLarge)
	}
	return nil
}
