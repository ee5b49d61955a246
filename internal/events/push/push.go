// Package push delivers notifications to devices through Web Push, APNs and FCM.
package push

import (
	"context"
	"time"

	"github.com/parleychat/parley"
)

// Notification is one push to one device.
type Notification struct {
	User       parley.UserID
	Address    parley.PushAddress
	Registered time.Time // when the device last registered the address
	Expires    time.Time // it is not worth delivering after this
	Content    Content

	// Transient marks a clear for a user who may have other notifications. APNs keeps only one
	// notification for an offline device, and must not replace an alert with this one.
	Transient bool
}

// The types of Content.
const (
	TypeMessage = "message" // show a notification, in place of the conversation's earlier one
	TypeClear   = "clear"   // the conversation was read elsewhere: remove its notification
)

// NoConversation is the conversation of a clear that only updates the badge. Apps need no code
// for it, because it matches none of their notifications.
const NoConversation = "00000000-0000-0000-0000-000000000000"

// Content is what an app receives. It is the whole JSON payload of a Web Push.
type Content struct {
	Type         string `json:"type"`
	User         string `json:"user"`         // the recipient
	Conversation string `json:"conversation"` // a UUID; it replaces and clears notifications
	Seq          uint64 `json:"seq"`          // of the newest message, or up to which the user has read
	Badge        uint64 `json:"badge"`        // the user's unread messages and thread replies in all conversations

	BadgePartial bool `json:"badge_partial,omitempty"` // Badge lacks the conversations of a shard that is down

	// Only for TypeMessage.
	Title    string `json:"title,omitempty"`
	Body     string `json:"body,omitempty"`
	From     string `json:"from,omitempty"`      // the author of the newest message
	FromName string `json:"from_name,omitempty"` // their display name, or else their user name
	Unread   uint64 `json:"unread,omitempty"`    // in this conversation's timeline
	Total    uint64 `json:"total,omitempty"`     // with the unread replies in its threads
	Mention  bool   `json:"mention,omitempty"`
	Thread   uint64 `json:"thread,omitempty"` // the root, if the message is a thread-only reply

	// Only for a TypeMessage that rings. An app that knows no calls shows it like any other.
	Call   string `json:"call,omitempty"`    // voice or video
	RingMs int64  `json:"ring_ms,omitempty"` // how much longer it rang when the notification was made

	// RingEnd is set in the notification that stops the ringing, of either type.
	RingEnd string `json:"ring_end,omitempty"`
}

// The values of Content.RingEnd.
const (
	RingAnswered = "answered"
	RingDeclined = "declined"
	RingMissed   = "missed"
	RingEnded    = "ended" // for another cause, such as a mute or the deletion of the call's message
)

// Queue takes notifications for delivery.
type Queue interface {
	// Enqueue does not wait for any provider. After an error, some of the notifications may
	// have been taken, and the caller tries all of them again.
	Enqueue(ctx context.Context, batch []Notification) error
	// Retain cancels what is queued for some users, except for the addresses that they still have.
	Retain(ctx context.Context, users []Registered) error
}

// Registered lists all addresses of a user.
type Registered struct {
	User      parley.UserID
	Addresses []string
}

// Source is the planner of a Dispatcher's notifications, if it runs in the same process.
type Source interface {
	// Registered reports whether a notification's user still has its address. It is called before
	// each attempt. Unless the notification is late, it need not ask another machine.
	Registered(ctx context.Context, n *Notification, late bool) (bool, error)
	// Missed reports that a notification for APNs or FCM was lost, or else was sent late. It must
	// not wait or call the Dispatcher.
	Missed(u parley.UserID, lost bool)
}

// OnTime is how long a notification can wait for its first attempt without being late.
const OnTime = time.Second

// HasIcon reports whether a provider can update a badge without showing a notification.
func HasIcon(p parley.PushProvider) bool { return p != parley.WebPush }

// Invalid reports an address that its provider no longer accepts.
type Invalid struct {
	User    parley.UserID
	Address string
	Since   time.Time // a registration after this is still valid
}
