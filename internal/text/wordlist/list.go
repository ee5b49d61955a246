// Package wordlist finds the words and phrases of an operator's list in a text.
//
// Entries and texts are folded as in a message search. An entry matches whole words, except in
// scripts that are written without spaces.
package wordlist

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/parleychat/parley/internal/text/match"
	"github.com/parleychat/parley/internal/text/plain"
)

// sizeMax limits a list, in bytes of UTF-8.
const sizeMax = 1 << 20

// List is an Aho-Corasick automaton, so a match takes time in proportion to the text alone. It is immutable.
type List struct {
	edges  map[edge]int32
	states []state // the first is the root
}

type edge struct{ from, by int32 }

type state struct {
	fallback int32 // the longest proper suffix that is a state too
	matches  bool  // an entry ends here, or at a suffix
}

// Parse reads a list in UTF-8, with one entry on each line.
func Parse(text string) (*List, error) {
	if len(text) > sizeMax {
		return nil, fmt.Errorf("the list is %d bytes, the limit is %d", len(text), sizeMax)
	}
	var entries [][]rune
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		if strings.ContainsRune(line, utf8.RuneError) || strings.ContainsRune(line, 0) {
			return nil, fmt.Errorf("line %d is not valid text; save the file as UTF-8, or as UTF-16 with a byte order mark", i+1)
		}
		if word := strings.TrimSpace(line); strings.HasPrefix(word, "*") || strings.HasSuffix(word, "*") {
			return nil, fmt.Errorf("line %d starts or ends with *, but there are no wildcards; list each form of the word", i+1)
		}
		if entry := symbols(line); len(entry) > 0 {
			entries = append(entries, entry)
		}
	}
	return compile(entries), nil
}

// compile adds one symbol of every entry at a time, so that a new state's fallback is complete already.
func compile(entries [][]rune) *List {
	l := &List{edges: map[edge]int32{}, states: make([]state, 1)}
	reached := make([]int32, len(entries))
	for len(entries) > 0 {
		left := 0
		for i, entry := range entries {
			to := l.extend(edge{reached[i], entry[0]})
			if len(entry) == 1 {
				l.states[to].matches = true
				continue
			}
			entries[left], reached[left] = entry[1:], to
			left++
		}
		entries = entries[:left]
	}
	return l
}

// extend returns the state at the end of an edge, which it adds if necessary.
func (l *List) extend(e edge) int32 {
	if to, exists := l.edges[e]; exists {
		return to
	}
	var fallback int32
	if e.from != 0 {
		fallback = l.step(l.states[e.from].fallback, e.by)
	}
	l.edges[e] = int32(len(l.states))
	l.states = append(l.states, state{fallback, l.states[fallback].matches})
	return l.edges[e]
}

func (l *List) step(from int32, by rune) int32 {
	for {
		if to, exists := l.edges[edge{from, by}]; exists || from == 0 {
			return to
		}
		from = l.states[from].fallback
	}
}

// Matches reports whether a text contains an entry, as it was written or as it would be shown.
// It tries both kinds of formatting, because an edit does not say which its message has.
func (l *List) Matches(text string) bool {
	if l.contains(text) {
		return true
	}
	return strings.ContainsAny(text, "*_~`[<&|\\") && (l.contains(plain.Text(text, false)) || l.contains(plain.Text(text, true)))
}

func (l *List) contains(text string) bool {
	var at int32
	for _, symbol := range symbols(text) {
		at = l.step(at, symbol)
		if l.states[at].matches {
			return true
		}
	}
	return false
}

// These symbols surround each word, so that a match of whole words is a match of a substring.
const (
	wordStart rune = -1
	wordEnd   rune = -2
)

// separators are formatting marks, and the signs that would fold to letters of the word before them.
var separators = strings.NewReplacer("*", " ", "_", " ", "~", " ", "™", " ", "℠", " ")

// symbols folds a text, and marks its words.
func symbols(text string) []rune {
	text = strings.TrimSpace(match.Fold(separators.Replace(strings.Map(dropInvisible, text))))
	out, inWord := make([]rune, 0, len(text)+2), false
	for _, r := range text {
		switch letter := formsWords(r); {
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
