package export

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/textcut"
)

// The server's limits; see docs/reference/limits.md.
const (
	GroupMax = 500

	nameMax        = 100
	titleMax       = 200
	descriptionMax = 2000
	pictureMax     = 512
	externalIDMax  = 128
	depthMax       = 16
	textMax        = 60 << 10
	captionMax     = 2500 // of 4,000; the rest is for notes about missing files
)

// oneLine replaces the line breaks, padding and control characters of a name or title with single spaces.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || unicode.IsControl(r) }), " ")
}

func (e *Export) fitText(kind Kind, where, field, text string, limit int) string {
	if utf8.RuneCountInString(text) <= limit {
		return text
	}
	e.Report.Change(kind, where, fmt.Sprintf("%s cut to %d characters", field, limit))
	return textcut.Prefix(text, len(string([]rune(text)[:limit])))
}

func (e *Export) fitPicture(kind Kind, where, picture string) string {
	if picture == "" {
		return ""
	}
	picture = WithoutSecrets(picture)
	if picture == "" || len(picture) > pictureMax {
		e.Report.Change(kind, where, "picture dropped: its URL is invalid or above 512 bytes")
		return ""
	}
	e.Report.Change(kind, where, "picture not copied: it stays a URL, without its query")
	return picture
}

// WithoutSecrets removes the parts of a URL that can hold a token. It returns "" for an invalid URL.
func WithoutSecrets(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	u.User, u.RawQuery, u.Fragment = nil, "", ""
	return u.String()
}

// fitObject returns a compact JSON object, or nil if it is empty or too large.
func (e *Export) fitObject(kind Kind, where, field string, object json.RawMessage, limit int) json.RawMessage {
	if object == nil {
		return nil
	}
	var fields map[string]any
	switch {
	case json.Unmarshal(object, &fields) != nil:
		e.Invalid(where, "%q must be a JSON object", field)
	case len(object) > limit || depth(fields) > depthMax:
		e.Report.Change(kind, where, fmt.Sprintf("%s dropped: above %d KiB or %d levels", field, limit>>10, depthMax))
	case len(fields) > 0:
		return object
	}
	return nil
}

func depth(value any) (deepest int) {
	switch v := value.(type) {
	case map[string]any:
		for _, field := range v {
			deepest = max(deepest, depth(field))
		}
	case []any:
		for _, item := range v {
			deepest = max(deepest, depth(item))
		}
	default:
		return 0
	}
	return deepest + 1
}

// MayBeCut reports whether a text is as long as one after which a split message continues.
func MayBeCut(text string) bool { return len(text) > textMax-parley.CardMax-1<<10 }

// split returns a message as one or more that are within the limits for text and files.
func split(m *Message) []*Message {
	text, files, parts := m.Text, m.Files, []*Message{m}
	if m.Body != nil { // Parley has accepted it as it is
		return parts
	}
	next := func() *Message {
		parts = append(parts, &Message{
			From: m.From, At: m.At, Markdown: m.Markdown, Thread: m.Thread, ThreadOnly: m.ThreadOnly,
			MessageState: MessageState{Seq: m.Seq, Notice: m.Notice, Timer: m.Timer},
			Notes:        Notes{Where: m.Where, Root: m.Root, Continued: true},
		})
		return parts[len(parts)-1]
	}
	last := m
	for m.Files = nil; ; last = next() {
		last.Text = textcut.Prefix(text, textMax-len(last.Card))
		text = strings.TrimPrefix(text, last.Text)
		if text == "" {
			break
		}
	}
	for some := range slices.Chunk(files, parley.MediaMax) {
		if len(last.Text) > captionMax || last.Files != nil || last.Data != nil || last.Card != nil {
			last = next()
		}
		last.Files = some
	}
	return parts
}
