package rules

import "strings"

// unescapeLetters decodes the JSON escapes of the letters in "type" and "poll".
var unescapeLetters = strings.NewReplacer(
	`\u0074`, "t", `\u0079`, "y", `\u0070`, "p", `\u0065`, "e", `\u006f`, "o", `\u006F`, "o", `\u006c`, "l", `\u006C`, "l",
)

// isPollCard reports whether the last member "type" of a valid JSON object is "poll".
// Apply cannot use encoding/json, whose results may change with the version of Go.
func isPollCard(card string) (poll bool) {
	depth, atKey, key := 0, true, ""
	for i := 0; i < len(card); i++ {
		switch card[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case ',':
			atKey = depth == 1
		case '"':
			end := closingQuote(card, i)
			if depth == 1 {
				text := unescapeLetters.Replace(card[i+1 : end])
				if atKey {
					key, atKey = text, false
				}
				if key == "type" { // the key itself forgets an earlier value
					poll = text == "poll"
				}
			}
			i = end
		}
	}
	return poll
}

// closingQuote returns the index of the quote that ends the string at start, or len(text).
func closingQuote(text string, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return len(text)
}
