package rules

import "github.com/parleychat/parley"

// Position is a place in the Outbox: that of a command in the log.
type Position uint64

// ChangeType says what a Change reports. The numbers are stored; they never change.
type ChangeType uint8

// The types of change.
const (
	MessageCreated      ChangeType = 1
	MessageEdited       ChangeType = 2
	MessageDeleted      ChangeType = 3 // User is the author
	MessagesExpired     ChangeType = 4 // see Change.Expired
	ReactionAdded       ChangeType = 5 // it replaces the actor's earlier reaction
	ReactionRemoved     ChangeType = 6
	ConversationCreated ChangeType = 7 // in a direct conversation, User is the peer
	ConversationUpdated ChangeType = 8
	ConversationRead    ChangeType = 9  // the actor has read up to Seq
	MemberAdded         ChangeType = 10 // User, or else the users of the system message at Seq
	MemberRemoved       ChangeType = 11
	MemberRoleChanged   ChangeType = 12
	MemberBanned        ChangeType = 13
	MemberUnbanned      ChangeType = 14
	ReportCreated       ChangeType = 15 // Seq is that of the report
	UserErased          ChangeType = 16
	OutboxResumed       ChangeType = 17 // the outbox was off before, so changes may be missing
	UserCreated         ChangeType = 18
	UserUpdated         ChangeType = 19 // the name, the picture or the metadata
	UserSuspended       ChangeType = 20
	UserReinstated      ChangeType = 21
	ConversationDeleted ChangeType = 22

	ConversationFrozen   ChangeType = 23
	ConversationUnfrozen ChangeType = 24
	ControlsChanged      ChangeType = 25 // permissions, their lock or slow mode
	MemberSilenced       ChangeType = 26
	MemberUnsilenced     ChangeType = 27
	ConversationUnread   ChangeType = 28 // User has left messages unread

	MessagePinned   ChangeType = 29
	MessageUnpinned ChangeType = 30
	PollVoted       ChangeType = 31 // or a vote was retracted; Actor is zero if the poll is anonymous
	PollClosed      ChangeType = 32

	CallStarted ChangeType = 33 // User is the caller
	CallEnded   ChangeType = 34

	newestChangeType = CallEnded
)

// Change is an entry of the Outbox. Apart from an emoji and the external ID of a deleted conversation it holds
// no text: a Resolver reads that when the change is published, so that what was deleted meanwhile stays unpublished.
type Change struct {
	Position  Position
	Partition parley.PartitionID
	Number    uint8 // 1 for a change that precedes another one of the same command, else 0
	Time      int64 // microseconds since 1970

	Type         ChangeType
	Tenant       parley.TenantID
	Conversation parley.ConversationID // zero for the changes of users and for OutboxResumed
	Version      parley.Version        // of the conversation, after the change
	Actor        parley.UserID         // zero for the backend and the server
	User         parley.UserID         // whom it concerns, if that is one user
	Seq          parley.Seq            // of the message that it concerns or made; 0 if there is none
	Role         parley.Role           // of MemberRoleChanged
	Emoji        string                // of ReactionAdded
	Quiet        bool                  // see parley.Extras.Quiet
	Blocked      bool                  // the peer is not shown this message, edit or reaction, because of a block
	Size         int                   // at least that of the content that a Resolver reads

	opens bool          // the message woke a dormant conversation; User is the peer
	value uint64        // the edit's sequence in its companion, a bit for each expired message, or see HasSettings
	heir  parley.UserID // has become the owner, because there would be none

	silent     bool       // see parley.Extras.Silent
	byFollower bool       // see IsByFollower
	last       parley.Seq // of the conversation, in a ConversationUnread

	thread  parley.Seq // see Unread
	replies uint32     // that are unread in all threads

	externalID string // of a ConversationDeleted, whose row no longer has it

	annotation    string // see AnnotationOf
	hasAnnotation bool
}

// Expired returns the messages of a MessagesExpired.
func (c *Change) Expired() []parley.SeqRange {
	return RangesOf(c.value, c.Seq/AmendedTogether*AmendedTogether)
}

// The flags of a stored change. Those with "Has" announce an optional field.
const (
	changeHasUser uint8 = 1 << iota
	changeHasValue
	changeHasRole
	changeHasEmoji
	changeIsQuiet
	changeOpens
	changeHasHeir
	changeIsBlocked
)

// A change ends with fields if any bytes follow those that its flags announce.
const (
	changeSilent     uint8 = 1 // no value
	changeLast       uint8 = 2 // a sequence (5)
	changeExternalID uint8 = 3
	changeAnnotation uint8 = 4 // a personal value, which may be empty, or a call
	changeThreads    uint8 = 5 // unread replies (4), and a root or 0 (5)
	changeByFollower uint8 = 6 // no value
)

func validChangeField(tag uint8, value []byte) bool {
	if tag == changeThreads {
		return len(value) == 4+5
	}
	if tag == changeExternalID {
		return len(value) > 0 && len(value) <= KeyMax
	}
	if tag == changeSilent || tag == changeByFollower {
		return len(value) == 0
	}
	return (tag == changeLast && len(value) == 5) || tag == changeAnnotation
}

