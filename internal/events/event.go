// Package events publishes the changes in a store's outbox as CloudEvents: to sinks, each at
// its own pace, and through a pull feed. Delivery is at least once and in log order.
// docs/reference/events.md has the schema.
package events

import "github.com/parleychat/parley/internal/chat"

// Event is a change that is ready to be published. Its slices are valid as long as its batch.
type Event struct {
	chat.Change

	ID   []byte // the same in every delivery
	Key  []byte // the CloudEvents subject: the conversation's ID or the user's; empty for a gap
	JSON []byte // the CloudEvent in structured mode, on one line
}

// Gap is the type of an event which says that others may be missing. Every filter passes it.
const Gap = chat.OutboxResumed

var typeNames = [...]string{
	chat.MessageCreated:      "message.created",
	chat.MessageEdited:       "message.edited",
	chat.MessageDeleted:      "message.deleted",
	chat.MessagesExpired:     "message.expired",
	chat.ReactionAdded:       "reaction.added",
	chat.ReactionRemoved:     "reaction.removed",
	chat.ConversationCreated: "conversation.created",
	chat.ConversationUpdated: "conversation.updated",
	chat.ConversationRead:    "conversation.read",
	chat.MemberAdded:         "member.added",
	chat.MemberRemoved:       "member.removed",
	chat.MemberRoleChanged:   "member.role_changed",
	chat.MemberBanned:        "member.banned",
	chat.MemberUnbanned:      "member.unbanned",
	chat.ReportCreated:       "report.created",
	chat.UserErased:          "user.erased",
	Gap:                      "gap",
	chat.UserCreated:         "user.created",
	chat.UserUpdated:         "user.updated",
	chat.UserSuspended:       "user.suspended",
	chat.UserReinstated:      "user.reinstated",
	chat.ConversationDeleted: "conversation.deleted",

	chat.ConversationFrozen:   "conversation.frozen",
	chat.ConversationUnfrozen: "conversation.unfrozen",
	chat.ControlsChanged:      "conversation.controls_changed",
	chat.MemberSilenced:       "member.silenced",
	chat.MemberUnsilenced:     "member.unsilenced",
	chat.ConversationUnread:   "conversation.unread",

	chat.MessagePinned:   "message.pinned",
	chat.MessageUnpinned: "message.unpinned",
	chat.PollVoted:       "poll.voted",
	chat.PollClosed:      "poll.closed",

	chat.CallStarted: "call.started",
	chat.CallEnded:   "call.ended",
}

// TypeMax is the highest type.
const TypeMax = chat.ChangeType(len(typeNames) - 1)

var fullTypeNames = func() (names [len(typeNames)]string) {
	for t, name := range typeNames {
		names[t] = "parley." + name + ".v1"
	}
	return names
}()

// TypeName returns the CloudEvents type, such as parley.message.created.v1.
func TypeName(t chat.ChangeType) string { return fullTypeNames[t] }
