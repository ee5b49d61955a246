// Package attached reads and edits the body of a message with files; see docs/features/attachments.md.
// The sender wrote that body, so none of it is trusted.
package attached

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/parleychat/parley"
)

const (
	captionMax = 4000    // UTF-16 code units
	numberMax  = 1 << 53 // larger integers are not exact in JSON
)

// File is what the sender says about an attachment.
type File struct {
	Kind     string  `json:"kind"`
	Name     string  `json:"name,omitempty"`
	Type     string  `json:"type,omitempty"`
	Size     int64   `json:"size,omitempty"`
	Width    int64   `json:"width,omitempty"`
	Height   int64   `json:"height,omitempty"`
	Duration float64 `json:"duration,omitempty"`
}

func hasFiles(k parley.Kind) bool { return k >= parley.KindImage && k <= parley.KindDocument }

// Read returns the caption and the files of a message. It leaves out each value that is invalid.
func Read(kind parley.Kind, body []byte) (caption string, files []File) {
	if !hasFiles(kind) {
		return "", nil
	}
	var members map[string]any         // a struct would match names in any case, unlike clients
	_ = json.Unmarshal(body, &members) // a number out of range must not hide the rest
	caption, _ = members["caption"].(string)
	entries, _ := members["files"].([]any)
	for _, entry := range entries[:min(len(entries), parley.MediaMax)] {
		fields, _ := entry.(map[string]any)
		files = append(files, fileOf(fields))
	}
	return caption, files
}

func fileOf(fields map[string]any) File {
	text := func(name string) string {
		value, _ := fields[name].(string)
		return strings.Join(strings.FieldsFunc(value, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Bidi_Control) }), "")
	}
	number := func(name string) float64 {
		if value, _ := fields[name].(float64); value > 0 && value < numberMax {
			return value
		}
		return 0
	}
	f := File{
		Kind: text("kind"), Name: text("name"), Type: text("type"),
		Size: int64(number("size")), Width: int64(number("width")), Height: int64(number("height")), Duration: number("duration"),
	}
	f.Name = f.Name[strings.LastIndexAny(f.Name, `/\`)+1:]
	if !slices.Contains([]string{"image", "video", "audio"}, f.Kind) {
		f.Kind = "document"
	}
	return f
}

// WithText returns a message's body after an edit of its text, which for a message with files is the caption.
// The text replaces the whole body if that is in an application's own format. So does a text that is a JSON object,
// unless the list of files would be lost.
func WithText(kind parley.Kind, body, text []byte) ([]byte, error) {
	if !hasFiles(kind) {
		return text, nil
	}
	var members, given map[string]json.RawMessage
	isObject := len(body) == 0 || json.Unmarshal(body, &members) == nil
	ownFormat := !isObject || (len(members) > 0 && members["files"] == nil && members["caption"] == nil)
	isBody := json.Unmarshal(text, &given) == nil && given != nil && (given["files"] != nil || members["files"] == nil)
	if ownFormat || isBody {
		return text, nil
	}
	if caption, _ := Read(kind, body); caption == string(text) {
		return body, nil
	}
	if !utf8.Valid(text) {
		return nil, fmt.Errorf("%w: text is not valid UTF-8", parley.BadRequest)
	}
	if n := len(utf16.Encode(bytes.Runes(text))); n > captionMax {
		return nil, fmt.Errorf("%w: the caption has %d UTF-16 code units, the limit is %d", parley.TooLarge, n, captionMax)
	}
	edited := make(map[string]any)
	for name, value := range members {
		edited[name] = value
	}
	edited["caption"] = string(text)
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(edited)
	return bytes.TrimSpace(out.Bytes()), err
}
