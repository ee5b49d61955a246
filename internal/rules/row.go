package rules

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mutant"
)

// Conversation is the row of a conversation, read and changed where it stands.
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
// Behind that stand the texts, so many bytes: the fields, the Deletion, the GroupState and the timers, if there are some,
// then title, description and picture, each a length (2) and bytes; of those a direct
// conversation has none. Then the invites, 44
// bytes each (see invite), the members' places, 72 bytes each, and the parts of them
// whose length differs, in the same order. The unread entries of threads come last.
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
type Conversation []byte

// ConversationVersion is the first byte of a conversation's row.
const ConversationVersion = 3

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
	IntervalSize = 10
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

// CountMax is the highest sequence, ordinal, version or count that a row can hold. A
// conversation takes no change beyond it.
const CountMax = 1<<40 - 1

func u40(b []byte) uint64 {
	_ = b[4]
	return uint64(binary.LittleEndian.Uint32(b)) | uint64(b[4])<<32
}

func put40(b []byte, v uint64) {
	_ = b[4]
	binary.LittleEndian.PutUint32(b, uint32(v))
	b[4] = byte(v >> 32)
}

// Tenant returns the tenant that owns the conversation.
func (c Conversation) Tenant() parley.TenantID {
	return parley.TenantID(binary.LittleEndian.Uint32(c[atTenant:]))
}

// Kind says whether it is a direct conversation, a group or a channel.
func (c Conversation) Kind() parley.ConversationKind {
	return parley.ConversationKind(c[atKind] &^ extendedBit)
}

// Policy returns the policies of a group or channel.
func (c Conversation) Policy() parley.Policy { return parley.Policy(c[atPolicy]) }

// Created returns the creation time.
func (c Conversation) Created() int64 { return int64(binary.LittleEndian.Uint64(c[atCreated:])) }

// Changed returns the time of the last change of any kind.
func (c Conversation) Changed() int64 { return int64(binary.LittleEndian.Uint64(c[atChanged:])) }

// Active returns the time of the last message.
func (c Conversation) Active() int64 { return int64(binary.LittleEndian.Uint64(c[atActive:])) }

// Amended returns the version at which a message was last changed.
func (c Conversation) Amended() parley.Version { return parley.Version(u40(c[atAmended:])) }

// Deletions counts the deleted and expired messages.
func (c Conversation) Deletions() uint32 { return binary.LittleEndian.Uint32(c[atDeletions:]) }

// NewestDeleted returns the highest sequence among those messages.
func (c Conversation) NewestDeleted() parley.Seq { return parley.Seq(u40(c[atDeleted:])) }

// Followers counts a channel's followers.
func (c Conversation) Followers() uint32 { return binary.LittleEndian.Uint32(c[atFollowers:]) }
func (c Conversation) asks() bool        { return c[atRowFlags]&flagAsks != 0 }
func (c Conversation) hour() uint32      { return binary.LittleEndian.Uint32(c[atHour:]) }

// Ordinal counts the messages that can be unread.
func (c Conversation) Ordinal() parley.Ordinal { return parley.Ordinal(u40(c[atOrdinal:])) }

// Version rises with every change that members can see.
func (c Conversation) Version() parley.Version { return parley.Version(u40(c[atVersion:])) }

// Members counts the current and former members.
func (c Conversation) Members() int { return int(binary.LittleEndian.Uint16(c[atMembers:])) }

// Present counts the current members.
func (c Conversation) Present() int { return int(binary.LittleEndian.Uint16(c[atPresent:])) }

// Full reports whether the row can count no further change: nothing else in it is
// counted faster than its version.
func (c Conversation) Full() bool { return c.Version() >= CountMax }

