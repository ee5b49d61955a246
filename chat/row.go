package chat

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// conversation is the row of a conversation, read and changed where it stands.
// Its members are inside:
//
//	0         1        5      6        7         15        23       31
//	+---------+--------+------+--------+---------+---------+--------+-----
//	| version | tenant | kind | policy | created | changed | active | ...
//	+---------+--------+------+--------+---------+---------+--------+-----
//	31     35        40                45        50          54           59
//	+------+---------+-----------------+---------+-----------+------------+
//	| hour | ordinal | version of the  | amended | deletions | newest     |
//	|      |         | conversation    |         |           | deleted    |
//	+------+---------+-----------------+---------+-----------+------------+
//	59        61        63      64      66        67          71
//	+---------+---------+-------+-------+---------+-----------+
//	| members | present | flags | texts | invites | followers |
//	+---------+---------+-------+-------+---------+-----------+
//
// Behind that stand the texts, so many bytes: the groupState and the timers, if there are some,
// then title, description and picture, each a length (2) and bytes; of those a direct
// conversation has none. Then the invites, 44
// bytes each (see invite), the members' places, 72 bytes each, and the parts of them
// whose length differs, in the same order.
//
//	0      16     17      18      26          31     36        41
//	+------+------+-------+-------+-----------+------+---------+-----
//	| user | role | flags | muted | delivered | read | ordinal | ...
//	|      |      |       | until |           |      | at read |
//	+------+------+-------+-------+-----------+------+---------+-----
//	41      46    51         56     61     65          66        67         68     72
//	+-------+-----+----------+------+------+-----------+---------+----------+------+
//	| own   | own | last own | left | gone | intervals | streams | mentions | part |
//	| at    |     |          |      |      |           |         |          |      |
//	| read  |     |          |      |      |           |         |          |      |
//	+-------+-----+----------+------+------+-----------+---------+----------+------+
//
// part is where his part begins, counted from the first one: his intervals, from
// (5) to (5) each, then his streams (see engine.Streams), then the sequences (5) that
// mention him behind his read watermark.
//
// Times are microseconds since 1970. Sequences, ordinals, versions and counts have
// five bytes. Members stand in ascending order and are never taken out: who left has
// role 0, and left is the conversation's version with which he did; of a member it is the
// one with which he hid messages last, or, while he blocks the other one, changed anything
// for himself. Present is how many have a role; followers are those of a channel. Equal rows have equal bytes.
type conversation []byte

const conversationVersion = 3

// Where the fields of a conversation stand.
const (
	atTenant    = 1
	atKind      = 5
	atPolicy    = 6
	atCreated   = 7
	atChanged   = 15
	atActive    = 23
	atHour      = 31
	atOrdinal   = 35
	atVersion   = 40
	atAmended   = 45
	atDeletions = 50
	atDeleted   = 54
	atMembers   = 59
	atPresent   = 61
	atRowFlags  = 63
	atTexts     = 64 // their length
	atInvites   = 66 // how many

	atFollowers = 67

	conversationSize = 71 // without texts, invites and members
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
	intervalSize = 10
	mentionSize  = 5
)

// flagAsks says that no change moves the members' lists: there are too many of them,
// and readers ask the conversation.
const flagAsks = 1

// flagAnswered says that there are reactions to messages of the channel, which change
// nothing else in its row.
const flagAnswered = 1 << 1

// flagTimed says that the texts begin with timers.
const flagTimed = 1 << 2

// flagDormant and flagClosed are set in direct conversations; see dormant.go and evict.go.
const (
	flagDormant = 1 << 3
	flagClosed  = 1 << 4
)

// flagAlone is of a row that readers make of a channel's and one who follows it.
const flagAlone = 1 << 7

// The flags of a member.
const (
	flagUnread    = 1 << iota // he marked the conversation as unread
	flagArchived              // his list shows it apart
	flagPinned                // his list shows it first
	flagBlocks                // he has blocked the other one, of a direct conversation
	flagHides                 // he has deleted messages for himself
	flagConcealed             // the peer is not shown the read watermark until it rises
	flagTookPart              // see tookPart
	flagErased                // the user was erased

	// memberFlags are those that followers have too.
	memberFlags = flagUnread | flagArchived | flagPinned | flagBlocks | flagHides
)

// most is the highest sequence, ordinal, version or count that a row can hold. A
// conversation takes no change beyond it.
const most = 1<<40 - 1

