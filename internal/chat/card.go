package chat

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/attached"
	"github.com/parleychat/parley/internal/chat/rules"
)

// applicationType matches the card types that Parley leaves to applications.
var applicationType = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)+$`)

const cardTypeMax = 64

// checkCard accepts a card, or nothing, beside a body.
func (s *Service) checkCard(card string, kind parley.Kind, body []byte) error {
	if card == "" {
		return nil
	}
	var members map[string]any
	switch {
	case len(card) > parley.CardMax:
		return fmt.Errorf("%w: the card is %d bytes, the limit is %d", parley.BadCard, len(card), parley.CardMax)
	case len(card)+len(body) > s.bodyMax:
		return fmt.Errorf("%w: the body and the card are %d bytes, the limit is %d", parley.TooLarge, len(card)+len(body), s.bodyMax)
	case kind == parley.KindCiphertext:
		return fmt.Errorf("%w: the card of an encrypted message must be inside its ciphertext", parley.Encrypted)
	case len(body) == 0:
		return fmt.Errorf("%w: a card needs a text for notifications, and for clients that cannot show it", parley.BadCard)
	case json.Unmarshal([]byte(card), &members) != nil || !utf8.ValidString(card):
		return fmt.Errorf("%w: the card must be a JSON object in UTF-8", parley.BadCard)
	case depth(card) > metadataDepthMax:
		return fmt.Errorf("%w: the card is nested more than %d levels deep", parley.BadCard, metadataDepthMax)
	}
	return checkCardType(card, members, kind)
}

func checkCardType(card string, members map[string]any, kind parley.Kind) error {
	switch name, _ := members["type"].(string); {
	case name == "link":
		return checkLinkCard(card)
	case name == "location":
		return checkLocation(card, members)
	case name == "poll":
		return checkPollCard(card, kind)
	case name == "call":
		return checkCallCard(card, members, kind)
	case len(name) > cardTypeMax || !applicationType.MatchString(name):
		return fmt.Errorf("%w: the card's type is %.80q; use link, location, poll, call, "+
			"or a name with a dot of up to %d characters, such as shop.offer", parley.BadCard, name, cardTypeMax)
	}
	return nil
}

// cardType returns the type of a card, or "" if it has none.
func cardType(card string) string {
	var members map[string]any
	if card == "" || json.Unmarshal([]byte(card), &members) != nil {
		return ""
	}
	name, _ := members["type"].(string)
	return name
}

func checkLocation(text string, card map[string]any) error {
	latitude, hasLatitude := card["latitude"].(float64)
	longitude, hasLongitude := card["longitude"].(float64)
	if !hasLatitude || !hasLongitude || math.Abs(latitude) > 90 || math.Abs(longitude) > 180 {
		return fmt.Errorf("%w: a location needs a latitude from -90 to 90 and a longitude from -180 to 180", parley.BadCard)
	}
	var shown struct {
		Name    string `json:"name"`
		Address string `json:"address"`
	}
	return unmarshalCard(text, &shown)
}

// Revision is the new content of a message.
type Revision struct {
	Body []byte  // if it is empty and Card is set, the body stays
	Card *string // nil keeps the card, unless it previews a link that is gone; an empty text removes it

	IsText bool // Body is a text, so in a message with files it replaces only the caption
}

// complete fills in what a revision leaves as it is.
func (to Revision) complete(f *found) (body []byte, card string, err error) {
	switch {
	case to.Card != nil && len(to.Body) == 0:
		body = f.Body
	case to.IsText:
		body, err = attached.WithText(f.Kind, f.Body, to.Body)
	default:
		body = to.Body
	}
	if to.Card == nil {
		return body, keptCard(f.Card, to.Body), err
	}
	return body, *to.Card, err
}

// Revise is Service.Edit, or for the backend editAny, that can also change the card. If the backend
// changes only the card, the message does not show as edited.
func (s *Service) Revise(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, to Revision) (err error) {
	const tries = 8
	for range tries {
		if by.User.IsZero() {
			err = s.editAny(ctx, by, c, seq, to)
		} else {
			err = s.editOwn(ctx, by, c, seq, to)
		}
		if !errors.Is(err, errEditedMeanwhile) {
			break
		}
	}
	return err
}

var (
	errEditedMeanwhile = fmt.Errorf("%w: other requests are editing the message; retry", parley.Unavailable)
	errNoticeEdit      = fmt.Errorf("%w: only the application's backend can edit a notice", parley.NotAllowed)
)

// storeEdit appends an edit of a kind, or a revise command if the message has or gets a card.
func (s *Service) storeEdit(ctx context.Context, by parley.Identity, f *found, kind uint8, body []byte, card string) error {
	if (kind != rules.KindEdit && card == "") || f.Deleted || f.blocker { // the last two are refused
		return s.amendFound(ctx, by, f, kind, func(b []byte) []byte { return append(b, body...) })
	}
	if err := cmp.Or(s.checkCard(card, f.Kind, body), checkCardEdit(f.Card, card)); err != nil {
		return err
	}
	t := f.target(by.User)
	command := rules.AppendTarget(nil, &t)
	if card == "" && f.Card == "" {
		command = append(command, body...)
	} else {
		r := rules.Revision{After: f.edit, Quiet: by.User.IsZero() && bytes.Equal(body, f.Body), Card: card, Body: body}
		kind, command = rules.KindRevise, r.AppendTo(command)
	}
	code, err := s.apply(ctx, s.engine.Partition(by.Tenant, t.Conversation), by.Tenant, kind, command)
	if code == parley.Unavailable {
		return errEditedMeanwhile
	}
	return cmp.Or(err, explain(ctx, rules.KindEdit, code))
}

// checkCardEdit refuses an edit from or to a poll or a call, which would change the meaning of its annotations.
func checkCardEdit(oldCard, newCard string) error {
	for _, name := range []string{cardType(oldCard), cardType(newCard)} {
		if name == "poll" || name == "call" {
			return fmt.Errorf("%w: a %s cannot be edited, and an edit cannot add one", parley.NotAllowed, name)
		}
	}
	return nil
}
