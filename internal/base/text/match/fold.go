package match

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/parleychat/parley/internal/base/text/plain"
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
	if r == arabicTatweel || unicode.Is(unicode.Cf, r) || (unicode.Is(omitted, r) && unicode.IsMark(r)) {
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

// A block has the steps of 256 consecutive characters, and nil for those that fold to themselves.
type block [256][]step

// blocks are built at first use. Those that change nothing share one block.
var (
	blocks    [(unicode.MaxRune + 1) / 256]atomic.Pointer[block]
	unchanged block
)

// short has the folds of the characters below U+10000 whose blocks are built: the bytes from the
// lowest up, then their number, then shortValid. It has 0 for a fold that is longer than 3 bytes,
// or that depends on what precedes it.
var short [1 << 16]atomic.Uint32

const shortValid = 1 << 31

func buildBlock(n rune) *block {
	b := &unchanged
	for i := range rune(256) {
		r := n<<8 | i
		var steps []step
		for _, d := range decompose(r) {
			steps = append(steps, step{d, simplify(d)})
		}
		folded := appendSteps(nil, steps)
		alone := !joins(steps[0].r) && steps[0].folded != " " && (steps[0].folded != "" || len(steps) == 1)
		if alone && len(folded) <= 3 && int(r) < len(short) && !utf16.IsSurrogate(r) {
			entry := [4]byte{3: byte(len(folded))}
			copy(entry[:], folded)
			short[r].Store(binary.LittleEndian.Uint32(entry[:]) | shortValid)
		}
		if !alone || string(folded) != string(r) {
			if b == &unchanged {
				b = new(block)
			}
			b[i] = steps
		}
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
	dst, _ = foldAndCount(dst, text)
	return dst
}

// isMarker is 1 for the characters of plain.Markers.
var isMarker = func() (table [utf8.RuneSelf]byte) {
	for _, c := range plain.Markers {
		table[c] = 1
	}
	return table
}()

// foldAndCount is appendFold, and also counts formatting markers, which saves a search a second pass.
func foldAndCount(dst, text []byte) (_ []byte, markers int) {
	for {
		dst, text, markers = appendShort(dst, text, markers)
		if len(text) == 0 {
			return dst, markers
		}
		r, size := utf8.DecodeRune(text)
		b := blocks[r>>8].Load()
		if b == nil {
			b = buildBlock(r >> 8)
		}
		text = text[size:]
		if b[r&255] != nil {
			dst = appendSteps(dst, b[r&255])
		} else {
			dst = utf8.AppendRune(dst, r)
		}
	}
}

// appendShort is the fast path of appendFold, where a search spends most of its time. It stops at
// a character that short does not have. It decodes UTF-8 itself to save a call for each.
func appendShort(dst, text []byte, markers int) (_, rest []byte, _ int) {
	n, i := len(dst), 0
	dst = slices.Grow(dst, len(text)*3/2+4) // 2 bytes fold to at most 3, and each store writes 4
	dst = dst[:cap(dst)]
	for i < len(text) {
		c := uint32(text[i])
		if c < utf8.RuneSelf {
			last := byte(0)
			if n > 0 {
				last = dst[n-1]
			}
			for ; i < len(text) && text[i] < utf8.RuneSelf; i++ {
				folded := ascii[text[i]]
				markers += int(isMarker[text[i]])
				dst[n] = folded
				if (folded^' ')|(last^' ') != 0 {
					n++
				}
				last = folded
			}
			continue
		}
		var r uint32
		size := 2
		if c >= 0xc2 && c < 0xe0 && i+1 < len(text) && text[i+1]&0xc0 == 0x80 {
			r = c&0x1f<<6 | uint32(text[i+1]&0x3f)
		} else if c&0xf0 == 0xe0 && i+2 < len(text) && text[i+1]&0xc0 == 0x80 && text[i+2]&0xc0 == 0x80 {
			r, size = c&0xf<<12|uint32(text[i+1]&0x3f)<<6|uint32(text[i+2]&0x3f), 3
			if r < 0x800 {
				break
			}
		} else {
			break
		}
		entry := short[uint16(r)].Load()
		if entry == 0 {
			break
		}
		binary.LittleEndian.PutUint32(dst[n:n+4], entry)
		n, i = n+int(entry>>24&3), i+size
	}
	return dst[:n], text[i:], markers
}

// Fold removes case, accents, character width and invisible characters, and reduces each run of
// white space to one space.
func Fold(text string) string { return string(appendFold(nil, []byte(text))) }
