package hook

import (
	"bytes"
	"encoding/json"
	"iter"
	"slices"
	"strings"
)

// attachmentText returns the captions and file names in the metadata of attachments
// (docs/features/attachments.md), one on each line.
func attachmentText(body []byte) string { return fieldText(body, "caption", "name") }

// fieldText returns the values of some fields of a JSON text, one on each line.
//
// It finds what any client may show: every such field, at any depth, in any case, and despite a
// syntax error. Unmarshal would let a sender hide one behind a duplicate key, and a Decoder behind deep nesting.
func fieldText(body []byte, names ...string) string {
	var lines []string
	shown := false
	for text, rest := range jsonStrings(body) {
		if shown && text != "" {
			lines = append(lines, text)
		}
		value, isKey := cutColon(rest)
		shown = isKey && bytes.HasPrefix(value, []byte(`"`)) &&
			slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(text, name) })
	}
	return strings.Join(lines, "\n")
}

// jsonStrings yields each string of a JSON text, with all that follows it. It ends at the first invalid string.
func jsonStrings(rest []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for {
			start := bytes.IndexByte(rest, '"')
			if start < 0 {
				return
			}
			end := start + 1
			for ; end < len(rest) && rest[end] != '"'; end++ {
				if rest[end] == '\\' {
					end++
				}
			}
			var text string
			if end >= len(rest) || json.Unmarshal(rest[start:end+1], &text) != nil {
				return
			}
			rest = rest[end+1:]
			if !yield(text, rest) {
				return
			}
		}
	}
}

// cutColon reports whether the JSON text after a string makes that string a key, and returns the text from its value on.
func cutColon(rest []byte) (value []byte, isKey bool) {
	const space = " \t\r\n"
	value, isKey = bytes.CutPrefix(bytes.TrimLeft(rest, space), []byte(":"))
	return bytes.TrimLeft(value, space), isKey
}
