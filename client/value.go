package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
)

// Message is a message as its readers see it. Users are named by the subject of
// their token.
type Message struct {
	Conversation parley.ConversationID
	Seq          parley.Seq
	From         string // empty for a user who was erased, and with Event.ByOperator
	Stream       parley.StreamID
	Number       parley.Number
	Kind         parley.Kind
	At           time.Time
	Body         []byte
	Event        *SystemEvent // of parley.KindSystem
	Imported     time.Time    // when it was sent elsewhere, if it was brought here
	Extras

	// Notice marks a message from the application's backend. From need not be a member, also in a direct conversation.
	Notice bool `json:",omitempty"`
	Silent bool `json:",omitempty"` // it caused no notification

	// Unreadable is set if this device cannot decrypt the message. Its kind is then
	// parley.KindCiphertext, and it has no body.
	Unreadable Unreadable

	// What was changed since it was sent.
	Amended   parley.Version // with the newest change, 0 for none
	EditedAt  time.Time      // zero if it was not
	Deleted   bool           // for everyone: nothing is left of what it said
	Moderated bool           // with Deleted: an admin, a moderator or the backend removed it, and not its author
	Reactions []Reaction

	Annotations []Annotation `json:",omitempty"` // at most one of each type

	// Failed marks a streamed reply that ended incomplete or empty; see Client.RetryReply. An edit clears it.
	Failed bool `json:",omitempty"`
}

// Extras are what a message may bring besides its body.
type Extras struct {
	ReplyTo   parley.Seq // the message that this one answers, 0 for none
	Forwarded bool
	Mentions  []string         // members who are told though they muted it, up to 50
	Media     []parley.MediaID // files that were uploaded, up to 10

	// Metadata is the application's JSON object of at most parley.MetadataMax bytes, or empty.
	Metadata string

	// Streaming marks a streamed reply that is not finished; see Client.StreamReply. While the
	// conversation is watched, its body grows with each Amended event.
	Streaming bool `json:",omitempty"`

	// Card is a JSON object of at most parley.CardMax bytes, or empty. Its "type" is "location", "link", "poll" or a name with a dot, such as
	// "shop.offer". The body must make sense without it. Any member can send any card, so trust only that of a notice.
	Card string `json:",omitempty"`

	// MentionsEveryone counts as a mention of every other member of a group. It needs parley.MayMentionEveryone.
	MentionsEveryone bool `json:",omitempty"`

	// Markdown says that the body of a text message is Markdown. Edits keep it.
	Markdown bool `json:",omitempty"`

	// Thread is the root of the thread that the message replies in, or 0. With ThreadOnly, the reply is unread only there, and
	// applications with threads leave it out of the timeline unless the user cannot see the root. A deleted message keeps both.
	Thread     parley.Seq `json:",omitempty"`
	ThreadOnly bool       `json:",omitempty"`
}

// ID identifies the message among all conversations. The REST API calls it message_id.
func (m Message) ID() parley.MessageID { return parley.MessageIDOf(m.Conversation, m.Seq) }

// Reaction is one emoji, and who answered a message with it.
type Reaction struct {
	Emoji string
	Count int
	Mine  bool     // the user did
	Users []string // the first 20; in a channel none
}

// Edit is a body that a message has had.
type Edit struct {
	At   time.Time
	Body []byte
}

// Text is the body as text.
func (e Edit) Text() string { return string(e.Body) }

// Text is the body as text.
func (m Message) Text() string { return string(m.Body) }

// SystemEvent is what a message of parley.KindSystem tells.
type SystemEvent struct {
	Type  parley.EventType
	Users []string
	Role  parley.Role
	Title string

	Policy parley.Policy
	Timer  time.Duration // of parley.EventTimer; 0: messages stay
	Seq    parley.Seq    `json:",omitempty"` // the message of parley.EventPinned and parley.EventUnpinned

	ByOperator bool // the application's backend made the change, not a user
}

