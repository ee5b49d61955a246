package chat

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"regexp"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/jsonerr"
)

var memberName = regexp.MustCompile(`^[a-z0-9_]+$`)

// decodeCard reads one of Parley's cards into a struct. JSON parsers disagree about repeated names and
// about case, so it refuses both. Otherwise a client could show a text that moderation has not seen.
func decodeCard(card string, into any) error {
	if err := unmarshalCard(card, into); err != nil {
		return err
	}
	var members map[string]jsontext.Value
	if err := jsonv2.Unmarshal([]byte(card), &members, jsontext.AllowInvalidUTF8(true)); err != nil { // allows half a surrogate pair
		return fmt.Errorf("%w: a member of the card is repeated: %.300s", parley.BadCard, err.Error())
	}
	for name := range members {
		if !memberName.MatchString(name) {
			return fmt.Errorf("%w: the name of the card's member %.80q is not in a-z, 0-9 and _", parley.BadCard, name)
		}
	}
	return nil
}

// unmarshalCard names the field whose value has the wrong type.
func unmarshalCard(card string, into any) error {
	err := json.Unmarshal([]byte(card), into)
	if cause, ok := jsonerr.Explain(err); ok {
		return fmt.Errorf("%w: the card's %s", parley.BadCard, cause)
	} else if err != nil {
		return fmt.Errorf("%w: %.300s", parley.BadCard, err.Error())
	}
	return nil
}

func checkCardText(what, text string, most int) error {
	if n := utf8.RuneCountInString(text); n > most {
		return fmt.Errorf("%w: %s has %d characters, the limit is %d", parley.BadCard, what, n, most)
	}
	return nil
}
