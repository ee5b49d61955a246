package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// warningHeader reports a likely mistake in a request that released servers accept. The server SDKs log it.
const warningHeader = "Parley-Warning"

// cardFields are the fields that clients read, by the type of card. A poll refuses other fields instead.
var cardFields = map[string][]string{
	`"location"`: {"type", "latitude", "longitude", "accuracy", "name", "address"},
	`"link"`:     {"type", "url", "title", "description", "image"},
}

// Resolve implements huma.Resolver. In a location or a link it warns of an unknown field, and drops null fields,
// with which released clients do not show a location.
func (c *Card) Resolve(ctx huma.Context) []error {
	var fields map[string]json.RawMessage
	if *c == "" || json.Unmarshal([]byte(*c), &fields) != nil {
		return nil
	}
	known, given := cardFields[string(fields["type"])], len(fields)
	if known == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, name) {
			ctx.SetHeader(warningHeader, fmt.Sprintf("clients ignore the card's field %+.64q; the type %s has %s",
				name, fields["type"], strings.Join(known[1:], ", ")))
		} else if string(fields[name]) == "null" {
			delete(fields, name)
		}
	}
	if len(fields) == given {
		return nil
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(fields); err != nil {
		return []error{err}
	}
	*c = Card(bytes.TrimSpace(text.Bytes()))
	return nil
}