// IsSilent reports whether a change is the creation of a message that causes no notification.
func IsSilent(c *Change) bool { return c.silent }

// IsByFollower reports whether a change is the creation of a message in a room by a user without a role.
func IsByFollower(c *Change) bool { return c.byFollower }

// DeletedExternalID returns the external ID that the conversation of a ConversationDeleted had.
func DeletedExternalID(c *Change) string { return c.externalID }

func flagIf(flag uint8, on bool) uint8 { return flag * uint8(one(on)) }

// appendTo appends the encoding that docs/internals/format/events.md specifies.
func (c *Change) appendTo(b []byte) []byte {
	flags := flagIf(changeHasUser, !c.User.IsZero()) | flagIf(changeHasValue, c.value != 0) | flagIf(changeHasRole, c.Role != 0) |
		flagIf(changeHasEmoji, c.Emoji != "") | flagIf(changeIsQuiet, c.Quiet) | flagIf(changeOpens, c.opens) |
		flagIf(changeHasHeir, !c.heir.IsZero()) | flagIf(changeIsBlocked, c.Blocked)
	b = AppendActor(append(b, byte(c.Type), flags), c.Conversation, c.Actor)
	b = AppendVarint(AppendVarint(b, uint64(c.Tenant)), uint64(c.Version))
	b = AppendVarint(AppendVarint(b, uint64(c.Seq)), uint64(c.Size))
	if flags&changeHasUser != 0 {
		b = append(b, c.User[:]...)
	}
	if flags&changeHasValue != 0 {
		b = AppendVarint(b, c.value)
	}
	if flags&changeHasRole != 0 {
		b = append(b, byte(c.Role))
	}
	if flags&changeHasEmoji != 0 {
		b = AppendText(b, c.Emoji)
	}
	if flags&changeHasHeir != 0 {
		b = append(b, c.heir[:]...)
	}
	var f fields
	if c.silent {
		f = f.with(changeSilent, present)
	}
	if c.last != 0 {
		f = f.with(changeLast, append40(nil, uint64(c.last)))
	}
	if c.externalID != "" {
		f = f.with(changeExternalID, []byte(c.externalID))
	}
	if c.hasAnnotation {
		f = f.with(changeAnnotation, []byte(c.annotation))
	}
	if c.replies != 0 {
		f = f.with(changeThreads, append40(AppendU32(nil, c.replies), uint64(c.thread)))
	}
	if c.byFollower {
		f = f.with(changeByFollower, present)
	}
	if f != nil {
		b = f.appendTo(b)
	}
	return b
}

// EditOf returns the sequence that the edit of a MessageEdited has in its companion.
func EditOf(c *Change) parley.Seq { return parley.Seq(c.value) }

// HeirOf returns the member who became the owner through a change of other members, or zero.
func HeirOf(c *Change) parley.UserID { return c.heir }

// HasSettings reports whether a change begins a direct conversation that already has metadata, a
// timer or encryption. No system message records those.
func HasSettings(c *Change) bool { return c.Type == ConversationCreated && c.value != 0 }

// DecodeChange reads the stored fields into a change whose optional ones are zero. opens says that
// the change is a message that woke a dormant conversation; User is then the peer.
func DecodeChange(c *Change, b []byte) (opens, ok bool) {
	d := Decoder{Rest: b}
	c.Type = ChangeType(d.U8())
	flags := d.U8()
	c.Conversation, c.Actor = d.Conversation(), d.User()
	c.Tenant, c.Version, c.Seq, c.Size = parley.TenantID(d.varint32()), parley.Version(d.Varint()), parley.Seq(d.Varint()), int(d.varint32())
	c.Quiet, c.opens, c.Blocked = flags&changeIsQuiet != 0, flags&changeOpens != 0, flags&changeIsBlocked != 0
	if flags&changeHasUser != 0 {
		c.User = d.User()
	}
	if flags&changeHasValue != 0 {
		c.value = d.Varint()
	}
	if flags&changeHasRole != 0 {
		c.Role = parley.Role(d.U8())
	}
	if flags&changeHasEmoji != 0 {
		c.Emoji = d.Text()
	}
	if flags&changeHasHeir != 0 {
		c.heir = d.User()
	}
	if len(d.Rest) > 0 {
		f := d.fields(validChangeField)
		c.silent, c.externalID = f.has(changeSilent), string(f.get(changeExternalID))
		c.byFollower = f.has(changeByFollower)
		c.annotation, c.hasAnnotation = string(f.get(changeAnnotation)), f.has(changeAnnotation)
		if threads := (Decoder{Rest: f.get(changeThreads)}); threads.Rest != nil {
			c.replies, c.thread = threads.U32(), parley.Seq(threads.u40())
		}
		if last := f.get(changeLast); last != nil {
			c.last = parley.Seq(u40(last))
		}
	}
	return c.opens, d.Whole() && c.Type != 0 && c.Type <= newestChangeType
}
