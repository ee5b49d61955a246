package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// These types are defined with the state machine, which stores or produces them.
type (
	// Machine is the deterministic state machine. It implements engine.Machine, and its zero value is ready to use.
	Machine = rules.Machine
	// Told notifies the online members of a conversation of a change. Whoever misses it gets the change by sync.
	Told = rules.Told
	// Deliverer passes notifications to online users. The applier calls it, so it must not wait or keep its argument.
	Deliverer = rules.Deliverer
	// Amendment is an edit, deletion or reaction, and who made it.
	Amendment = rules.Amendment

	// Change is an entry of the Outbox. A Resolver reads its text.
	Change = rules.Change
	// ChangeType says what a Change reports.
	ChangeType = rules.ChangeType
	// Position is a place in the Outbox: that of a command in the log.
	Position = rules.Position
	// OutboxState is what the log records about the Outbox.
	OutboxState = rules.OutboxState
	// Epoch gives the store's incarnation for the changes from a position on.
	Epoch = rules.Epoch
	// ConsumerPosition says up to where a consumer has processed the Outbox.
	ConsumerPosition = rules.ConsumerPosition

	// DeviceKey names a device and its Ed25519 signature key.
	DeviceKey = rules.DeviceKey
	// HandshakeType says how a handshake starts its epoch.
	HandshakeType = rules.HandshakeType
	// Part is an MLS message: its bytes, or the uploaded file that holds them.
	Part = rules.Part
)

// The types of Change.
const (
	MessageCreated      = rules.MessageCreated
	MessageEdited       = rules.MessageEdited
	MessageDeleted      = rules.MessageDeleted  // User is the author
	MessagesExpired     = rules.MessagesExpired // see Change.Expired
	ReactionAdded       = rules.ReactionAdded   // it replaces the actor's earlier reaction
	ReactionRemoved     = rules.ReactionRemoved
	ConversationCreated = rules.ConversationCreated // in a direct conversation, User is the peer
	ConversationUpdated = rules.ConversationUpdated
	ConversationRead    = rules.ConversationRead // the actor has read up to Seq
	MemberAdded         = rules.MemberAdded      // User, or else the users of the system message at Seq
	MemberRemoved       = rules.MemberRemoved
	MemberRoleChanged   = rules.MemberRoleChanged
	MemberBanned        = rules.MemberBanned
	MemberUnbanned      = rules.MemberUnbanned
	ReportCreated       = rules.ReportCreated // Seq is that of the report
	UserErased          = rules.UserErased
	OutboxResumed       = rules.OutboxResumed // the outbox was off before, so changes may be missing
	UserCreated         = rules.UserCreated
	UserUpdated         = rules.UserUpdated // the name, the picture or the metadata
	UserSuspended       = rules.UserSuspended
	UserReinstated      = rules.UserReinstated
	ConversationDeleted = rules.ConversationDeleted

	ConversationFrozen   = rules.ConversationFrozen
	ConversationUnfrozen = rules.ConversationUnfrozen
	ControlsChanged      = rules.ControlsChanged
	MemberSilenced       = rules.MemberSilenced
	MemberUnsilenced     = rules.MemberUnsilenced
	ConversationUnread   = rules.ConversationUnread

	MessagePinned   = rules.MessagePinned // Seq is that of the pinned message
	MessageUnpinned = rules.MessageUnpinned
	PollVoted       = rules.PollVoted // without an actor in an anonymous poll
	PollClosed      = rules.PollClosed

	CallStarted = rules.CallStarted // User is the caller
	CallEnded   = rules.CallEnded
)

// The types of handshake.
const (
	HandshakeCreate = rules.HandshakeCreate // a new group, which replaces the previous one
	HandshakeCommit = rules.HandshakeCommit // a commit by a device in the group
	HandshakeJoin   = rules.HandshakeJoin   // an external commit, by which a device joins or rejoins
)

// The limits that the state machine enforces.
const (
	NewestRules     = rules.NewestRules     // the highest rules version of this build; see Options.Rules
	TimerMin        = rules.TimerMin        // the shortest disappearing-message timer
	TimerMax        = rules.TimerMax        // the longest one
	ConsumersMax    = rules.ConsumersMax    // of the Outbox; another one replaces the one with the lowest position
	ConsumerNameMax = rules.ConsumerNameMax // bytes
	RosterMax       = rules.RosterMax       // devices in an MLS group
	HandshakesKept  = rules.HandshakesKept  // the newest handshakes in a group log
)

// FilesOf returns the attachments of the message that a command sends, or the files of a handshake.
func FilesOf(c *engine.Command) []parley.MediaID { return rules.FilesOf(c) }