func u40(b []byte) uint64 {
	_ = b[4]
	return uint64(binary.LittleEndian.Uint32(b)) | uint64(b[4])<<32
}

func put40(b []byte, v uint64) {
	_ = b[4]
	binary.LittleEndian.PutUint32(b, uint32(v))
	b[4] = byte(v >> 32)
}

func (c conversation) tenant() parley.TenantID {
	return parley.TenantID(binary.LittleEndian.Uint32(c[atTenant:]))
}
func (c conversation) kind() parley.ConversationKind { return parley.ConversationKind(c[atKind]) }
func (c conversation) policy() parley.Policy         { return parley.Policy(c[atPolicy]) }
func (c conversation) created() int64                { return int64(binary.LittleEndian.Uint64(c[atCreated:])) }
func (c conversation) changed() int64                { return int64(binary.LittleEndian.Uint64(c[atChanged:])) }
func (c conversation) active() int64                 { return int64(binary.LittleEndian.Uint64(c[atActive:])) }
func (c conversation) amended() parley.Version       { return parley.Version(u40(c[atAmended:])) }
func (c conversation) deletions() uint32             { return binary.LittleEndian.Uint32(c[atDeletions:]) }
func (c conversation) newestDeleted() parley.Seq     { return parley.Seq(u40(c[atDeleted:])) }
func (c conversation) followers() uint32             { return binary.LittleEndian.Uint32(c[atFollowers:]) }
func (c conversation) asks() bool                    { return c[atRowFlags]&flagAsks != 0 }
func (c conversation) hour() uint32                  { return binary.LittleEndian.Uint32(c[atHour:]) }
func (c conversation) ordinal() parley.Ordinal       { return parley.Ordinal(u40(c[atOrdinal:])) }
func (c conversation) version() parley.Version       { return parley.Version(u40(c[atVersion:])) }
func (c conversation) members() int                  { return int(binary.LittleEndian.Uint16(c[atMembers:])) }
func (c conversation) present() int                  { return int(binary.LittleEndian.Uint16(c[atPresent:])) }

// full reports whether the row can count no further change: nothing else in it is
// counted faster than its version.
func (c conversation) full() bool { return c.version() >= most }

func (c conversation) setChanged(t int64)          { binary.LittleEndian.PutUint64(c[atChanged:], uint64(t)) }
func (c conversation) setActive(t int64)           { binary.LittleEndian.PutUint64(c[atActive:], uint64(t)) }
func (c conversation) setPolicy(p parley.Policy)   { c[atPolicy] = byte(p) }
func (c conversation) setAmended(v parley.Version) { put40(c[atAmended:], uint64(v)) }
func (c conversation) setHour(h uint32)            { binary.LittleEndian.PutUint32(c[atHour:], h) }
func (c conversation) setOrdinal(o parley.Ordinal) { put40(c[atOrdinal:], uint64(o)) }
func (c conversation) setVersion(v parley.Version) { put40(c[atVersion:], uint64(v)) }
func (c conversation) setPresent(n int)            { binary.LittleEndian.PutUint16(c[atPresent:], uint16(n)) }

func (c conversation) setFollowers(n uint32) { binary.LittleEndian.PutUint32(c[atFollowers:], n) }

// amends reports whether any message was changed.
func (c conversation) amends() bool { return c.amended() != 0 || c[atRowFlags]&flagAnswered != 0 }

// alone reports whether the row holds nobody but one who follows the channel.
func (c conversation) alone() bool { return c[atRowFlags]&flagAlone != 0 }

func (c conversation) setAsks(on bool) {
	c[atRowFlags] &^= flagAsks
	if on {
		c[atRowFlags] |= flagAsks
	}
}

// deleted counts a message that counted and was deleted for everyone.
func (c conversation) deleted(s parley.Seq) {
	binary.LittleEndian.PutUint32(c[atDeletions:], c.deletions()+1)
	put40(c[atDeleted:], uint64(max(s, c.newestDeleted())))
}

// texts is how long they are, invites how many there are.
func (c conversation) texts() int   { return int(binary.LittleEndian.Uint16(c[atTexts:])) }
func (c conversation) invites() int { return int(c[atInvites]) }

// places is where the members' places begin, parts where their parts do.
func (c conversation) places() int { return conversationSize + c.texts() + c.invites()*inviteSize }
func (c conversation) parts() int  { return c.places() + c.members()*memberSize }

