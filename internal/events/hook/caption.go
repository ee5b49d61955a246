package hook

import (
	"bytes"
	"encoding/json"
	"strings"
)

// attachmentText returns the captions and file names in the metadata of attachments
// (docs/features/attachments.md), one on each line.
//
// It finds what any client may show: every such field, at any depth, in any case, and before a
// syntax error. Unmarshal would let a sender hide one behind a duplicate key or deep nesting.
func attachmentText(body []byte) string {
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
		shown = (strings.EqualFold(text, "caption") || strings.EqualFold(text, "name")) &&
			bytes.HasPrefix(bytes.TrimLeft(body[d.InputOffset():], " \t\r\n"), []byte(":"))
	}
}
