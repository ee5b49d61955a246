package engine

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/prefetch"
)

// A place, and then a row, that is in no cache costs a walk to memory each, and a
// command needs both. Waited for one after the other they are most of what a
// command costs; asked for some commands ahead, they are there in time. That is all
// that is done here: nothing is learnt, and an address that is wrong costs nothing.
//
// Tables and places are looked at without a lock, and may be another's by then:
// they are never given back before the engine has ended, and never become anything
// else, so that what is read in them as an address is one.

// prefetchTogether is how many commands are looked ahead for at once: about as many
// as the processor can wait for.
const prefetchTogether = 16

// placesAhead asks for what admission needs of a batch's commands: where the table
// says they are, the places, the rows; each of the three while commands before are
// admitted, and with what the step before has brought.
type placesAhead struct {
	e       *Engine
	batch   *Batch
	cmds    []Command
	entries [4][prefetchTogether]uint64 // of the tables, by the number of the group
}

// begin asks for what the first commands need.
func (a *placesAhead) begin() {
	if len(a.cmds) < prefetchTogether/4 { // there is nothing to do meanwhile
		a.cmds = nil
	}
	a.seek(0)
	a.seek(1)
	a.find(0)
	a.seek(2)
	a.find(1)
	a.rows(0)
}

// next asks for what is needed behind a group of commands.
func (a *placesAhead) next(group int) {
	a.seek(group + 3)
	a.find(group + 2)
	a.rows(group + 1)
}

func (a *placesAhead) group(n int) []Command {
	from := min(n*prefetchTogether, len(a.cmds))
	return a.cmds[from:min(from+prefetchTogether, len(a.cmds))]
}

// seek asks for the lines of the tables.
func (a *placesAhead) seek(group int) {
	if !prefetch.Peeks {
		return
	}
	cmds := a.group(group)
	for i := range cmds {
		c, hash := &cmds[i], uint64(0)
		if id, ok := a.e.conversationOf(a.batch, group*prefetchTogether+i); ok {
			hash = hashOf(&id)
			table := *a.e.partitions[c.Partition].conversations.shown.Load()
			prefetch.Line(prefetch.Address(&table[hash&uint64(len(table)-1)]))
		}
		a.entries[group%4][i] = hash
	}
}

// find asks for the places.
func (a *placesAhead) find(group int) {
	if !prefetch.Peeks {
		return
	}
	cmds, entries := a.group(group), &a.entries[group%4]
	for i := range cmds {
		if hash := entries[i]; hash != 0 {
			entries[i] = a.e.partitions[cmds[i].Partition].conversations.peek(hash)
			prefetch.Line(uintptr(entries[i] & addressMask))
		}
	}
}

// rows asks for the rows.
func (a *placesAhead) rows(group int) {
	if !prefetch.Peeks {
		return
	}
	entries := &a.entries[group%4]
	for i := range a.group(group) {
		if entries[i] != 0 {
			prefetch.Lines(placeAt(entries[i] & addressMask).row)
		}
	}
}

// peek is the table's entry that is likely a conversation's, 0 if there is none
// near where the search for it begins.
func (t *conversations) peek(hash uint64) uint64 {
	table := *t.shown.Load()
	for i := range uint64(8) {
		if e := table[(hash+i)&uint64(len(table)-1)]; e == 0 || e>>48 == hash>>48 {
			return e
		}
	}
	return 0
}

// rowsAhead asks for what apply needs of the commands of pieces. It goes through
// them some way before apply does.
type rowsAhead struct {
	head   *head
	pieces []piece
	at     int // in the first of them
	ring   [2 * prefetchTogether]*Conversation
	turn   int
	last   *Conversation // of the previous command
}

// begin goes ahead.
func (a *rowsAhead) begin(h *head, pieces []piece) {
	*a = rowsAhead{head: h, pieces: pieces}
	if !prefetch.Peeks {
		return
	}
	for range 2 * prefetchTogether {
		a.next()
	}
}