func (c Conversation) setChanged(t int64)          { binary.LittleEndian.PutUint64(c[atChanged:], uint64(t)) }
func (c Conversation) setActive(t int64)           { binary.LittleEndian.PutUint64(c[atActive:], uint64(t)) }
func (c Conversation) setPolicy(p parley.Policy)   { c[atPolicy] = byte(p) }
func (c Conversation) setAmended(v parley.Version) { put40(c[atAmended:], uint64(v)) }
func (c Conversation) setHour(h uint32)            { binary.LittleEndian.PutUint32(c[atHour:], h) }
func (c Conversation) setOrdinal(o parley.Ordinal) { put40(c[atOrdinal:], uint64(o)) }
func (c Conversation) setVersion(v parley.Version) { put40(c[atVersion:], uint64(v)) }
func (c Conversation) setPresent(n int)            { binary.LittleEndian.PutUint16(c[atPresent:], uint16(n)) }

func (c Conversation) setFollowers(n uint32) { binary.LittleEndian.PutUint32(c[atFollowers:], n) }

// Amends reports whether any message was changed.
func (c Conversation) Amends() bool { return c.Amended() != 0 || c[atRowFlags]&flagAnswered != 0 }

// Alone reports whether the row holds nobody but one who follows the channel.
func (c Conversation) Alone() bool { return c[atRowFlags]&flagAlone != 0 }

func (c Conversation) setAsks(on bool) {
	c[atRowFlags] &^= flagAsks
	if on {
		c[atRowFlags] |= flagAsks
	}
}

// deleted counts a message that counted and was deleted for everyone.
func (c Conversation) deleted(s parley.Seq) {
	binary.LittleEndian.PutUint32(c[atDeletions:], c.Deletions()+1)
	put40(c[atDeleted:], uint64(max(s, c.NewestDeleted())))
}

// texts is how long they are, invites how many there are.
func (c Conversation) texts() int { return int(binary.LittleEndian.Uint16(c[atTexts:])) }

// Invites counts the stored invitations.
func (c Conversation) Invites() int { return int(c[atInvites]) }

// Places is where the members' places begin, parts where their parts do.
func (c Conversation) Places() int { return conversationSize + c.texts() + c.Invites()*inviteSize }
func (c Conversation) parts() int  { return c.Places() + c.Members()*memberSize }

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

// IntervalsMax bounds how often a user may come back: a row stays small, and
// the count fits its byte.
const IntervalsMax = 200

// PlacesMax bounds the places of a row, of members and of those who were: a
// group with endless coming and going must not grow one without end.
const PlacesMax = 10_000

// growMax bounds a row to which a member, or a mention of one, is added, in bytes.
// Behind it only the streams of those who are members grow, the texts and the invites:
// the row always fits what a segment can hold. The log was decided by it, so it never changes.
const growMax = 1 << 20

const _ = uint(engine.RowMax - growMax - PlacesMax*(engine.StreamsMax*engine.StreamSize+4) -
	rowFieldsMax - groupStateSize - timersMaxLen - infoMax - InvitesMax*inviteSize - UnreadEntriesMax*unreadEntrySize)

// limitedSize is the size that growMax limits. Unread threads have their own limit, so they prevent no join or mention.
func (c Conversation) limitedSize() int { return len(c) - len(c.unreadEntries()) }

// mayGrow reports whether there is room for newcomers, so many of whom need a place.
func (c Conversation) mayGrow(newcomers, places int) bool {
	return c.Members()+places <= PlacesMax && c.limitedSize()+places*memberSize+newcomers*IntervalSize <= growMax
}

// newConversation is the row of a conversation without members.
func newConversation(tenant parley.TenantID, kind parley.ConversationKind, i Info, created int64) Conversation {
	c := make(Conversation, conversationSize, conversationSize+i.size())
	c[0], c[atKind] = ConversationVersion, byte(kind)
	binary.LittleEndian.PutUint32(c[atTenant:], uint32(tenant))
	binary.LittleEndian.PutUint64(c[atCreated:], uint64(created))
	if kind == parley.Direct && i == (Info{}) {
		return c
	}
	binary.LittleEndian.PutUint16(c[atTexts:], uint16(i.size()))
	return i.appendTo(c)
}

