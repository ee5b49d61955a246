package wordlist

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/parleychat/parley/internal/base/text/match"
)

// These symbols surround each word, so that a match of whole words is a match of a substring.
const (
	wordStart rune = -1
	wordEnd   rune = -2
)

// separators are formatting marks, and the signs that would fold to letters of the word before them.
var separators = strings.NewReplacer("*", " ", "_", " ", "~", " ", "™", " ", "℠", " ")

// symbols normalises a text, and marks its words. Letters keep their case and their accents.
func symbols(text string) []rune {
	text = strings.Join(strings.Fields(normalise(separators.Replace(strings.Map(dropInvisible, text)))), " ")
	out, inWord := make([]rune, 0, len(text)+2), false
	for _, r := range text {
		switch letter := formsWords(r); {
		case isAccent(r): // it is part of no letter, like a stroke through the text
			continue
		case letter && !inWord:
			out, inWord = append(out, wordStart), true
		case !letter && inWord && !unicode.IsMark(r):
			out, inWord = append(out, wordEnd), false
		}
		out = append(out, r)
	}
	if inWord {
		out = append(out, wordEnd)
	}
	return out
}

// normalise folds a text as a search does, but changes only the width of the characters that keepsSpelling names.
func normalise(text string) string {
	var out strings.Builder
	for text != "" {
		rest := strings.TrimLeftFunc(text, keepsSpelling)
		out.WriteString(norm.NFKC.String(text[:len(text)-len(rest)]))
		text = strings.TrimLeftFunc(rest, func(r rune) bool { return !keepsSpelling(r) })
		out.WriteString(match.Fold(rest[:len(rest)-len(text)]))
	}
	return norm.NFC.String(out.String())
}

// keepsSpelling is true in the scripts where a search treats different words as one, such as año and ano.
func keepsSpelling(r rune) bool {
	return r < utf8.RuneSelf || isAccent(r) || unicode.In(r, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Katakana)
}

func isAccent(r rune) bool { return r >= 0x0300 && r <= 0x036f }

// A spelling maps each symbol of a text before it is compared.
type spelling func(rune) rune

func asWritten(r rune) rune { return r }

func lowerCase(r rune) rune {
	if r == 'ς' {
		return 'σ'
	}
	return unicode.ToLower(r)
}

// unaccented removes the accents that mark stress. Other marks make a letter of its own in some alphabet, such as ñ, ö or ô.
func unaccented(r rune) rune {
	r = lowerCase(r)
	if r >= utf8.RuneSelf && strings.ContainsRune("áéíóúýàèìòùëïάέήίόύώϊϋΐΰёѐѝ", r) {
		r, _ = utf8.DecodeRuneInString(norm.NFD.String(string(r)))
	}
	return r
}

// dropInvisible removes the invisible characters that match.Fold keeps.
func dropInvisible(r rune) rune {
	if (unicode.IsControl(r) && !unicode.IsSpace(r)) ||
		(r >= utf8.RuneSelf && unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)) {
		return -1
	}
	return r
}

// unspaced are the scripts that have no spaces between words.
var unspaced = []*unicode.RangeTable{
	unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.Tibetan,
}

func formsWords(r rune) bool {
	const longVowel = 'ー' // Japanese, but of no script in Unicode
	return (unicode.IsLetter(r) || unicode.IsDigit(r)) && (r < utf8.RuneSelf || (r != longVowel && !unicode.In(r, unspaced...)))
}