// next goes on by a command.
func (a *rowsAhead) next() {
	if !prefetch.Peeks {
		return
	}
	a.turn++
	slot := &a.ring[a.turn%len(a.ring)]
	*slot = nil
	if len(a.pieces) > 0 {
		x := &a.pieces[0]
		c := &x.batch.Commands[x.from+a.at]
		if a.at+prefetchTogether < x.n {
			prefetch.Line(prefetch.Address(&x.batch.Commands[x.from+a.at+prefetchTogether].place))
		}
		prefetch.Line(prefetch.Address(&x.batch.Results[x.from+a.at]))
		if c.place != nil && c.place != a.last { // a run needs its row once
			*slot, a.last = c.place, c.place
			prefetch.Line(prefetch.Address(*slot))
		}
		if a.at++; a.at == x.n {
			a.pieces, a.at = a.pieces[1:], 0
		}
	}
	c := a.ring[(a.turn+prefetchTogether)%len(a.ring)]
	if c == nil {
		return
	}
	prefetch.Lines(c.row)
	if uint64(c.head) == a.head.number {
		prefetch.Line(prefetch.Address(a.head.changes.at(c.change)))
	}
}

// logAhead asks for the log's bytes a few records after this one. They have left the CPU cache during the commit.
func logAhead(record []byte) {
	const distance = 2 << 10
	prefetch.Lines(prefetch.Address(&record[0]) + distance)
}

// prefetchPlaces asks for the places of conversations.
func prefetchPlaces(at []*partition, ids []parley.ConversationID) {
	if !prefetch.Peeks {
		return
	}
	var hashes [prefetchTogether]uint64
	for i, p := range at {
		if p != nil {
			hashes[i] = hashOf(&ids[i])
			table := *p.conversations.shown.Load()
			prefetch.Line(prefetch.Address(&table[hashes[i]&uint64(len(table)-1)]))
		}
	}
	for i, p := range at {
		if p != nil {
			prefetch.Line(uintptr(p.conversations.peek(hashes[i]) & addressMask))
		}
	}
}

// ahead asks for what a replayer needs of the records that follow.
func (x *replayer) ahead(h *head) {
	if !prefetch.Peeks {
		return
	}
	if i := x.at + 2*prefetchTogether; i < len(x.turns) {
		prefetch.Line(x.turns[i].place)
	}
	i := x.at + prefetchTogether
	if i >= len(x.turns) || x.turns[i].place == 0 {
		return
	}
	c := placeAt(uint64(x.turns[i].place))
	prefetch.Lines(c.row)
	if n := uint64(c.head); n == h.number {
		prefetch.Line(prefetch.Address(h.changes.at(c.change)))
	} else if n != 0 && n >= x.e.oldest.Load() {
		prefetch.Line(prefetch.Address(x.e.headOf(n).changes.at(c.change))) // its image will be taken
	}
}

// changesAhead asks for what a flush needs to write rows, behind so many that it
// has written.
func (e *Engine) changesAhead(h *head, order []ordered, written int) {
	if !prefetch.Peeks {
		return
	}
	if i := written + 2*prefetchTogether; i < len(order) {
		prefetch.Line(prefetch.Address(h.changes.at(order[i].at)))
	}
	if i := written + prefetchTogether; i < len(order) {
		if ch := h.changes.at(order[i].at); ch.image != 0 {
			prefetch.Lines(ch.image)
		} else {
			prefetch.Line(ch.place)
		}
	}
	if i := written + prefetchTogether/2; i < len(order) {
		if ch := h.changes.at(order[i].at); ch.image == 0 {
			prefetch.Lines(placeAt(uint64(ch.place)).row)
		}
	}
}

// runsAhead asks for what a flush needs to say whose the messages are.
func (e *Engine) runsAhead(h *head, order []ordered, written int) {
	if i := written + 2*prefetchTogether; i < len(order) {
		prefetch.Line(prefetch.Address(h.changes.at(order[i].at)))
	}
	if i := written + prefetchTogether; i < len(order) {
		prefetch.Line(h.changes.at(order[i].at).place)
	}
}

// recordAhead asks for the record of a message that a flush comes to soon.
func (h *head) recordAhead(at uint32) {
	if at += prefetchTogether; at < h.sorted.n {
		x := h.sorted.at(at)
		prefetch.Lines(prefetch.Address(&h.buffers[x.buffer][x.offset]))
	}
}