// member is the place of somebody who is a member or was one. The zero member is
// none. It is valid until the row is altered.
type member struct {
	row conversation
	at  int // in row; 0 for none
}

func (m member) none() bool { return m.at == 0 }

// in is the same place in the row as it is altered. The places do not move by a
// longer part.
func (m member) in(row conversation) member { return member{row, m.at} }

func (m member) user() parley.UserID     { return parley.UserID(m.row[m.at : m.at+16]) }
func (m member) role() parley.Role       { return parley.Role(m.row[m.at+atRole]) }
func (m member) flag(f uint8) bool       { return m.row[m.at+atFlags]&f != 0 }
func (m member) muted() int64            { return int64(binary.LittleEndian.Uint64(m.row[m.at+atMuted:])) }
func (m member) delivered() parley.Seq   { return parley.Seq(u40(m.row[m.at+atDelivered:])) }
func (m member) read() parley.Seq        { return parley.Seq(u40(m.row[m.at+atRead:])) }
func (m member) ordinal() parley.Ordinal { return parley.Ordinal(u40(m.row[m.at+atOrdinalAtRead:])) }
func (m member) ownAtRead() uint64       { return u40(m.row[m.at+atOwnAtRead:]) }
func (m member) own() uint64             { return u40(m.row[m.at+atOwn:]) }
func (m member) lastOwn() parley.Seq     { return parley.Seq(u40(m.row[m.at+atLastOwn:])) }
func (m member) left() parley.Version    { return parley.Version(u40(m.row[m.at+atLeft:])) }
func (m member) gone() uint32            { return binary.LittleEndian.Uint32(m.row[m.at+atGone:]) }
func (m member) mentions() int           { return int(m.row[m.at+atMentions]) }
func (m member) intervals() int          { return int(m.row[m.at+atIntervals]) }
func (m member) part() int {
	return m.row.parts() + int(binary.LittleEndian.Uint32(m.row[m.at+atPart:]))
}

// interval is the place of one in which he belongs.
func (m member) interval(i int) parley.SeqRange {
	b := m.row[m.part()+i*intervalSize:]
	return parley.SeqRange{From: parley.Seq(u40(b)), To: parley.Seq(u40(b[5:]))}
}

// newest is the interval in which he belongs, or belonged last.
func (m member) newest() parley.SeqRange { return m.interval(m.intervals() - 1) }

func (m member) belongs() []parley.SeqRange {
	list := make([]parley.SeqRange, m.intervals())
	for i := range list {
		list[i] = m.interval(i)
	}
	return list
}

func (m member) streams() engine.Streams {
	from := m.part() + m.intervals()*intervalSize
	to := from + engine.StreamsSize(int(m.row[m.at+atStreams]))
	return engine.Streams(m.row[from:to:to])
}

// mentioned is where the sequences that mention him stand.
func (m member) mentioned() []byte {
	from := m.part() + m.intervals()*intervalSize + engine.StreamsSize(int(m.row[m.at+atStreams]))
	return m.row[from : from+m.mentions()*mentionSize]
}

// size is that of his part.
func (m member) size() int {
	return m.intervals()*intervalSize + engine.StreamsSize(int(m.row[m.at+atStreams])) + m.mentions()*mentionSize
}

func (m member) marks() parley.Watermarks {
	return parley.Watermarks{Delivered: m.delivered(), Read: m.read()}
}

// counts are what his unread count follows from.
func (m member) counts() parley.Counts {
	if m.flag(flagBlocks) { // what the other one sends is not for him
		return parley.Counts{Ordinal: m.ordinal(), ReadOrdinal: m.ordinal(), Own: m.ownAtRead(), OwnAtRead: m.ownAtRead()}
	}
	return parley.Counts{
		Ordinal: m.row.ordinal(), ReadOrdinal: m.ordinal(), Own: m.own(), OwnAtRead: m.ownAtRead(), Gone: uint64(m.gone()),
	}
}

func (m member) setRole(r parley.Role)     { m.row[m.at+atRole] = byte(r) }
func (m member) setMuted(t int64)          { binary.LittleEndian.PutUint64(m.row[m.at+atMuted:], uint64(t)) }
func (m member) setDelivered(s parley.Seq) { put40(m.row[m.at+atDelivered:], uint64(s)) }
func (m member) setLeft(v parley.Version)  { put40(m.row[m.at+atLeft:], uint64(v)) }

func (m member) setGone(n uint32) { binary.LittleEndian.PutUint32(m.row[m.at+atGone:], n) }

