package activity

import (
	"bytes"
	"slices"
	"sort"

	"github.com/parleychat/parley"
)

// table is an inverted index. It has a posting for each term of each conversation, sorted by term
// and then by place, so that the conversations of every term are in the order of a listing.
type table struct {
	slots    map[parley.ConversationID]uint32 // in entries
	entries  []entry
	free     []uint32    // unused slots
	chunks   [][]posting // none is empty
	postings int
}

type entry struct {
	Place
	sender parley.UserID
	tenant parley.TenantID
	terms  []term
}

type posting struct {
	active int64
	term   term
	slot   uint32
}

// A chunk is short enough to shift on every insertion.
const chunkMax = 512

// The memory of a conversation and of a posting, with the unused room in maps, slices and chunks.
const (
	entryBytes   = 128
	postingBytes = 28
)

func (t *table) bytes() int { return (len(t.entries)-len(t.free))*entryBytes + t.postings*postingBytes }

func entryOf(id parley.ConversationID, f *facts) entry {
	return entry{Place{f.active, id}, f.sender, f.tenant, f.terms()}
}

// load adds a conversation to a new table, which cannot be used until finishLoad.
func (t *table) load(id parley.ConversationID, f *facts) {
	e := entryOf(id, f)
	t.entries, t.postings = append(t.entries, e), t.postings+len(e.terms)
}

// finishLoad makes the postings by sorting, which is several times faster than inserting them.
func (t *table) finishLoad() {
	slices.SortFunc(t.entries, func(a, b entry) int { return a.compare(&b.Place) })
	t.slots = make(map[parley.ConversationID]uint32, len(t.entries))
	keys := make([]uint64, 0, t.postings)
	for slot := range t.entries {
		e := &t.entries[slot]
		t.slots[e.Conversation] = uint32(slot)
		for _, k := range e.terms {
			keys = append(keys, uint64(k)<<32|uint64(slot))
		}
	}
	slices.Sort(keys)
	for some := range slices.Chunk(keys, chunkMax/2) {
		c := make([]posting, len(some))
		for i, key := range some {
			c[i] = posting{t.entries[uint32(key)].Active, term(key >> 32), uint32(key)}
		}
		t.chunks = append(t.chunks, c)
	}
}

// search returns the position of the first posting that is at or above a term and place. It can be
// the end of a chunk. The table must not be empty.
func (t *table) search(k term, p *Place) (chunk, i int) {
	reached := func(x *posting) bool {
		switch {
		case x.term != k:
			return x.term > k
		case x.active != p.Active:
			return x.active > p.Active
		}
		return bytes.Compare(t.entries[x.slot].Conversation[:], p.Conversation[:]) >= 0
	}
	chunk = sort.Search(len(t.chunks)-1, func(n int) bool { return reached(&t.chunks[n][len(t.chunks[n])-1]) })
	c := t.chunks[chunk]
	return chunk, sort.Search(len(c), func(n int) bool { return reached(&c[n]) })
}

func (t *table) insert(k term, slot uint32) {
	p := &t.entries[slot].Place
	x := posting{p.Active, k, slot}
	t.postings++
	if len(t.chunks) == 0 {
		t.chunks = [][]posting{{x}}
		return
	}
	n, i := t.search(k, p)
	c := slices.Insert(t.chunks[n], i, x)
	t.chunks[n] = c
	if len(c) == chunkMax {
		t.chunks[n] = c[:chunkMax/2]
		t.chunks = slices.Insert(t.chunks, n+1, append(make([]posting, 0, chunkMax), c[chunkMax/2:]...))
	}
}

func (t *table) delete(k term, p *Place) {
	n, i := t.search(k, p)
	c := slices.Delete(t.chunks[n], i, i+1)
	t.postings--
	switch {
	case len(c) == 0:
		t.chunks = slices.Delete(t.chunks, n, n+1)
	case n > 0 && len(t.chunks[n-1])+len(c) <= chunkMax*3/4: // conversations move up and leave thin chunks behind
		t.chunks[n-1] = append(t.chunks[n-1], c...)
		t.chunks = slices.Delete(t.chunks, n, n+1)
	case len(c) <= cap(c)/4:
		t.chunks[n] = slices.Clone(c)
	default:
		t.chunks[n] = c
	}
}

// set adds or updates a conversation, or removes it if f is nil.
func (t *table) set(id parley.ConversationID, f *facts) {
	if slot, ok := t.slots[id]; ok {
		e := &t.entries[slot]
		for _, k := range e.terms {
			t.delete(k, &e.Place)
		}
		*e, t.free = entry{}, append(t.free, slot)
		delete(t.slots, id)
	}
	if f == nil {
		return
	}
	slot := uint32(len(t.entries))
	if n := len(t.free); n > 0 {
		slot, t.free = t.free[n-1], t.free[:n-1]
	} else {
		t.entries = append(t.entries, entry{})
	}
	t.slots[id], t.entries[slot] = slot, entryOf(id, f)
	for _, k := range t.entries[slot].terms {
		t.insert(k, slot)
	}
}

// below returns the highest conversation with one of the terms below a place, or at it if orAt is set.
func (t *table) below(clause []term, p *Place, orAt bool) (best *entry) {
	if len(t.chunks) == 0 {
		return nil
	}
	for _, k := range clause {
		n, i := t.search(k, p)
		if c := t.chunks[n]; orAt && i < len(c) && c[i].term == k && t.entries[c[i].slot].Place == *p {
			return &t.entries[c[i].slot]
		}
		if i == 0 && n > 0 {
			n, i = n-1, len(t.chunks[n-1])
		}
		if i > 0 && t.chunks[n][i-1].term == k {
			if e := &t.entries[t.chunks[n][i-1].slot]; best == nil || e.compare(&best.Place) > 0 {
				best = e
			}
		}
	}
	return best
}

// walk is a query's progress through a table.
type walk struct {
	tenant  parley.TenantID
	clauses [][]term
	notFrom []parley.UserID
	at      Place // everything from here up has been proposed or ruled out
	steps   int   // that are left
	ended   bool
}

// propose returns up to n further conversations that satisfy all clauses. Each clause jumps to where
// the previous one stands, so an intersection costs no more steps than its rarest clause has postings.
func (t *table) propose(w *walk, n int) (found []Place) {
	for len(found) < n && w.steps > 0 {
		e := t.below(w.clauses[0], &w.at, false)
		for i, agreed := 1, 1; e != nil && agreed < len(w.clauses); i++ {
			next := t.below(w.clauses[i%len(w.clauses)], &e.Place, true)
			w.steps--
			if next == e {
				agreed++
				continue
			}
			w.at, e, agreed = e.Place, next, 1
			if e != nil && w.steps <= 0 {
				return found
			}
		}
		if e == nil {
			w.ended = true
			break
		}
		w.at, w.steps = e.Place, w.steps-1
		if e.tenant == w.tenant && !slices.Contains(w.notFrom, e.sender) {
			found = append(found, e.Place)
		}
	}
	return found
}
