package client

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
)

// checkExtras rejects what must not enter the outbox: the server would refuse it much later,
// and a FileStore would replace invalid UTF-8 silently.
func checkExtras(x Extras) error {
	for _, user := range x.Mentions {
		if !utf8.ValidString(user) {
			return fmt.Errorf("client: mention %.80q is not valid UTF-8: %w", user, parley.BadRequest)
		}
	}
	if err := card.Check(x.Card); err != nil {
		return err
	}
	return checkMetadata(x.Metadata)
}

// checkMetadata accepts the empty string and JSON objects up to parley.MetadataMax bytes.
func checkMetadata(s string) error {
	switch {
	case s == "":
		return nil
	case len(s) > parley.MetadataMax:
		return fmt.Errorf("client: metadata is %d bytes, limit is %d: %w", len(s), parley.MetadataMax, parley.TooLarge)
	case !utf8.ValidString(s):
		return fmt.Errorf("client: metadata is not valid UTF-8: %w", parley.BadRequest)
	case !json.Valid([]byte(s)) || strings.TrimSpace(s)[0] != '{':
		return fmt.Errorf("client: metadata %.80q is not a JSON object: %w", s, parley.BadRequest)
	}
	return nil
}