// Member is what members see of each other.
type Member struct {
	User    string
	Role    parley.Role // 0 for one who is no member any longer
	Name    string      // of his profile; empty if he gave none
	Picture string      // a reference, such as a URL; empty if he gave none
	parley.Watermarks

	// Service marks a service account, which does not hold back the ticks of an unencrypted group with other people.
	Service bool `json:",omitempty"`
	// SilencedUntil is shown to admins and to the member. It may have passed since the list was fetched.
	SilencedUntil time.Time `json:",omitzero"`
}

// Conversation is what a device knows of a conversation besides its messages.
// What the SDK hands out is a copy of one moment.
type Conversation struct {
	ID           parley.ConversationID
	Kind         parley.ConversationKind
	Title        string
	Picture      string        // a reference, such as a URL; empty if there is none
	Policy       parley.Policy // of a group
	Timer        time.Duration // after which messages disappear that are sent now; 0 for never
	Present      int           // how many belong to it
	Changed      time.Time
	Active       time.Time   // when the newest message came
	Role         parley.Role // the user's own
	Mentions     int         // unread messages that mention the user, up to 100
	MarkedUnread bool
	Archived     bool
	Pinned       bool
	Blocked      bool      // the user takes nothing of the other one
	MutedUntil   time.Time // zero if not muted
	Left         bool      // the user belongs no longer; what is held stays readable

	Metadata   string // the application's JSON object, or empty
	ExternalID string // the ID that the application's backend gave it, or empty

	BackendOwned bool            `json:",omitempty"` // the backend created it for itself, and it needs no owner
	Controls     parley.Controls `json:",omitzero"`

	// PinnedMessages has the latest pin first. Client.PinnedMessages fetches the messages.
	PinnedMessages []parley.Seq `json:",omitempty"`

	// UnreadThreads are the followed threads with unread thread-only replies, which Unread does not count.
	UnreadThreads []parley.UnreadThread `json:",omitempty"`
	// UnreadBlocked is the part of Unread that blocked users wrote.
	UnreadBlocked uint64 `json:",omitempty"`

	HasThreads   bool                      `json:",omitempty"` // the device has received a reply
	ThreadMarks  map[parley.Seq]parley.Seq `json:",omitempty"` // the read marks that the server has not confirmed, by root
	TimelineOnly bool                      `json:",omitempty"` // the latest read mark leaves threads unread

	// May is what the user may do now, or 0 if the server does not say. While they are silenced, SilencedUntil is set.
	// At that time MayAfterSilence replaces May, and Changed reports it.
	May             parley.Permissions `json:",omitempty"`
	MayAfterSilence parley.Permissions `json:",omitempty"`
	SilencedUntil   time.Time          `json:",omitzero"`

	// EncryptedSince is the sequence of parley.EventEncrypted, after which all messages are
	// end-to-end encrypted. It is 0 if the conversation is not encrypted. It never rises, and is
	// later than the event if the device had accepted messages beyond it without checking them.
	EncryptedSince parley.Seq

	// Last is the last sequence that the device has heard of, Held what it has,
	// and Tail the end of what it has told: above it, messages come as events.
	Last parley.Seq
	Held []parley.SeqRange
	Tail parley.Seq

	// Withheld is the part of Held that the user could not read when the conversation's last sequence
	// was WithheldAt or later. It leaves Held if they join after that, because they may get the history.
	Withheld   []parley.SeqRange `json:",omitempty"`
	WithheldAt parley.Seq        `json:",omitempty"`

	// Marks are the user's own watermarks. Those that the server has confirmed
	// may be lower while the device is offline, and for up to 10 seconds after a
	// mark was sent. Close waits for the confirmation.
	Marks     parley.Watermarks
	Confirmed parley.Watermarks

	// Members are the others, as far as the device has heard: the one of a direct
	// conversation, those of a group after Client.Members or a message of one's
	// own. Ticks are what all of them have: never lower than shown before.
	Members []Member
	Ticks   parley.Watermarks

	// Lacking covers the user's own encrypted messages that a member cannot read yet, although that
	// member's watermarks and Ticks have passed them. Tick takes it into account.
	Lacking []parley.SeqRange `json:",omitempty"`

	// Unseen covers the encrypted messages that became readable after the read mark had passed their
	// placeholders. Unread includes them until MarkRead is called for them again.
	Unseen []parley.SeqRange `json:",omitempty"`
	// UnseenReplies are the thread-only replies of that kind, each with its root. UnreadThreads includes them instead.
	UnseenReplies map[parley.Seq]parley.Seq `json:",omitempty"`
	// ThreadRead is the highest sequence up to which this device has marked a thread of an encrypted conversation as read.
	ThreadRead parley.Seq `json:",omitempty"`

	// Counts are as of the sequence Counted.
	Counts  parley.Counts
	Counted parley.Seq

	// Amended is the version of the newest change of a message that the device has
	// heard of. What it holds has all changes up to Settled; it asks for the rest.
	// Hidden is what it has heard that the user deleted for himself.
	Amended, Settled parley.Version
	Hidden           []parley.SeqRange

	// Version is that of the newest state heard of, and Incarnation the store's
	// that it was heard from. Doubt is what was held of an earlier incarnation
	// and has not been compared yet; Again what was compared, and must be read again
	// because of changes that may be lost.
	Version     parley.Version
	Incarnation parley.Incarnation
	Doubt       []parley.SeqRange
	Again       parley.SeqRange
}

