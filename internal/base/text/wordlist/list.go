// Package wordlist finds the words and phrases of an operator's list in a text.
//
// An entry matches whole words, except in scripts that are written without spaces.
// docs/backend/blocked-words.md has the rules, and the forms of a list.
package wordlist

import (
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"github.com/parleychat/parley/internal/base/text/plain"
)

// exceptionPrefix starts an entry within which no other entry matches.
const exceptionPrefix = "allow:"

// List has the blocked entries and the exceptions. It is immutable.
type List struct{ blocked, allowed *automaton }

func newList(entries []string) *List {
	var blocked, allowed [][]rune
	for _, entry := range entries {
		if n := len(exceptionPrefix); len(entry) >= n && strings.EqualFold(entry[:n], exceptionPrefix) {
			allowed = append(allowed, forms(unquote(entry[n:]))...)
		} else if !hasWildcard(entry) { // s*** would block the s of "it's"
			blocked = append(blocked, forms(entry)...)
		}
	}
	return &List{blocked: compile(blocked), allowed: compile(allowed)}
}

// forms returns an entry in lower case. It adds the capitals if they are spelt otherwise, as with ß, ı and Greek accents.
func forms(entry string) [][]rune {
	lower := inLowerCase(symbols(entry))
	if len(lower) == 0 {
		return nil
	}
	capitals := symbols(cases.Upper(language.Greek).String(entry))
	if slices.Equal(inLowerCase(capitals), lower) {
		return [][]rune{lower}
	}
	return [][]rune{lower, capitals}
}

func inLowerCase(text []rune) []rune {
	lower := make([]rune, len(text))
	for i, r := range text {
		lower[i] = lowerCase(r)
	}
	return lower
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
	all := symbols(text)
	var allowedTo []int
	for first, last := range l.blocked.find(all, lowerCase, unaccented, asWritten) {
		if allowedTo == nil {
			allowedTo = l.exceptions(all)
		}
		if last >= allowedTo[first] {
			return true
		}
	}
	return false
}

// exceptions returns, for each position, the furthest end of the exceptions that start there or before.
func (l *List) exceptions(text []rune) []int {
	ends := make([]int, len(text))
	for first, last := range l.allowed.find(text, lowerCase, asWritten) {
		ends[first] = max(ends[first], last+1)
	}
	for i := 1; i < len(ends); i++ {
		ends[i] = max(ends[i], ends[i-1])
	}
	return ends
}
