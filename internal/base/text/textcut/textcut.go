// Package textcut shortens text without splitting what people see as one character (a grapheme
// cluster), such as a flag, an emoji with a skin tone, or a letter with its accents.
package textcut

import (
	"unicode/utf8"

	"github.com/rivo/uniseg"
)

// Prefix returns the longest prefix of whole characters that has at most limit bytes. If even the
// first character is longer, it cuts between code points.
func Prefix(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	if limit > 0 && text[limit-1] < utf8.RuneSelf && text[limit] < utf8.RuneSelf {
		return text[:limit]
	}
	end := 0
	for rest, state := text[:min(len(text), limit+utf8.UTFMax)], -1; ; {
		var character string
		character, rest, _, state = uniseg.FirstGraphemeClusterInString(rest, state)
		if end+len(character) > limit {
			break
		}
		end += len(character)
	}
	if end == 0 {
		for end = limit; end > 0 && !utf8.RuneStart(text[end]); {
			end--
		}
	}
	return text[:end]
}
