package rules

import (
	"bytes"
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Where the fields of a member's place stand.
const (
	atRole          = 16
	atFlags         = 17
	atMuted         = 18
	atDelivered     = 26
	atRead          = 31
	atOrdinalAtRead = 36
	atOwnAtRead     = 41
	atOwn           = 46
	atLastOwn       = 51
	atLeft          = 56
	atGone          = 61
	atIntervals     = 65 // how many
	atStreams       = 66 // how many
	atMentions      = 67 // how many
	atPart          = 68

	memberSize   = 72
	IntervalSize = 10
	mentionSize  = 5
)

// The flags of a member.
const (
	FlagUnread    = 1 << iota // he marked the conversation as unread
	FlagArchived              // his list shows it apart
	FlagPinned                // his list shows it first
	FlagBlocks                // he has blocked the other one, of a direct conversation
	FlagHides                 // he has deleted messages for himself
	FlagConcealed             // the peer is not shown the read watermark until it rises
	flagTookPart              // see tookPart
	FlagErased                // the user was erased

	// memberFlags are those that followers have too.
	memberFlags = FlagUnread | FlagArchived | FlagPinned | FlagBlocks | FlagHides
)

// Member is the place of somebody who is a member or was one. The zero member is
// none. It is valid until the row is altered.
type Member struct {
	Row Conversation
	At  int // in row; 0 for none
}

// None reports whether m is the zero Member.
func (m Member) None() bool { return m.At == 0 }

// in is the same place in the row as it is altered. The places do not move by a
// longer part.
func (m Member) in(row Conversation) Member { return Member{row, m.At} }

// User returns the member's ID.
func (m Member) User() parley.UserID { return parley.UserID(m.Row[m.At : m.At+16]) }

// Role returns 0 for a former member.
func (m Member) Role() parley.Role { return parley.Role(m.Row[m.At+atRole] &^ replyFailed) }

// Flag reports whether a flag is set.
func (m Member) Flag(f uint8) bool { return m.Row[m.At+atFlags]&f != 0 }

// Muted returns the time until which the member has muted the conversation.
func (m Member) Muted() int64 { return int64(binary.LittleEndian.Uint64(m.Row[m.At+atMuted:])) }

// Delivered returns the delivered watermark.
func (m Member) Delivered() parley.Seq { return parley.Seq(u40(m.Row[m.At+atDelivered:])) }

// Read returns the read watermark.
func (m Member) Read() parley.Seq        { return parley.Seq(u40(m.Row[m.At+atRead:])) }
func (m Member) ordinal() parley.Ordinal { return parley.Ordinal(u40(m.Row[m.At+atOrdinalAtRead:])) }

// OwnAtRead counts the member's messages up to the read watermark.
func (m Member) OwnAtRead() uint64 { return u40(m.Row[m.At+atOwnAtRead:]) }

// Own counts the member's messages.
func (m Member) Own() uint64 { return u40(m.Row[m.At+atOwn:]) }

// LastOwn returns the sequence of the member's last message.
func (m Member) LastOwn() parley.Seq { return parley.Seq(u40(m.Row[m.At+atLastOwn:])) }

// Left returns the version at which the member left; see Conversation for its other uses.
func (m Member) Left() parley.Version { return parley.Version(u40(m.Row[m.At+atLeft:])) }

// Gone counts the deleted messages of other members after the read watermark.
func (m Member) Gone() uint32 { return binary.LittleEndian.Uint32(m.Row[m.At+atGone:]) }

// Mentions counts the unread messages that mention the member.
func (m Member) Mentions() int  { return int(m.Row[m.At+atMentions]) }
func (m Member) intervals() int { return int(m.Row[m.At+atIntervals]) }
func (m Member) part() int {
	return m.Row.parts() + int(binary.LittleEndian.Uint32(m.Row[m.At+atPart:]))
}

// interval is the place of one in which he belongs.
func (m Member) interval(i int) parley.SeqRange {
	b := m.Row[m.part()+i*IntervalSize:]
	return parley.SeqRange{From: parley.Seq(u40(b)), To: parley.Seq(u40(b[5:]))}
}

// Newest is the interval in which he belongs, or belonged last.
func (m Member) Newest() parley.SeqRange { return m.interval(m.intervals() - 1) }

// Belongs returns the ranges of messages that the member may read.
func (m Member) Belongs() []parley.SeqRange {
	list := make([]parley.SeqRange, m.intervals())
	for i := range list {
		list[i] = m.interval(i)
	}
	return list
}

// Streams returns the state that detects repeated sends.
func (m Member) Streams() engine.Streams {
	from := m.part() + m.intervals()*IntervalSize
	to := from + engine.StreamsSize(int(m.Row[m.At+atStreams]))
	return engine.Streams(m.Row[from:to:to])
}

// mentioned is where the sequences that mention him stand.
func (m Member) mentioned() []byte {
	from := m.part() + m.intervals()*IntervalSize + engine.StreamsSize(int(m.Row[m.At+atStreams]))
	return m.Row[from : from+m.Mentions()*mentionSize]
}

// size is that of his part.
func (m Member) size() int {
	return m.intervals()*IntervalSize + engine.StreamsSize(int(m.Row[m.At+atStreams])) + m.Mentions()*mentionSize
}

// Marks returns both watermarks.
func (m Member) Marks() parley.Watermarks {
	return parley.Watermarks{Delivered: m.Delivered(), Read: m.Read()}
}

// Counts are what his unread count follows from.
func (m Member) Counts() parley.Counts {
	if m.Flag(FlagBlocks) { // what the other one sends is not for him
		return parley.Counts{Ordinal: m.ordinal(), ReadOrdinal: m.ordinal(), Own: m.OwnAtRead(), OwnAtRead: m.OwnAtRead()}
	}
	return parley.Counts{
		Ordinal: m.Row.Ordinal(), ReadOrdinal: m.ordinal(), Own: m.Own(), OwnAtRead: m.OwnAtRead(), Gone: uint64(m.Gone()),
	}
}

func (m Member) setRole(r parley.Role)     { m.Row[m.At+atRole] = m.Row[m.At+atRole]&replyFailed | byte(r) }
func (m Member) setMuted(t int64)          { binary.LittleEndian.PutUint64(m.Row[m.At+atMuted:], uint64(t)) }
func (m Member) setDelivered(s parley.Seq) { put40(m.Row[m.At+atDelivered:], uint64(s)) }
func (m Member) setLeft(v parley.Version)  { put40(m.Row[m.At+atLeft:], uint64(v)) }

func (m Member) setGone(n uint32) { binary.LittleEndian.PutUint32(m.Row[m.At+atGone:], n) }

// SetFlag sets or clears flags.
func (m Member) SetFlag(f uint8, on bool) {
	m.Row[m.At+atFlags] &^= f
	if on {
		m.Row[m.At+atFlags] |= f
	}
}

// setRead moves the read watermark, with the facts of the message there.
func (m Member) setRead(s parley.Seq, o parley.Ordinal, own uint64) {
	put40(m.Row[m.At+atRead:], uint64(s))
	put40(m.Row[m.At+atOrdinalAtRead:], uint64(o))
	put40(m.Row[m.At+atOwnAtRead:], own)
}

// sent records a message of the member. A thread-only reply does not count.
func (m Member) sent(s parley.Seq, counts bool) {
	put40(m.Row[m.At+atOwn:], m.Own()+one(counts))
	put40(m.Row[m.At+atLastOwn:], uint64(s))
	m.setReplyFailed(false)
}

// Place is the i-th of the members.
func (c Conversation) Place(i int) Member { return Member{c, c.Places() + i*memberSize} }

// Find is the place of a user, whether he belongs or did; or where it would be
// among the others.
func (c Conversation) Find(u parley.UserID) (m Member, i int, ok bool) {
	from, to, places := 0, c.Members(), c.Places()
	for from < to {
		middle := int(uint(from+to) >> 1)
		at := places + middle*memberSize
		switch order := bytes.Compare(c[at:at+16], u[:]); {
		case order == 0:
			return Member{c, at}, middle, true
		case order < 0:
			from = middle + 1
		default:
			to = middle
		}
	}
	return Member{}, from, false
}

// fewMembers are looked through faster than searched: the first step is right
// half the time in a direct conversation, and comparing for equality is cheap.
const fewMembers = 8

// Member is a user's place, none if he is no member now.
func (c Conversation) Member(u parley.UserID) Member {
	var m Member
	if n := c.Members(); n > fewMembers {
		m, _, _ = c.Find(u)
	} else {
		for at := c.Places(); n > 0; at, n = at+memberSize, n-1 {
			if parley.UserID(c[at:at+16]) == u {
				m = Member{c, at}
				break
			}
		}
	}
	if m.None() || m.Role() == 0 {
		return Member{}
	}
	return m
}

// makeRoom has a member's streams grow by so many zero bytes, which were put at the
// end of the row.
func (m Member) makeRoom(n int) engine.Streams {
	m.shift(m.part()+m.intervals()*IntervalSize+len(m.Streams()), n)
	m.Row[m.At+atStreams]++
	return m.Streams()
}

// mention notes a message that mentions him, for which room was put at the end of
// the row.
func (m Member) mention(s parley.Seq) {
	at := m.part() + m.size()
	m.shift(at, mentionSize)
	put40(m.Row[at:], uint64(s))
	m.Row[m.At+atMentions]++
}

// mentionsUpTo is how many of those that mention him stand up to a sequence.
func (m Member) mentionsUpTo(s parley.Seq) (n int) {
	for b := m.mentioned(); len(b) > 0 && parley.Seq(u40(b)) <= s; b = b[mentionSize:] {
		n++
	}
	return n
}

// forgetMentions takes the i-th to the j-th out, j not among them. What becomes free is
// at the end of the row then, for the caller to cut.
func (m Member) forgetMentions(i, j int) (free int) {
	at := m.part() + m.size() - (m.Mentions()-i)*mentionSize
	free = (j - i) * mentionSize
	m.shift(at+free, -free)
	m.Row[m.At+atMentions] -= byte(j - i)
	return free
}

// shift moves what stands from at on by n, and says so in the places behind this one.
func (m Member) shift(at, n int) {
	c := m.Row
	if n > 0 {
		copy(c[at+n:], c[at:len(c)-n])
		clear(c[at : at+n])
	} else {
		copy(c[at+n:], c[at:])
	}
	for place := m.At + memberSize; place < c.parts(); place += memberSize {
		moved := binary.LittleEndian.Uint32(c[place+atPart:]) + uint32(n)
		binary.LittleEndian.PutUint32(c[place+atPart:], moved)
	}
}