func (m member) setFlag(f uint8, on bool) {
	m.row[m.at+atFlags] &^= f
	if on {
		m.row[m.at+atFlags] |= f
	}
}

// setRead moves the read watermark, with the facts of the message there.
func (m member) setRead(s parley.Seq, o parley.Ordinal, own uint64) {
	put40(m.row[m.at+atRead:], uint64(s))
	put40(m.row[m.at+atOrdinalAtRead:], uint64(o))
	put40(m.row[m.at+atOwnAtRead:], own)
}

// sent counts a message of his.
func (m member) sent(s parley.Seq) {
	put40(m.row[m.at+atOwn:], m.own()+1)
	put40(m.row[m.at+atLastOwn:], uint64(s))
}

// place is the i-th of the members.
func (c conversation) place(i int) member { return member{c, c.places() + i*memberSize} }

// find is the place of a user, whether he belongs or did; or where it would be
// among the others.
func (c conversation) find(u parley.UserID) (m member, i int, ok bool) {
	from, to, places := 0, c.members(), c.places()
	for from < to {
		middle := int(uint(from+to) >> 1)
		at := places + middle*memberSize
		switch order := bytes.Compare(c[at:at+16], u[:]); {
		case order == 0:
			return member{c, at}, middle, true
		case order < 0:
			from = middle + 1
		default:
			to = middle
		}
	}
	return member{}, from, false
}

// fewMembers are looked through faster than searched: the first step is right
// half the time in a direct conversation, and comparing for equality is cheap.
const fewMembers = 8

// member is a user's place, none if he is no member now.
func (c conversation) member(u parley.UserID) member {
	var m member
	if n := c.members(); n > fewMembers {
		m, _, _ = c.find(u)
	} else {
		for at := c.places(); n > 0; at, n = at+memberSize, n-1 {
			if parley.UserID(c[at:at+16]) == u {
				m = member{c, at}
				break
			}
		}
	}
	if m.none() || m.role() == 0 {
		return member{}
	}
	return m
}

// intervalsMax bounds how often a user may come back: a row stays small, and
// the count fits its byte.
const intervalsMax = 200

// placesMax bounds the places of a row, of members and of those who were: a
// group with endless coming and going must not grow one without end.
const placesMax = 10_000

// growMax bounds a row to which a member, or a mention of one, is added, in bytes.
// Behind it only the streams of those who are members grow, the texts and the invites:
// the row always fits what a segment can hold. The log was decided by it, so it never changes.
const growMax = 1 << 20

const _ = uint(engine.RowMax - growMax - placesMax*(engine.StreamsMax*engine.StreamSize+4) - groupStateSize - timersMaxLen - infoMax - invitesMax*inviteSize)

// mayGrow reports whether there is room for newcomers, so many of whom need a place.
func (c conversation) mayGrow(newcomers, places int) bool {
	return c.members()+places <= placesMax && len(c)+places*memberSize+newcomers*intervalSize <= growMax
}

// newConversation is the row of a conversation without members.
func newConversation(tenant parley.TenantID, kind parley.ConversationKind, i info, created int64) conversation {
	c := make(conversation, conversationSize, conversationSize+i.size())
	c[0], c[atKind] = conversationVersion, byte(kind)
	binary.LittleEndian.PutUint32(c[atTenant:], uint32(tenant))
	binary.LittleEndian.PutUint64(c[atCreated:], uint64(created))
	if kind == parley.Direct && i == (info{}) {
		return c
	}
	binary.LittleEndian.PutUint16(c[atTexts:], uint16(i.size()))
	return i.appendTo(c)
}

// described is the row with other texts.
func (c conversation) described(i info) conversation {
	said := len(c.said())
	out := append(make(conversation, 0, len(c)-said+i.size()), c[:conversationSize+c.texts()-said]...)
	if c.kind() != parley.Direct || i != (info{}) {
		out = i.appendTo(out)
	}
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(len(out)-conversationSize))
	return append(out, c[conversationSize+c.texts():]...)
}

