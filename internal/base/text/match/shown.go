package match

import (
	"encoding/json"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/plain"
)

// Finds reports whether a message matches as it is shown, or as it was written. The second finds
// a link's destination, and a query with markers. A link preview counts as part of the text.
// It allocates only for a text that has formatting or a preview.
func (m *Matcher) Finds(message *parley.Message) bool {
	if len(m.parts) == 0 {
		return hasContent(message)
	}
	return m.findsBody(message) || m.findsPreview(message)
}

func (m *Matcher) findsBody(message *parley.Message) bool {
	if m.Message(message.Kind, message.Body) {
		return true
	}
	switch {
	case m.markers < 2 && !message.Markdown:
		return false
	case message.Kind == parley.KindText:
		return (message.Markdown || plain.HasMarkers(message.Body)) && m.Match(shown(message))
	case hasFiles(message.Kind):
		// Message has left the caption and the file names in m.text. File names often have underscores.
		return plain.HasMarkers(m.text[:m.captionSize]) && json.Valid(message.Body) && m.Match(shown(message))
	}
	return false
}

// Found returns the form of a message that Finds has matched, as valid UTF-8. If both match, it is the plain
// form of Markdown, and any other text as it was written: released programs apply the ranges to the message's text.
func (m *Matcher) Found(message *parley.Message) string {
	if !message.Markdown && m.Message(message.Kind, message.Body) {
		return Text(message.Kind, message.Body)
	}
	if text := shown(message); m.Match(text) {
		return Text(parley.KindText, text)
	}
	if !m.Message(message.Kind, message.Body) && m.findsPreview(message) {
		return Text(parley.KindText, m.text)
	}
	return Text(message.Kind, message.Body)
}

// shown is what a search looks at, with the text or the caption in its plain form.
func shown(message *parley.Message) []byte {
	if message.Kind == parley.KindText {
		return []byte(plain.Text(string(message.Body), message.Markdown))
	}
	text, captionSize := appendAttached(nil, message.Body)
	return append([]byte(plain.Text(string(text[:captionSize]), false)), text[captionSize:]...)
}
