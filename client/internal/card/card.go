// Package card checks cards by the server's rules, which it cannot apply in an encrypted conversation.
package card

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"unicode/utf8"

	"github.com/parleychat/parley"
)

// Location is the type of a card that names a place.
const Location = "location"

const (
	typeMax  = 64
	depthMax = 16
)

var applicationType = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)+$`)

// Check accepts the empty string, and a card that may be sent. Its errors match parley.BadCard.
func Check(card string) error {
	if card == "" {
		return nil
	}
	name, err := parse(card)
	if name == Poll {
		return checkNewPoll(card)
	}
	if err == nil && name != Location && name != Link && (len(name) > typeMax || !applicationType.MatchString(name)) {
		return bad("the card's type is %.80q; use location, poll, link, or a name with a dot of up to %d characters, such as shop.offer",
			name, typeMax)
	}
	return err
}

// Type returns the type of a received card, or the empty string if it is malformed. Unlike Check, it accepts the types of later versions.
func Type(card string) string {
	if card == "" {
		return ""
	}
	name, _ := parse(card) // it is empty with an error
	return name
}

func parse(card string) (name string, err error) {
	var members map[string]any
	switch {
	case len(card) > parley.CardMax:
		return "", bad("the card is %d bytes, limit is %d", len(card), parley.CardMax)
	case !utf8.ValidString(card) || json.Unmarshal([]byte(card), &members) != nil:
		return "", bad("the card %.80q is not a JSON object in UTF-8", card)
	case depth(members) > depthMax:
		return "", bad("the card is nested more than %d levels deep", depthMax)
	}
	name, _ = members["type"].(string)
	if name == Location && !(within(members["latitude"], 90) && within(members["longitude"], 180)) {
		return "", bad("a location needs a latitude from -90 to 90 and a longitude from -180 to 180")
	}
	switch name {
	case Link:
		_, err = parseLink(card)
	case Poll:
		_, err = parsePoll(card)
	}
	if err != nil {
		return "", err
	}
	return name, nil
}

// decode reads a card's members by their exact names. A struct would also match other letter cases,
// so this SDK could show another card than the others do.
func decode(card string, into map[string]any) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal([]byte(card), &members); err != nil {
		return bad("the card is not a JSON object")
	}
	for name, field := range into {
		if value := members[name]; value != nil && json.Unmarshal(value, field) != nil {
			return bad("the card's %s cannot be %.80s", name, value)
		}
	}
	return nil
}

func within(value any, limit float64) bool {
	x, ok := value.(float64)
	return ok && math.Abs(x) <= limit
}

func depth(value any) int {
	below := 0
	switch v := value.(type) {
	case map[string]any:
		for _, member := range v {
			below = max(below, depth(member))
		}
	case []any:
		for _, item := range v {
			below = max(below, depth(item))
		}
	default:
		return 0
	}
	return below + 1
}

func bad(format string, args ...any) error {
	return fmt.Errorf("client: %s: %w", fmt.Sprintf(format, args...), parley.BadCard)
}
