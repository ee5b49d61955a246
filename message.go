package parley

import (
	"fmt"
	"time"
)

// Seq is the position of a message in its conversation: 1, 2, 3, without a gap
// or a repeat, the same for every reader. Zero is before the first.
type Seq uint64

// Ordinal is the position of a message among those that count as unread.
type Ordinal uint64

// Version counts the changes of a conversation that some device shows.
type Version uint64

// Incarnation is 64 random bits that change when a store was restored or
// promoted. A client that sees a new one drops what it holds beyond the heads
// that came with it.
type Incarnation uint64

// Kind says what a message carries. The server looks into none of them but
// KindSystem.
type Kind uint8

// The kinds of message. Their numbers are stored; they never change.
const (
	KindText       Kind = 1
	KindImage      Kind = 2
	KindVideo      Kind = 3
	KindAudio      Kind = 4
	KindDocument   Kind = 5
	KindCiphertext Kind = 6
	KindSystem     Kind = 7
)

var kindNames = [...]string{
	KindText: "text", KindImage: "image", KindVideo: "video", KindAudio: "audio",
	KindDocument: "document", KindCiphertext: "ciphertext", KindSystem: "system",
}

// String names the kind in lower case.
func (k Kind) String() string {
	if k == 0 || int(k) >= len(kindNames) {
		return fmt.Sprintf("kind(%d)", uint8(k))
	}
	return kindNames[k]
}

// Counts reports whether a message of this kind counts as unread.
func (k Kind) Counts() bool { return k != KindSystem }

// BySender reports whether a user may send this kind.
func (k Kind) BySender() bool { return k >= KindText && k <= KindCiphertext }

// Draft is a message before it has a sequence.
type Draft struct {
	Conversation ConversationID
	Stream       StreamID
	Number       Number
	Kind         Kind
	Body         []byte
	Extras
}

// Extras are what a message may have besides its body.
type Extras struct {
	ReplyTo   Seq // of the conversation; 0 for none
	Forwarded bool
	Mentions  []UserID  // at most MentionsMax
	Media     []MediaID // what Body tells of, at most MediaMax
	Imported  time.Time // when it was sent elsewhere, for one that was brought here

	// Metadata is the application's JSON object of at most MetadataMax bytes, or empty.
	Metadata string
	// Quiet marks an imported message that is not pushed, and that is already read for
	// members who had nothing unread. It requires Imported.
	Quiet bool
	// Streaming marks the placeholder of a streamed reply that is not finished.
	Streaming bool

	// Notice marks a message of the backend, whose author need not be a member. It passes a freeze.
	Notice bool

	// Silent marks a message that causes no notification. It still counts as unread.
	Silent bool

	// MentionsEveryone counts as a mention of each member of a group.
	MentionsEveryone bool

	// Card is a JSON object with a type, of at most CardMax bytes, or empty. An edit can replace it.
	Card string

	// Markdown says that the body of a text message is Markdown. Edits keep it.
	Markdown bool

	// Thread is the root of the thread that the message replies in, or 0. With ThreadOnly, the reply is shown
	// and unread only there, and has the ordinal of the message before it. A deleted message keeps both.
	Thread     Seq
	ThreadOnly bool
}

// What a message may have of them.
const (
	MentionsMax = 50
	MediaMax    = 10
	MetadataMax = 2048     // bytes, also of a conversation's metadata
	CardMax     = 12 << 10 // bytes, which count towards the limit of the body
)

// Empty reports whether there are none.
func (x *Extras) Empty() bool {
	return x.ReplyTo == 0 && !x.Forwarded && len(x.Mentions) == 0 && len(x.Media) == 0 && x.Imported.IsZero() &&
		x.Metadata == "" && !x.Quiet && !x.Streaming && !x.Notice && !x.Silent && !x.MentionsEveryone && x.Card == "" && !x.Markdown &&
		x.Thread == 0 && !x.ThreadOnly
}

// Message is what a user sent, once it has a sequence.
type Message struct {
	Conversation ConversationID
	Seq          Seq
	Ordinal      Ordinal
	Kind         Kind
	From         UserID
	Stream       StreamID
	Number       Number
	// At is when the server accepted the message, to the microsecond. It never
	// runs backwards inside a partition and never decides an order.
	At   time.Time
	Body []byte
	// Event is set for KindSystem, and Body is empty then.
	Event *Event
	Extras
	Amended
}

// Amended is what was changed about a message since it was sent.
type Amended struct {
	Version   Version   // of the conversation, with the newest change; 0: there was none
	EditedAt  time.Time // zero if it was not: Body is the newest
	Deleted   bool      // for everyone: Body and Extras are empty
	Reactions []Reaction

	// Failed marks a streamed reply that ended incomplete or empty. An edit clears it.
	Failed bool

	// Moderated marks a deleted message that an admin, a moderator or the backend removed, and not its author.
	Moderated bool

	Annotations []Annotation   // in the order of their types
	Summary     *ThreadSummary // of the thread whose root the message is, or nil
}

// Reaction is one emoji, and how many members answered a message with it.
type Reaction struct {
	Emoji string
	Count int
	Mine  bool     // the reader is one of them
	Users []UserID // some of them, the first first; none in a channel
}

// SeqRange is the sequences From to To, both included. It is empty when To is
// below From.
type SeqRange struct{ From, To Seq }

// Empty reports whether the range holds no sequence.
func (r SeqRange) Empty() bool { return r.To < r.From }

// Len is the number of sequences in the range.
func (r SeqRange) Len() uint64 {
	if r.Empty() {
		return 0
	}
	return uint64(r.To-r.From) + 1
}

// Contains reports whether s lies in the range.
func (r SeqRange) Contains(s Seq) bool { return r.From <= s && s <= r.To }
