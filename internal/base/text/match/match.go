package match

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/parleychat/parley"
)

// Limits.
const (
	QueryMax  = 1024 // characters of a query
	PartsMax  = 64   // different parts of a query that are matched
	RangesMax = 32   // ranges reported for one text
)

// Matcher matches messages against one query. It reuses its buffers, so it is not safe for
// concurrent use.
type Matcher struct {
	parts        [][]byte
	text, folded []byte
	captionSize  int // of the caption that text starts with
	markers      int // in the text that was matched last
}

// New parses a query. Spaces separate its parts, except within quotation marks; a quote that is not
// closed runs to the end. Parts after the first PartsMax are ignored. The error wraps parley.BadRequest.
func New(query string) (*Matcher, error) {
	if len(query) > utf8.UTFMax*QueryMax || utf8.RuneCountInString(query) > QueryMax {
		return nil, fmt.Errorf("%w: the query is longer than %d characters", parley.BadRequest, QueryMax)
	}
	if !utf8.ValidString(query) {
		return nil, fmt.Errorf("%w: the query is not valid UTF-8", parley.BadRequest)
	}
	m := new(Matcher)
	for i, piece := range bytes.Split(withPlainQuotes(appendFold(nil, []byte(query))), []byte{'"'}) {
		parts := [][]byte{bytes.Trim(piece, " ")}
		if i%2 == 0 {
			parts = bytes.Split(piece, []byte{' '})
		}
		for _, part := range parts {
			if len(part) > 0 && !slices.ContainsFunc(m.parts, func(p []byte) bool { return bytes.Equal(p, part) }) {
				m.parts = append(m.parts, part)
			}
		}
	}
	if len(m.parts) == 0 {
		return nil, fmt.Errorf("%w: the query is empty", parley.BadRequest)
	}
	m.parts = m.parts[:min(len(m.parts), PartsMax)]
	return m, nil
}

// withPlainQuotes replaces the quotation marks of other languages, unless the query is a search for the marks themselves.
func withPlainQuotes(query []byte) []byte {
	const marks = "«»‹›「」『』《》〈〉〝〞〟‟"
	if len(bytes.Trim(query, marks+`" `)) == 0 {
		return query
	}
	return bytes.Map(func(r rune) rune {
		if strings.ContainsRune(marks, r) {
			return '"'
		}
		return r
	}, query)
}

// Message reports whether Text(kind, body) matches. It does not allocate once its buffers have grown.
func (m *Matcher) Message(kind parley.Kind, body []byte) bool {
	switch {
	case kind == parley.KindText:
		return m.Match(body)
	case hasFiles(kind):
		m.text, m.captionSize = appendAttached(m.text[:0], body)
		return m.Match(m.text) && json.Valid(body) // last, because it reads every byte of a thumbnail
	}
	return false
}

// Match reports whether text contains every part of the query.
func (m *Matcher) Match(text []byte) bool {
	m.folded, m.markers = foldAndCount(m.folded[:0], text)
	for _, part := range m.parts {
		if !bytes.Contains(m.folded, part) {
			return false
		}
	}
	return true
}

// Range is the bytes of a text from Start up to, but not including, End.
type Range struct{ Start, End int }

// Ranges returns the first RangesMax places where parts of the query occur in text, in order.
// Places that touch or overlap are merged, and a range includes the marks on its last letter.
func (m *Matcher) Ranges(text string) []Range {
	folded, from := foldWithSources([]byte(text))
	var found []Range
	for _, part := range m.parts {
		for at := 0; ; {
			i := bytes.Index(folded[at:], part)
			if i < 0 {
				break
			}
			at += i + len(part)
			found = append(found, Range{from[at-len(part)].Start, from[at-1].End})
		}
	}
	slices.SortFunc(found, func(a, b Range) int { return cmp.Compare(a.Start, b.Start) })
	var merged []Range
	for _, r := range found {
		if n := len(merged); n == 0 || r.Start > merged[n-1].End {
			if n == RangesMax {
				break
			}
			merged = append(merged, r)
		}
		last := &merged[len(merged)-1]
		last.End = skipMarks(text, max(last.End, r.End))
	}
	return merged
}

// foldWithSources returns the fold of text, and for each of its bytes the characters that it came from.
func foldWithSources(text []byte) (folded []byte, from []Range) {
	folded, from = make([]byte, 0, len(text)), make([]Range, 0, len(text))
	for i := 0; i < len(text); {
		_, size := utf8.DecodeRune(text[i:])
		last, lastSize := utf8.DecodeLastRune(folded)
		lastAt := len(folded) - lastSize
		folded = appendFold(folded, text[i:i+size])
		if now, _ := utf8.DecodeRune(folded[lastAt:]); lastSize > 0 && now != last { // composed, to a letter of the same size
			from[len(from)-1].End = i + size
		}
		for len(from) < len(folded) {
			from = append(from, Range{i, i + size})
		}
		i += size
	}
	return folded, from
}

func skipMarks(text string, at int) int {
	for {
		r, size := utf8.DecodeRuneInString(text[at:])
		if !unicode.IsMark(r) {
			return at
		}
		at += size
	}
}

// UTF16 returns the start and the end of each range in UTF-16 code units, as the protocol has them.
func UTF16(text string, ranges []Range) []uint32 {
	offsets := make([]uint32, 0, 2*len(ranges))
	at, units := 0, 0
	for _, r := range ranges {
		for _, to := range [...]int{r.Start, r.End} {
			for _, c := range text[at:to] {
				units += utf16.RuneLen(c)
			}
			at, offsets = to, append(offsets, uint32(units))
		}
	}
	return offsets
}
