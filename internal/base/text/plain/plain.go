// Package plain returns what a message's text shows, without its formatting markers. Notifications,
// search and the blocked-word list use it.
//
// clients/js/src/text has the same rules, docs/features/text.md describes them, and
// wire/testdata/text-vectors.json holds both implementations to the same results.
package plain

import (
	"bytes"
	"strings"
	"unicode"
)

// Text returns the plain form of a text, in time proportional to its length.
func Text(text string, markdown bool) string {
	text = withoutBidiControls(text)
	if markdown {
		if shown, ok := fromMarkdown(text); ok {
			return shown
		}
	}
	return fromFormatting(text)
}

// Markers are the characters that format a text that is not Markdown.
const Markers = "*_~`"

// HasMarkers reports whether a text that is not Markdown can have formatting. It does not allocate.
func HasMarkers(text []byte) bool {
	for _, marker := range []byte(Markers) {
		if i := bytes.IndexByte(text, marker); i >= 0 && bytes.IndexByte(text[i+1:], marker) >= 0 {
			return true
		}
	}
	return false
}

// Name returns a name or a title, or "" if it has no visible character.
func Name(name string) string {
	if Blank(name) {
		return ""
	}
	return name
}

// Blank reports whether a text has no visible character.
func Blank(text string) bool { return !strings.ContainsFunc(text, visible) }

func visible(r rune) bool {
	const empty = "\u115f\u1160\u2800\u3164\uffa0" // the Hangul fillers, and the Braille cell without dots
	if r > ' ' && r <= '~' {
		return true
	}
	return !unicode.In(r, unicode.White_Space, unicode.Cc, unicode.Cf, unicode.M) && !strings.ContainsRune(empty, r)
}

// withoutBidiControls removes embeddings, overrides and isolates, with which a text can be made to read as another.
func withoutBidiControls(text string) string {
	const firstByte = 0xe2
	if strings.IndexByte(text, firstByte) < 0 {
		return text
	}
	return strings.Map(func(r rune) rune {
		setsDirection := (r >= 0x202a && r <= 0x202e) || (r >= 0x2066 && r <= 0x2069)
		if setsDirection {
			return -1
		}
		return r
	}, text)
}
