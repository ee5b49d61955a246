package rules

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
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

// PlacesMax bounds the places of a row, of members and of those who were: a
// group with endless coming and going must not grow one without end.
const PlacesMax = 10_000

// growMax bounds a row to which a member, or a mention of one, is added, in bytes.
// Behind it only the streams of those who are members grow, the texts and the invites:
// the row always fits what a segment can hold. The log was decided by it, so it never changes.
const growMax = 1 << 20

const _ = uint(engine.RowMax - growMax - PlacesMax*(engine.StreamsMax*engine.StreamSize+4) -
	rowFieldsMax - groupStateSize - timersMaxLen - infoMax - InvitesMax*inviteSize - 2*UnreadEntriesMax*unreadEntrySize)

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
