package plain

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const fence = "```"

// fromFormatting removes the markers that people type: *bold*, _italic_, ~strike~, `code` and ```blocks```.
func fromFormatting(text string) string {
	var parts []string
	done := 0
	for at := 0; at < len(text); {
		code, size := codeAt(text[at:])
		if strings.Contains(code, "\n") {
			prose := strings.TrimSuffix(text[done:at], "\n")
			parts = append(parts, unstyled(prose), strings.TrimSuffix(strings.TrimPrefix(code, "\n"), "\n"))
			done = len(text) - len(strings.TrimPrefix(text[at+size:], "\n"))
		}
		at += max(size, 1)
	}
	return joinFilled(append(parts, unstyled(text[done:])), "\n")
}

// joinFilled joins the parts that are not empty.
func joinFilled(parts []string, separator string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}

// codeAt returns the code that text starts with, and its size with the backticks, or 0.
func codeAt(text string) (code string, size int) {
	if text[0] != '`' {
		return "", 0
	}
	if rest, ok := strings.CutPrefix(text, fence); ok && rest != "" {
		if n := 1 + strings.Index(rest[1:], fence); n > 0 {
			return rest[:n], n + 2*len(fence)
		}
	}
	if n := strings.IndexAny(text[1:], "`\n"); n > 0 && text[1+n] == '`' {
		return text[1 : 1+n], n + 2
	}
	return "", 0
}

// styles finds the markers of prose.
type styles struct {
	text    string
	open    []int // the indexes of markers that wait for their partners; at most one of each kind
	dropped []bool
}

// unstyled removes the markers from prose. Those inside code, addresses and words stay.
func unstyled(text string) string {
	s := styles{text: text, dropped: make([]bool, len(text))}
	for at := 0; at < len(text); {
		size := 1
		switch text[at] {
		case '\n':
			s.open = s.open[:0]
		case ':', '.':
			size = addressRest(text[at:])
		case '`':
			size = s.addCode(at)
		case '*', '_', '~':
			size = len(text) - at - len(strings.TrimLeft(text[at:], text[at:at+1]))
			if size == 1 {
				s.addMarker(at)
			}
		}
		at += max(size, 1)
	}
	out := make([]byte, 0, len(text))
	for at, dropped := range s.dropped {
		if !dropped {
			out = append(out, text[at])
		}
	}
	return string(out)
}

func (s *styles) addCode(at int) int {
	code, size := codeAt(s.text[at:])
	before, _ := utf8.DecodeLastRuneInString(s.text[:at])
	after, _ := utf8.DecodeRuneInString(s.text[at+size:])
	if size == len(code)+2 && apostrophes(before, after) {
		return 0
	}
	for i := range (size - len(code)) / 2 {
		s.dropped[at+i], s.dropped[at+size-1-i] = true, true
	}
	return size
}

func (s *styles) addMarker(at int) {
	before, _ := utf8.DecodeLastRuneInString(s.text[:at])
	after, afterSize := utf8.DecodeRuneInString(s.text[at+1:])
	same := slices.IndexFunc(s.open, func(i int) bool { return s.text[i] == s.text[at] })
	switch {
	case enclosed(before, after):
	case same >= 0 && !unicode.IsSpace(before) && !inWord(after) && !isPattern(s.text[s.open[same]+1:at]):
		s.dropped[s.open[same]], s.dropped[at] = true, true
		s.open = s.open[:same]
	case afterSize > 0 && !unicode.IsSpace(after) && !endsInWord(s.text[:at]) && !endsInExpression(s.text[:at]) && !opensNothing(s.text[at:]):
		if same >= 0 {
			s.open = s.open[:same]
		}
		s.open = append(s.open, at)
	}
}

func inWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }

// endsInWord reports whether a marker after this text cannot open a style.
func endsInWord(text string) bool {
	const marksMax = 4
	r, size := utf8.DecodeLastRuneInString(text)
	if inWord(r) || r == '\\' || r == '@' || unicode.Is(unicode.Mc, r) {
		return true
	}
	for n := 0; n < marksMax && unicode.IsMark(r); n++ {
		text = text[:len(text)-size]
		r, size = utf8.DecodeLastRuneInString(text)
	}
	return unicode.IsLetter(r)
}

// addressRest returns the size of an address from its "://" or its top-level domain, without the
// punctuation and the markers at its end. It is 0 if text starts with neither.
func addressRest(text string) int {
	start := len("://")
	if !strings.HasPrefix(text, "://") {
		rest := strings.TrimLeftFunc(text[1:], func(r rune) bool { return r >= 'a' && r <= 'z' })
		letters := len(text) - 1 - len(rest)
		if text[0] != '.' || letters < 2 || letters > 12 || rest == "" || !strings.Contains("/?#", rest[:1]) {
			return 0
		}
		start = letters + 2
	}
	end := start
	for i, r := range text[start:] {
		if r == '/' || r == '=' || inWord(r) || unicode.IsMark(r) {
			end = start + i + utf8.RuneLen(r)
		} else if r <= ' ' || r > '~' || strings.ContainsRune("\"<>`", r) {
			break
		}
	}
	return end
}
