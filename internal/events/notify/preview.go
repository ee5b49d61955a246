package notify

import (
	"bytes"
	"strings"
	"sync"
	"unicode"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/plain"
	"github.com/parleychat/parley/internal/base/text/textcut"
	"github.com/parleychat/parley/internal/events/push"
)

// The limits, in characters, keep a payload below the providers' 4 KB even if JSON escapes
// every character.
const (
	titleMax  = 80
	authorMax = 40
	textMax   = 140
)

// What a user without keys is shown when encryption is turned on. Messages to them wait on their
// senders' devices, so nothing else would notify them.
const (
	encryptedTitle = "Encrypted conversation" // if it has neither a title nor an author
	encryptedBody  = "Open the app to receive encrypted messages"
)

var attachmentBodies = map[parley.Kind]string{
	parley.KindImage: "Photo", parley.KindVideo: "Video", parley.KindAudio: "Audio", parley.KindDocument: "File",
}

// examinedMax is how many bytes of a text its preview is made from.
const examinedMax = 16 * textMax

// lazyPreview defers the parsing of a text, because few messages of a burst are shown.
func lazyPreview(kind parley.Kind, body []byte, markdown bool) func() string {
	body = bytes.Clone(body[:min(len(body), examinedMax)])
	return sync.OnceValue(func() string { return preview(kind, body, markdown) })
}

// preview describes a message in one short line.
func preview(kind parley.Kind, body []byte, markdown bool) string {
	line := attachmentBodies[kind]
	if kind == parley.KindText {
		line = shorten(plain.Text(string(body[:min(len(body), examinedMax)]), markdown), textMax)
	}
	if plain.Blank(line) {
		return push.GenericBody
	}
	return line
}

// titleAndBody names the conversation in the title, or else the author. In a group, the body
// names the author.
func titleAndBody(c parley.ConversationID, title, author, preview string) (string, string) {
	title = shorten(plain.Name(title), titleMax)
	switch {
	case title == "":
		return shorten(author, titleMax), preview
	case c.IsChannel():
		return title, preview
	}
	return title, shorten(author, authorMax) + ": " + preview
}

// shorten returns one line of valid UTF-8 with at most limit characters. Each run of white
// space and control characters becomes one space.
func shorten(text string, limit int) string {
	line := make([]rune, 0, min(len(text), limit+1))
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
		if len(line) > 0 {
			line = append(line, ' ')
		}
		for _, r := range word {
			if len(line) >= limit {
				return strings.TrimRight(textcut.Prefix(string(line), len(string(line[:limit-1]))), " \u200d") + "…"
			}
			line = append(line, r)
		}
	}
	return string(line)
}
