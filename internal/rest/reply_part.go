package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley/internal/leader/streaming"
)

// replyPart is a JSON string that can begin or end with half of a surrogate pair, which
// encoding/json would replace with U+FFFD.
type replyPart streaming.Part

// Schema implements huma.SchemaProvider.
func (replyPart) Schema(huma.Registry) *huma.Schema { return &huma.Schema{Type: huma.TypeString} }

// UnmarshalJSON implements json.Unmarshaler.
func (p *replyPart) UnmarshalJSON(quoted []byte) error {
	if !utf8.Valid(quoted) {
		return errors.New("text is not valid UTF-8; split it between characters")
	}
	if err := json.Unmarshal(quoted, &p.Text); err != nil {
		return err
	}
	escaped := bytes.Trim(quoted, `"`)
	if len(escaped) < escapeSize {
		return nil
	}
	first, last := codeUnit(escaped[:escapeSize]), codeUnit(escaped[len(escaped)-escapeSize:])
	if rest, replaced := strings.CutPrefix(p.Text, "\ufffd"); replaced && 0xdc00 <= first && first <= 0xdfff {
		p.Low, p.Text = first, rest
	}
	if rest, replaced := strings.CutSuffix(p.Text, "\ufffd"); replaced && 0xd800 <= last && last <= 0xdbff {
		p.Text, p.High = rest, last
	}
	return nil
}

const escapeSize = len(`\u0000`)

// codeUnit returns the value of a Unicode escape, or 0 for any other text.
func codeUnit(escape []byte) rune {
	digits, ok := bytes.CutPrefix(escape, []byte(`\u`))
	unit, err := strconv.ParseUint(string(digits), 16, 16)
	if !ok || err != nil {
		return 0
	}
	return rune(unit)
}