// Unread is how many messages the user has not read.
func (c Conversation) Unread() uint64 {
	if c.Left {
		return 0
	}
	return c.Counts.Unread() + ranges(c.Unseen).within(parley.SeqRange{From: 1, To: c.Marks.Read}).size()
}

// Peer is the other one of a direct conversation. It is empty once that user is erased.
func (c Conversation) Peer() string {
	if c.Kind != parley.Direct || len(c.Members) == 0 {
		return ""
	}
	return c.Members[0].User
}

// Tick is how far a message of the user's own has come: Sent, Delivered or Read.
func (c Conversation) Tick(seq parley.Seq) Status {
	switch {
	case ranges(c.Lacking).contains(seq):
		return Sent
	case seq <= c.Ticks.Read:
		return Read
	case seq <= c.Ticks.Delivered:
		return Delivered
	}
	return Sent
}

// Status is how far a draft has come.
type Status uint8

// The states of a draft. Their numbers are stored; they never change.
const (
	Queued    Status = 1 // durable on this device
	Sent      Status = 2 // durable at the server: a message now
	Delivered Status = 3 // on a device of every other member
	Read      Status = 4 // seen by every other member
	Failed    Status = 5 // refused for good; see Draft.Err
)

var statusNames = [...]string{Queued: "queued", Sent: "sent", Delivered: "delivered", Read: "read", Failed: "failed"}

// String names the status in lower case.
func (s Status) String() string {
	if s == 0 || int(s) >= len(statusNames) {
		return fmt.Sprintf("status(%d)", uint8(s))
	}
	return statusNames[s]
}

// ErrRestored reports an own message that was acknowledged, and is no longer
// there since the server was restored from an older copy or recovered from a
// power failure.
var ErrRestored = errors.New("client: message lost because the server was restored from a backup or recovered from a power failure")

// Draft is a message on its way. ID names it on this device for ever; stream and
// number name it to the server, and may change until it is sent.
type Draft struct {
	ID           uint64
	Conversation parley.ConversationID
	Stream       parley.StreamID // 0 before the first login
	Number       parley.Number
	Kind         parley.Kind
	Body         []byte // empty once it is sent, and so are Metadata and Card
	Extras
	Status Status
	Seq    parley.Seq // once it is sent
	At     time.Time  // once it is sent

	// Of a failed draft: the server's code, and its explanation for a developer.
	Code   parley.Code
	Reason string
}

// size is what a draft counts against Options.OutboxBytesMax.
func (d Draft) size() int { return len(d.Body) + len(d.Metadata) + len(d.Card) }

// Err says why a draft failed: a parley.Code, or ErrRestored. It is nil for
// every other.
func (d Draft) Err() error {
	switch {
	case d.Status != Failed:
		return nil
	case d.Code == parley.OK:
		return ErrRestored
	case d.Reason == "":
		return d.Code
	}
	return fmt.Errorf("%w: %s", d.Code, d.Reason)
}