// described is the row with other texts.
func (c Conversation) described(i Info) Conversation {
	said := len(c.said())
	out := append(make(Conversation, 0, len(c)-said+i.size()), c[:conversationSize+c.texts()-said]...)
	if c.Kind() != parley.Direct || i != (Info{}) {
		out = i.appendTo(out)
	}
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(len(out)-conversationSize))
	return append(out, c[conversationSize+c.texts():]...)
}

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

// CheckConversation refuses bytes that are no row: with any others, no method of a
// conversation reads beyond them.
func CheckConversation(c Conversation) error {
	switch {
	case len(c) < conversationSize || c[0] != ConversationVersion:
		return fmt.Errorf("%w: invalid conversation row (%d bytes, version %d)", engine.ErrCorrupt, len(c), c[:min(len(c), 1)])
	case c.Kind() < parley.Direct || c.Kind() > parley.Channel || c.Policy()&^parley.Policies != 0 ||
		c[atRowFlags]&^(flagAsks|flagAnswered|flagTimed|flagDormant|flagClosed|flagEncrypted|flagDeletion) != 0,
		(c.Dormant() || c.Closed()) && c.Kind() != parley.Direct, c.Kind() == parley.Direct && c.Members() != 2:
		return fmt.Errorf("%w: invalid conversation row (kind %d, policy %x, flags %x)", engine.ErrCorrupt, c[atKind], c[atPolicy], c[atRowFlags])
	case c.Members() > PlacesMax || c.Invites() > InvitesMax || len(c) < c.parts() || !c.hasFields() ||
		c.groupAt() > conversationSize+c.texts() || !c.hasGroupState() || !c.hasTimers() || !c.hasInfo():
		return fmt.Errorf("%w: invalid conversation row (%d bytes, %d members)", engine.ErrCorrupt, len(c), c.Members())
	}
	present, end := 0, c.parts()
	for i := range c.Members() {
		m := c.Place(i)
		if i > 0 && bytes.Compare(c[m.At-memberSize:m.At-memberSize+16], c[m.At:m.At+16]) >= 0 {
			return fmt.Errorf("%w: members of a conversation row are out of order", engine.ErrCorrupt)
		}
		if err := m.check(end); err != nil {
			return err
		}
		if m.Role() != 0 {
			present++
		}
		end += m.size()
	}
	end += c.unreadCount() * unreadEntrySize
	if end != len(c) || present != c.Present() {
		return fmt.Errorf("%w: conversation row is %d bytes, expected %d; it has %d current members, its header says %d",
			engine.ErrCorrupt, len(c), end, present, c.Present())
	}
	if !c.hasValidUnreadEntries() {
		return fmt.Errorf("%w: invalid unread threads in a conversation row", engine.ErrCorrupt)
	}
	return nil
}

// check holds a member to his bounds, and to where his part must begin.
func (m Member) check(part int) error {
	streams := int(m.Row[m.At+atStreams])
	size := m.intervals()*IntervalSize + engine.StreamsSize(min(streams, engine.StreamsMax)) + m.Mentions()*mentionSize
	switch {
	case m.Role() > parley.RoleOwner || (m.Role() != 0 && m.Flag(FlagErased)):
		return fmt.Errorf("%w: invalid member (role %d, flags %x)", engine.ErrCorrupt, m.Role(), m.Row[m.At+atFlags])
	case m.intervals() < 1 || m.intervals() > IntervalsMax || streams > engine.StreamsMax || m.Mentions() > MentionsMax:
		return fmt.Errorf("%w: invalid member (%d intervals, %d streams)", engine.ErrCorrupt, m.intervals(), streams)
	case m.part() != part || part+size > len(m.Row):
		return fmt.Errorf("%w: member data of %d bytes is at offset %d, expected offset %d in a row of %d bytes",
			engine.ErrCorrupt, size, m.part(), part, len(m.Row))
	}
	return m.Streams().Check()
}

// RowOf is the row of a conversation, if it is one of the tenant: whoever asks may name
// a companion, whose id he can compute. A deleted conversation counts as absent.
func RowOf(at *engine.Conversation, tenant parley.TenantID) (row Conversation, ok bool) {
	row, ok = StoredRow(at, tenant)
	return row, ok && !row.Deleted()
}