// joined is the row with users who are no members now as members from the message
// at seq on. They need not have read it: nothing before it counts for them. What is
// older they may read where the policy says so.
func (c conversation) joined(users []parley.UserID, seq parley.Seq) conversation {
	users = slices.SortedFunc(slices.Values(users), compareUsers)
	room := len(c) + len(users)*(memberSize+intervalSize)
	b := builder{places: append(make([]byte, 0, room), c[:c.places()]...), parts: make([]byte, 0, room)}
	next := 0 // of the places that there are
	from, open := max(seq, 1), c.policy()&parley.OpenHistory != 0
	if open {
		from = 1 // in one interval, whatever he had
	}
	for _, u := range users {
		m, i, was := c.find(u)
		for ; next < i; next++ {
			b.keep(c.place(next))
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
		b.last().begin(c.ordinal(), seq)
	}
	for ; next < c.members(); next++ {
		b.keep(c.place(next))
	}
	out := conversation(b.places)
	binary.LittleEndian.PutUint16(out[atMembers:], uint16((len(out)-c.places())/memberSize))
	out.setPresent(c.present() + len(users))
	return append(out, b.parts...)
}

// begin has a member begin with the message at seq.
func (m member) begin(ordinal parley.Ordinal, seq parley.Seq) {
	m.setRole(parley.RoleMember)
	m.setDelivered(max(m.delivered(), seq))
	m.setRead(max(m.read(), seq), ordinal, m.own())
	m.setGone(0)
	m.row[m.at+atFlags] &= flagHides
}

// end ends a membership with the message at seq.
func (m member) end(seq parley.Seq) {
	m.row.setPresent(m.row.present() - 1)
	m.setRole(0)
	m.putInterval(parley.SeqRange{From: m.newest().From, To: seq})
}

// never is where an interval begins that has nothing in it.
const never = parley.Seq(most)

// putInterval changes the newest interval.
func (m member) putInterval(r parley.SeqRange) {
	b := m.row[m.part()+(m.intervals()-1)*intervalSize:]
	put40(b, uint64(r.From))
	put40(b[5:], uint64(r.To))
}

// shut ends the newest interval with the last message, or leaves nothing in it where
// that came before. In either case it says which one was the last.
func (m member) shut(last parley.Seq) {
	r := m.newest()
	if r.To = last; last < r.From {
		r.From = never
	}
	m.putInterval(r)
}

// open has the newest interval go on, or begin with a message if it has nothing in it.
func (m member) open(from parley.Seq) {
	r := m.newest()
	if r.From == 0 || r.From == never {
		r.From = from
	}
	r.To = 0
	m.putInterval(r)
}

// addInterval adds an empty one, for which room was put at the end of the row.
func (m member) addInterval() {
	m.shift(m.part()+m.intervals()*intervalSize, intervalSize)
	m.row[m.at+atIntervals]++
}

// makeRoom has a member's streams grow by so many zero bytes, which were put at the
// end of the row.
func (m member) makeRoom(n int) engine.Streams {
	m.shift(m.part()+m.intervals()*intervalSize+len(m.streams()), n)
	m.row[m.at+atStreams]++
	return m.streams()
}

// mention notes a message that mentions him, for which room was put at the end of
// the row.
func (m member) mention(s parley.Seq) {
	at := m.part() + m.size()
	m.shift(at, mentionSize)
	put40(m.row[at:], uint64(s))
	m.row[m.at+atMentions]++
}

// mentionsUpTo is how many of those that mention him stand up to a sequence.
func (m member) mentionsUpTo(s parley.Seq) (n int) {
	for b := m.mentioned(); len(b) > 0 && parley.Seq(u40(b)) <= s; b = b[mentionSize:] {
		n++
	}
	return n
}

// forgetMentions takes the i-th to the j-th out, j not among them. What becomes free is
// at the end of the row then, for the caller to cut.
func (m member) forgetMentions(i, j int) (free int) {
	at := m.part() + m.size() - (m.mentions()-i)*mentionSize
	free = (j - i) * mentionSize
	m.shift(at+free, -free)
	m.row[m.at+atMentions] -= byte(j - i)
	return free
}

// shift moves what stands from at on by n, and says so in the places behind this one.
func (m member) shift(at, n int) {
	c := m.row
	if n > 0 {
		copy(c[at+n:], c[at:len(c)-n])
		clear(c[at : at+n])
	} else {
		copy(c[at+n:], c[at:])
	}
	for place := m.at + memberSize; place < c.parts(); place += memberSize {
		moved := binary.LittleEndian.Uint32(c[place+atPart:]) + uint32(n)
		binary.LittleEndian.PutUint32(c[place+atPart:], moved)
	}
}

// builder puts members together to a row.
type builder struct {
	places []byte // with what stands before them
	parts  []byte
}

func (b *builder) last() member { return member{b.places, len(b.places) - memberSize} }

// keep takes a member over as he is.
func (b *builder) keep(m member) {
	b.place(m)
	b.parts = append(b.parts, m.row[m.part():m.part()+m.size()]...)
}

// keepWith takes a member over with the first of his intervals and one more, and
// mentioned nowhere.
func (b *builder) keepWith(m member, intervals int, from parley.Seq) {
	b.place(m)
	last := b.last()
	last.row[last.at+atMentions], last.row[last.at+atIntervals] = 0, byte(intervals)
	b.parts = append(b.parts, m.row[m.part():m.part()+intervals*intervalSize]...)
	b.addInterval(from)
	b.parts = append(b.parts, m.streams()...)
}

// make adds a member of a first interval.
func (b *builder) make(u parley.UserID, from parley.Seq) {
	var place [memberSize]byte
	copy(place[:], u[:])
	b.place(member{row: place[:]})
	b.addInterval(from)
}

func (b *builder) place(m member) {
	b.places = append(b.places, m.row[m.at:m.at+memberSize]...)
	binary.LittleEndian.PutUint32(b.places[b.last().at+atPart:], uint32(len(b.parts)))
}

func (b *builder) addInterval(from parley.Seq) {
	var interval [intervalSize]byte
	put40(interval[:], uint64(from))
	b.parts = append(b.parts, interval[:]...)
	b.places[b.last().at+atIntervals]++
}

// checkConversation refuses bytes that are no row: with any others, no method of a
// conversation reads beyond them.
func checkConversation(c conversation) error {
	switch {
	case len(c) < conversationSize || c[0] != conversationVersion:
		return fmt.Errorf("%w: invalid conversation row (%d bytes, version %d)", engine.ErrCorrupt, len(c), c[:min(len(c), 1)])
	case c.kind() < parley.Direct || c.kind() > parley.Channel || c.policy()&^parley.Policies != 0 || c[atRowFlags]&^(flagAsks|flagAnswered|flagTimed|flagDormant|flagClosed|flagEncrypted) != 0,
		(c.dormant() || c.closed()) && c.kind() != parley.Direct, c.kind() == parley.Direct && c.members() != 2:
		return fmt.Errorf("%w: invalid conversation row (kind %d, policy %x, flags %x)", engine.ErrCorrupt, c[atKind], c[atPolicy], c[atRowFlags])
	case c.members() > placesMax || c.invites() > invitesMax || len(c) < c.parts() || !c.hasGroupState() || !c.hasTimers() || !c.hasInfo():
		return fmt.Errorf("%w: invalid conversation row (%d bytes, %d members)", engine.ErrCorrupt, len(c), c.members())
	}
	present, end := 0, c.parts()
	for i := range c.members() {
		m := c.place(i)
		if i > 0 && bytes.Compare(c[m.at-memberSize:m.at-memberSize+16], c[m.at:m.at+16]) >= 0 {
			return fmt.Errorf("%w: members of a conversation row are out of order", engine.ErrCorrupt)
		}
		if err := m.check(end); err != nil {
			return err
		}
		if m.role() != 0 {
			present++
		}
		end += m.size()
	}
	if end != len(c) || present != c.present() {
		return fmt.Errorf("%w: conversation row is %d bytes, expected %d; it has %d current members, its header says %d", engine.ErrCorrupt, len(c), end, present, c.present())
	}
	return nil
}

// check holds a member to his bounds, and to where his part must begin.
func (m member) check(part int) error {
	streams := int(m.row[m.at+atStreams])
	size := m.intervals()*intervalSize + engine.StreamsSize(min(streams, engine.StreamsMax)) + m.mentions()*mentionSize
	switch {
	case m.role() > parley.RoleOwner || m.role() != 0 && m.flag(flagErased):
		return fmt.Errorf("%w: invalid member (role %d, flags %x)", engine.ErrCorrupt, m.role(), m.row[m.at+atFlags])
	case m.intervals() < 1 || m.intervals() > intervalsMax || streams > engine.StreamsMax || m.mentions() > mentionsMax:
		return fmt.Errorf("%w: invalid member (%d intervals, %d streams)", engine.ErrCorrupt, m.intervals(), streams)
	case m.part() != part || part+size > len(m.row):
		return fmt.Errorf("%w: member data of %d bytes is at offset %d, expected offset %d in a row of %d bytes", engine.ErrCorrupt, size, m.part(), part, len(m.row))
	}
	return m.streams().Check()
}
