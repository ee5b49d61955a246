package hook

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// attachmentText returns the captions and file names in the metadata of attachments
// (docs/features/attachments.md), one on each line.
func attachmentText(body []byte) string { return fieldText(body, "caption", "name") }

// fieldText returns the values of some fields of a JSON text, one on each line.
//
// It finds what any client may show: every such field, at any depth, in any case, and before a
// syntax error. Unmarshal would let a sender hide one behind a duplicate key or deep nesting.
func fieldText(body []byte, names ...string) string {
	body = bytes.TrimPrefix(body, []byte(byteOrderMark))
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	var lines []string
	for shown := false; ; {
		token, err := d.Token()
		if err != nil {
			return strings.Join(lines, "\n")
		}
		text, _ := token.(string)
		if shown && text != "" {
			lines = append(lines, text)
		}
		shown = slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(text, name) }) &&
			followsKey(body[d.InputOffset():])
	}
}

// followsKey reports whether the JSON text after a string makes that string a key.
func followsKey(rest []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(rest, " \t\r\n"), []byte(":"))
}
