package match

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/textlink"
)

// findsPreview matches a text together with the title and the description of its link preview, one on each line.
// It leaves these lines in m.text.
func (m *Matcher) findsPreview(message *parley.Message) bool {
	if message.Kind != parley.KindText || message.Card == "" {
		return false
	}
	m.folded = append(m.folded[:0], message.Card...) // free until Match
	var kind, title, description []byte
	var url string
	for key, value := range members(m.folded, '{') {
		switch string(unquote(key)) {
		case "type":
			kind = unquote(value)
		case "url":
			url = string(unquote(value))
		case "title":
			title = unquote(value)
		case "description":
			description = unquote(value)
		}
	}
	if string(kind) != "link" {
		return false
	}
	m.text = append(m.text[:0], message.Body...)
	for _, line := range [...][]byte{title, description} {
		if len(line) > 0 {
			m.text = append(append(m.text, '\n'), line...)
		}
	}
	return m.Match(m.text) && textlink.Contains(message.Body, url)
}
