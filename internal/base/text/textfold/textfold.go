// Package textfold reduces text to the form in which a search compares it, so that a query
// matches what people read as the same text, whichever keyboard typed it.
//
// The result depends on this package's tables and on the Unicode version of the build. Do not use
// it in apply, and give an index that stores it a version.
package textfold

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Fold removes case, accents, character width, apostrophes and invisible characters. Each run of
// spaces and dashes becomes one space, and none remains at the ends. Folding a result changes nothing.
func Fold(text string) string {
	if !isASCII(text) {
		// Apostrophes go first, because ´ decomposes into a space. Decomposition can yield capitals, as for 𝐀.
		text = norm.NFKD.String(cases.Fold().String(norm.NFKD.String(strings.Map(dropApostrophe, text))))
		text = norm.NFC.String(strings.Map(simplify, letters.Replace(text)))
	} else {
		text = strings.Map(simplify, text)
	}
	return strings.Join(strings.Fields(text), " ")
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}

// letters maps the lower-case letters that Unicode does not decompose to what people type instead.
var letters = strings.NewReplacer(strings.Fields(`
	æ ae  œ oe  þ th  ð d  đ d  ɖ d  ɗ d  ħ h  ı i  ɨ i  ł l  l· l  ø o  ŧ t  ŋ n  ɲ n  ĸ k  ƙ k  ɓ b  ƴ y  ʉ u  ə e  ǝ e  ɛ e  ɔ o
	ґ г
	ٱ ا  ى ي  ی ي  ک ك  ة ه
	ך כ  ם מ  ן נ  ף פ  ץ צ`)...)

// accents are the marks that writers often omit. Those of other scripts are vowels or tones, and stay.
var accents = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: 0x0300, Hi: 0x036f, Stride: 1}, // Latin, Greek and Cyrillic
	{Lo: 0x0591, Hi: 0x05c7, Stride: 1}, // Hebrew points
	{Lo: 0x0610, Hi: 0x06ed, Stride: 1}, // Arabic short vowels and hamza
	{Lo: 0x1ab0, Hi: 0x1aff, Stride: 1},
	{Lo: 0x1dc0, Hi: 0x1dff, Stride: 1},
	{Lo: 0x20d0, Hi: 0x20ff, Stride: 1},
	{Lo: 0xfe20, Hi: 0xfe2f, Stride: 1},
}}

func dropApostrophe(r rune) rune {
	if strings.ContainsRune("'`´‘’‛′ʹʻʼʾʿ׳", r) {
		return -1
	}
	return r
}

// simplify maps one decomposed character, or drops it.
func simplify(r rune) rune {
	const arabicTatweel = 0x640
	switch {
	case r == '-':
		return ' '
	case r < utf8.RuneSelf:
		return dropApostrophe(unicode.ToLower(r))
	case unicode.Is(unicode.Pd, r):
		return ' '
	case r == arabicTatweel, unicode.In(r, unicode.Cf, unicode.Variation_Selector), unicode.Is(accents, r) && unicode.IsMark(r):
		return -1
	case r >= 'ァ' && r <= 'ヶ':
		return r - 'ァ' + 'ぁ'
	case unicode.IsDigit(r):
		zero := r // each script's digits are consecutive, in runs of ten
		for unicode.IsDigit(zero - 1) {
			zero--
		}
		return '0' + (r-zero)%10
	}
	return dropApostrophe(unicode.ToLower(r)) // case folding swaps the two cases of Cherokee
}
