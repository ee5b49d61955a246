package rules

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
)

// IntervalsMax bounds how often a user may come back: a row stays small, and
// the count fits its byte.
const IntervalsMax = 200

// joined is the row with users who are no members now as members from the message
// at seq on. They need not have read it: nothing before it counts for them. What is
// older they may read where the policy says so.
func (c Conversation) joined(users []parley.UserID, seq parley.Seq) Conversation {
	return c.joinedDated(users, seq, false)
}

// joinedDated is joined for a command that may be dated; see dated.go.
func (c Conversation) joinedDated(users []parley.UserID, seq parley.Seq, dated bool) Conversation {
	return c.joinedOpen(users, seq, dated, false)
}

// joinedOpen is joinedDated for a command that may share the history; see share.go.
func (c Conversation) joinedOpen(users []parley.UserID, seq parley.Seq, dated, shared bool) Conversation {
	users = slices.SortedFunc(slices.Values(users), CompareUsers)
	room := len(c) + len(users)*(memberSize+IntervalSize)
	b := builder{places: append(make([]byte, 0, room), c[:c.Places()]...), parts: make([]byte, 0, room)}
	next := 0 // of the places that there are
	from, open := max(seq, 1), shared || c.Policy()&parley.OpenHistory != 0
	if open {
		from = 1 // in one interval, whatever he had
	}
	for _, u := range users {
		m, i, was := c.Find(u)
		for ; next < i; next++ {
			b.keep(c.Place(next))
		}
		switch {
		case was && open:
			b.keepWith(m, 0, from)
		case was:
			b.keepWith(m, m.intervals(), from)
		default:
			b.make(u, from)
		}
		if was {
			next++
		}
		if open && dated && !mutant.On(mutant.JoinNotDated) {
			b.beginAgain(seq)
		}
		b.last().begin(c.Ordinal(), seq)
	}
	for ; next < c.Members(); next++ {
		b.keep(c.Place(next))
	}
	out := Conversation(b.places)
	binary.LittleEndian.PutUint16(out[atMembers:], uint16((len(out)-c.Places())/memberSize))
	out.setPresent(c.Present() + len(users))
	return append(append(out, b.parts...), c.unreadEntries()...)
}

// begin has a member begin with the message at seq.
func (m Member) begin(ordinal parley.Ordinal, seq parley.Seq) {
	m.setRole(parley.RoleMember)
	m.setDelivered(max(m.Delivered(), seq))
	m.setRead(max(m.Read(), seq), ordinal, m.Own())
	m.setGone(0)
	m.Row[m.At+atFlags] &= FlagHides
}

// end ends a membership with the message at seq.
func (m Member) end(seq parley.Seq) {
	m.Row.setPresent(m.Row.Present() - 1)
	m.setRole(0)
	m.putInterval(parley.SeqRange{From: m.Newest().From, To: seq})
}

// NoSeq is where an interval begins that has nothing in it.
const NoSeq = parley.Seq(CountMax)

// putInterval changes the newest interval.
func (m Member) putInterval(r parley.SeqRange) {
	b := m.Row[m.part()+(m.intervals()-1)*IntervalSize:]
	put40(b, uint64(r.From))
	put40(b[5:], uint64(r.To))
}

// shut ends the newest interval with the last message, or leaves nothing in it where
// that came before. In either case it says which one was the last.
func (m Member) shut(last parley.Seq) {
	r := m.Newest()
	r.To = last
	if last < r.From {
		r.From = NoSeq
	}
	m.putInterval(r)
}

// open has the newest interval go on, or begin with a message if it has nothing in it.
func (m Member) open(from parley.Seq) {
	r := m.Newest()
	if r.From == 0 || r.From == NoSeq {
		r.From = from
	}
	r.To = 0
	m.putInterval(r)
}

// addInterval adds an empty one, for which room was put at the end of the row.
func (m Member) addInterval() {
	m.shift(m.part()+m.intervals()*IntervalSize, IntervalSize)
	m.Row[m.At+atIntervals]++
}

// builder puts members together to a row.
type builder struct {
	places []byte // with what stands before them
	parts  []byte
}

func (b *builder) last() Member { return Member{b.places, len(b.places) - memberSize} }

// keep takes a member over as he is.
func (b *builder) keep(m Member) {
	b.place(m)
	b.parts = append(b.parts, m.Row[m.part():m.part()+m.size()]...)
}

// keepWith takes a member over with the first of his intervals and one more, and
// mentioned nowhere.
func (b *builder) keepWith(m Member, intervals int, from parley.Seq) {
	b.place(m)
	last := b.last()
	last.Row[last.At+atMentions], last.Row[last.At+atIntervals] = 0, byte(intervals)
	b.parts = append(b.parts, m.Row[m.part():m.part()+intervals*IntervalSize]...)
	b.addInterval(from)
	b.parts = append(b.parts, m.Streams()...)
}

// make adds a member of a first interval.
func (b *builder) make(u parley.UserID, from parley.Seq) {
	var place [memberSize]byte
	copy(place[:], u[:])
	b.place(Member{Row: place[:]})
	b.addInterval(from)
}

func (b *builder) place(m Member) {
	b.places = append(b.places, m.Row[m.At:m.At+memberSize]...)
	binary.LittleEndian.PutUint32(b.places[b.last().At+atPart:], uint32(len(b.parts)))
}

func (b *builder) addInterval(from parley.Seq) {
	var interval [IntervalSize]byte
	put40(interval[:], uint64(from))
	b.parts = append(b.parts, interval[:]...)
	b.places[b.last().At+atIntervals]++
}
