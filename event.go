package parley

import "time"

// EventType says what a system message tells. The numbers are stored; they
// never change.
type EventType uint8

// The events that are messages of a conversation themselves, so that all agree
// when they happened.
const (
	EventCreated EventType = 1 // From made the conversation with Users, named Title
	EventAdded   EventType = 2 // From added Users
	EventRemoved EventType = 3 // From removed Users
	EventLeft    EventType = 4 // From left
	EventRole    EventType = 5 // From gave Users the Role
	EventRenamed EventType = 6 // From named it Title

	EventDescribed EventType = 7 // From gave it another description, picture or metadata
	EventPolicy    EventType = 8 // From gave it the Policy
	EventJoined    EventType = 9 // From came by an invitation

	EventTimer EventType = 10 // From had messages disappear after Timer, or stay

	EventEncrypted       EventType = 11 // From turned on end-to-end encryption
	EventEncryptionReset EventType = 12 // From replaced the MLS group with a new one

	EventFrozen   EventType = 13 // From made the conversation read-only
	EventUnfrozen EventType = 14

	EventPinned   EventType = 15 // From pinned the message Seq
	EventUnpinned EventType = 16
)

// Event is what a message of KindSystem tells.
type Event struct {
	Type  EventType
	Users []UserID
	Role  Role
	Title string

	Policy Policy
	Timer  time.Duration // of EventTimer; 0: they stay
	Seq    Seq           // of EventPinned and EventUnpinned
}
