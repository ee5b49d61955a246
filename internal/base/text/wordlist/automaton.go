package wordlist

import "iter"

// automaton is that of Aho and Corasick, so a search takes time in proportion to the text alone.
type automaton struct {
	edges  map[edge]int32
	states []state // the first is the root
}

type edge struct{ from, by int32 }

type state struct {
	fallback int32 // the longest proper suffix that is a state too
	longest  int32 // the length of the longest entry that ends here, or 0
}

// compile adds one symbol of every entry at a time, so that a new state's fallback is complete already.
func compile(entries [][]rune) *automaton {
	a := &automaton{edges: map[edge]int32{}, states: make([]state, 1)}
	reached := make([]int32, len(entries))
	for length := int32(1); len(entries) > 0; length++ {
		left := 0
		for i, entry := range entries {
			to := a.extend(edge{reached[i], entry[0]})
			if len(entry) == 1 {
				a.states[to].longest = length
				continue
			}
			entries[left], reached[left] = entry[1:], to
			left++
		}
		entries = entries[:left]
	}
	return a
}

// extend returns the state at the end of an edge, which it adds if necessary.
func (a *automaton) extend(e edge) int32 {
	if to, exists := a.edges[e]; exists {
		return to
	}
	var fallback int32
	if e.from != 0 {
		fallback = a.step(a.states[e.from].fallback, e.by)
	}
	a.edges[e] = int32(len(a.states))
	a.states = append(a.states, state{fallback, a.states[fallback].longest})
	return a.edges[e]
}

func (a *automaton) step(from int32, by rune) int32 {
	for {
		if to, exists := a.edges[edge{from, by}]; exists || from == 0 {
			return to
		}
		from = a.states[from].fallback
	}
}

// find yields the first and last position of each match. Of the matches that end together, it yields the longest.
func (a *automaton) find(text []rune, spellings ...spelling) iter.Seq2[int, int] {
	return func(yield func(first, last int) bool) {
		for _, spell := range spellings {
			var at int32
			for i, symbol := range text {
				at = a.step(at, spell(symbol))
				if n := int(a.states[at].longest); n > 0 && !yield(i+1-n, i) {
					return
				}
			}
		}
	}
}
