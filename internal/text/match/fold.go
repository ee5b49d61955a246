package match

import (
	"slices"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// letters maps the lower-case characters that Unicode does not decompose to what people type instead.
var letters = func() map[rune]string {
	pairs := strings.Fields(`
		ß ss  æ ae  œ oe  þ th  ð d  đ d  ħ h  ł l  ø o  ə e  ґ г
		ٱ ا  ى ي  ی ي  ک ك  ة ه
		ך כ  ם מ  ן נ  ף פ  ץ צ
		‘ '  ’ '  ʼ '  “ "  ” "  „ "`)
	m := make(map[rune]string)
	for pair := range slices.Chunk(pairs, 2) {
		r, _ := utf8.DecodeRuneInString(pair[0])
		m[r] = pair[1]
	}
	return m
}()

// omitted are the marks that writers often omit. Those of other scripts are vowels or tones, and stay.
var omitted = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: 0x0300, Hi: 0x036f, Stride: 1}, // Latin, Greek and Cyrillic accents
	{Lo: 0x0591, Hi: 0x05c7, Stride: 1}, // Hebrew points
	{Lo: 0x0610, Hi: 0x06ed, Stride: 1}, // Arabic short vowels and hamza
	{Lo: 0x1ab0, Hi: 0x1aff, Stride: 1},
	{Lo: 0x1dc0, Hi: 0x1dff, Stride: 1},
	{Lo: 0x20d0, Hi: 0x20ff, Stride: 1},
	{Lo: 0xfe00, Hi: 0xfe2f, Stride: 1}, // with the variation selectors
}}

const (
	breve         = 0x0306
	arabicTatweel = 0x0640
	dakuten       = 0x3099
	handakuten    = 0x309a
)

// decompose returns the compatibility decomposition of r. Korean letters that stand alone, as in
// ㅋㅋㅠㅠ, are kept, because their decompositions would join into syllables.
func decompose(r rune) string {
	if r >= 0x3131 && r <= 0x318e {
		return string(r)
	}
	return norm.NFKD.String(string(r))
}

// simplify folds one character of a decomposition.
func simplify(r rune) string {
	if r == arabicTatweel || unicode.Is(unicode.Cf, r) || unicode.Is(omitted, r) && unicode.IsMark(r) {
		return ""
	}
	r = unicode.ToLower(unicode.ToUpper(r))
	switch {
	case letters[r] != "":
		return letters[r]
	case unicode.IsSpace(r):
		return " "
	case unicode.Is(unicode.Pd, r):
		return "-"
	case r >= 'ァ' && r <= 'ヶ':
		return string(r - 'ァ' + 'ぁ')
	case r >= '٠' && r <= '٩', r >= '۰' && r <= '۹':
		return string('0' + r&15)
	}
	return string(r)
}

func isJamoVowel(r rune) bool { return r >= 0x1161 && r <= 0x1175 }
func isJamoFinal(r rune) bool { return r >= 0x11a8 && r <= 0x11c2 }

// joins reports whether r can form one letter with the character before it.
func joins(r rune) bool {
	return r == breve || r == dakuten || r == handakuten || isJamoVowel(r) || isJamoFinal(r)
}

// voiced has the hiragana that a letter and a dakuten or handakuten form.
var voiced = func() map[[2]rune]rune {
	m := make(map[[2]rune]rune)
	for r := 'ぁ'; r <= 'ゖ'; r++ {
		if parts := []rune(decompose(r)); len(parts) == 2 {
			m[[2]rune(parts)] = r
		}
	}
	return m
}()

// compose returns the letter that a and b form, or 0. These letters stay whole, so that и does not
// match й, か does not match が, and 하 does not match 한.
func compose(a, b rune) rune {
	const vowels, finals = 21, 28
	switch {
	case a == 'и' && b == breve:
		return 'й'
	case b == dakuten || b == handakuten:
		return voiced[[2]rune{a, b}]
	case a >= 0x1100 && a <= 0x1112 && isJamoVowel(b):
		return '가' + ((a-0x1100)*vowels+b-0x1161)*finals
	case a >= '가' && a <= '힣' && (a-'가')%finals == 0 && isJamoFinal(b):
		return a + b - 0x11a7
	}
	return 0
}

// A step is one character of a decomposition, and its fold if it does not join the one before.
type step struct {
	r      rune
	folded string
}

// appendSteps defines the fold. The table caches its results.
func appendSteps(dst []byte, steps []step) []byte {
	for _, s := range steps {
		last, size := utf8.DecodeLastRune(dst)
		if letter := compose(last, s.r); letter != 0 {
			dst = utf8.AppendRune(dst[:len(dst)-size], letter)
		} else if s.folded != " " || last != ' ' {
			dst = append(dst, s.folded...)
		}
	}
	return dst
}

// A block has the folds of 256 consecutive characters.
type block struct {
	short [256]struct {
		bytes [3]byte
		size  uint8 // 0: use steps, because the fold is longer, empty, or depends on what precedes it
	}
	steps [256][]step // nil for a character that folds to itself or is in short
}

// blocks are built at first use. Those that change nothing share one block.
var (
	blocks    [(unicode.MaxRune + 1) / 256]atomic.Pointer[block]
	unchanged block
)

func buildBlock(n rune) *block {
	b, changes := new(block), false
	for i := range rune(256) {
		r := n<<8 | i
		var steps []step
		for _, d := range decompose(r) {
			steps = append(steps, step{d, simplify(d)})
		}
		folded := appendSteps(nil, steps)
		alone := !joins(steps[0].r) && steps[0].folded != "" && steps[0].folded != " "
		switch {
		case alone && string(folded) == string(r):
			continue
		case alone && len(folded) <= len(b.short[i].bytes):
			b.short[i].size = uint8(copy(b.short[i].bytes[:], folded))
		default:
			b.steps[i] = steps
		}
		changes = true
	}
	if !changes {
		b = &unchanged
	}
	blocks[n].Store(b)
	return b
}

var ascii = func() (folds [utf8.RuneSelf]byte) {
	for c := range folds {
		folds[c] = simplify(rune(c))[0]
	}
	return folds
}()

// appendFold appends the fold of text to dst, which has the fold of the text before it.
func appendFold(dst, text []byte) []byte {
	for i := 0; i < len(text); {
		if c := text[i]; c < utf8.RuneSelf {
			if c = ascii[c]; c != ' ' || len(dst) == 0 || dst[len(dst)-1] != ' ' {
				dst = append(dst, c)
			}
			i++
			continue
		}
		r, size := utf8.DecodeRune(text[i:])
		b := blocks[r>>8].Load()
		if b == nil {
			b = buildBlock(r >> 8)
		}
		switch short := &b.short[r&255]; {
		case short.size != 0:
			dst = append(dst, short.bytes[0], short.bytes[1], short.bytes[2])[:len(dst)+int(short.size)]
		case b.steps[r&255] != nil:
			dst = appendSteps(dst, b.steps[r&255])
		case size == 3:
			dst = append(dst, text[i], text[i+1], text[i+2])
		case size == 2:
			dst = append(dst, text[i], text[i+1])
		default:
			dst = utf8.AppendRune(dst, r)
		}
		i += size
	}
	return dst
}

// Fold removes case, accents, character width and invisible characters, and reduces each run of
// white space to one space.
func Fold(text string) string { return string(appendFold(nil, []byte(text))) }
