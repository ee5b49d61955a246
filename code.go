package parley

import "fmt"

// Code says why something was refused, in a number that crosses the wire and
// the log. Its range says what to do: 1000 and above retry, 2000 and above fix
// the request, 3000 and above log in again. Zero is no refusal. A code is an
// error.
type Code uint16

// The codes. Their numbers are stored and sent; they never change.
const (
	OK Code = 0

	// Retry the same request, later.
	Overloaded    Code = 1001 // a queue is full; nothing was stored
	Stopping      Code = 1002 // the node is going down
	Unavailable   Code = 1003 // the partition cannot answer now
	DiskFull      Code = 1004 // the reserve is reached; reading goes on
	RetryInOrder  Code = 1005 // a number was skipped; the result says which is expected
	ResendUnknown Code = 1006 // the stream is forgotten; look for the message first
	StaleEpoch    Code = 1007 // the MLS group has changed or needs a commit; catch up and encrypt again
	SlowMode      Code = 1008 // the member must wait before their next message in this conversation

	// Fix the request.
	NotMember     Code = 2001 // also where there is no such conversation
	NotAllowed    Code = 2002 // the role does not permit it
	TooLarge      Code = 2003
	BadRequest    Code = 2004
	NumberReused  Code = 2005 // the same number with another body
	AlreadyExists Code = 2006
	GroupFull     Code = 2007
	UnknownUser   Code = 2008
	Unsupported   Code = 2009 // a command or a version this store does not apply
	TooLate       Code = 2010 // the message was deleted, or its time for this is over
	BadInvite     Code = 2011 // it has expired, is used up or was taken back
	Blocked       Code = 2012 // the other one takes no messages of the user's
	NoMedia       Code = 2013 // the conversation has no such file: upload it again
	OverQuota     Code = 2014 // the user has uploaded as much as he may today
	Rejected      Code = 2015 // the moderation hook did not allow the send or edit
	Encrypted     Code = 2016 // the conversation is end-to-end encrypted and takes no plaintext
	WrongOffset   Code = 2017 // the server lacks the start of a streamed reply; send it again from offset 0

	UnknownExternalID Code = 2018 // no conversation has it; only the backend gets this code
	BadCard           Code = 2019 // the card is malformed or too large
	Frozen            Code = 2020 // the conversation is read-only
	Silenced          Code = 2021 // the member may not write for a time
	Held              Code = 2022 // the conversation is on hold, so nothing in it can be deleted

	// Log in again.
	BadToken Code = 3001
	Revoked  Code = 3002 // the device, or the token, was shut out by its user

	Suspended Code = 3003 // the application's backend has suspended the user; their tokens work again once they are reinstated
)

var codeNames = map[Code]string{
	OK: "ok", Overloaded: "overloaded", Stopping: "stopping", Unavailable: "unavailable",
	DiskFull: "disk_full", RetryInOrder: "retry_in_order", ResendUnknown: "resend_unknown",
	NotMember: "not_member", NotAllowed: "not_allowed", TooLarge: "too_large",
	BadRequest: "bad_request", NumberReused: "number_reused", AlreadyExists: "already_exists",
	GroupFull: "group_full", UnknownUser: "unknown_user", Unsupported: "unsupported",
	TooLate: "too_late", BadInvite: "bad_invite", Blocked: "blocked",
	NoMedia: "no_media", OverQuota: "over_quota", Rejected: "rejected",
	StaleEpoch: "stale_epoch", Encrypted: "encrypted", WrongOffset: "wrong_offset", Suspended: "suspended",
	SlowMode: "slow_mode", UnknownExternalID: "unknown_external_id", BadCard: "bad_card", Frozen: "frozen", Silenced: "silenced",
	Held: "held", BadToken: "bad_token", Revoked: "revoked",
}

// String is the code's name on the wire.
func (c Code) String() string {
	if name, ok := codeNames[c]; ok {
		return name
	}
	return fmt.Sprintf("code(%d)", uint16(c))
}

// Error makes a code an error, so that errors.Is finds it.
func (c Code) Error() string { return c.String() }

// Retry reports whether the same request may succeed later.
func (c Code) Retry() bool { return c >= 1000 && c < 2000 }
