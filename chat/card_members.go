package chat

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/text/jsonerr"
)

var memberName = regexp.MustCompile(`^[a-z0-9_]+$`)

// decodeCard reads one of Parley's cards into a struct. JSON parsers disagree about repeated names and
// about case, so it refuses both. Otherwise a client could show a text that moderation has not seen.
func decodeCard(card string, into any) error {
	if err := unmarshalCard(card, into); err != nil {
		return err
	}
	d, seen := json.NewDecoder(strings.NewReader(card)), make(map[string]bool)
	_, err := d.Token() // the opening brace
	for err == nil && d.More() {
		token, _ := d.Token()
		name, _ := token.(string)
		if seen[name] || !memberName.MatchString(name) {
			return fmt.Errorf("%w: the card's member %.80q is repeated, or its name is not in a-z, 0-9 and _", parley.BadCard, name)
		}
		seen[name] = true
		err = d.Decode(new(json.RawMessage))
	}
	return err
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
