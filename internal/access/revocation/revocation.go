// Package revocation defines the entries of the list that lets a restore repeat security
// decisions made after its backup. A server adds to the list, and backups upload it.
//
// An entry holds IDs and no names, because it outlasts the erasure of its users.
package revocation

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
)

const (
	// File holds a standalone server's entries in its data directory, one on each line.
	File = "revocations"
	// Prefix precedes an entry in the keys of replicated values and in the names of backup objects.
	Prefix = "revocations/"
	// UnfinishedKey is the replicated value that a recovered shard has until it has repeated the entries that it lacks.
	UnfinishedKey = "recovery/unfinished"
)

// Kind says what was decided. No kind is a prefix of another, so a truncated entry does not parse.
type Kind string

// The kinds, with the meaning of Entry.Of and Entry.Target.
const (
	Device     Kind = "device"     // user, device
	Logout     Kind = "logout"     // user, device
	Block      Kind = "block"      // user, the blocked user
	Unblock    Kind = "unblock"    // user, the blocked user
	Ban        Kind = "ban"        // conversation, user; Value is its end in microseconds since 1970, or 0
	Unban      Kind = "unban"      // conversation, user
	Removal    Kind = "removal"    // conversation, user
	Invitation Kind = "invitation" // conversation, the secret of the code

	Suspension    Kind = "suspension"    // user, zero
	Reinstatement Kind = "reinstatement" // user, zero
	Deletion      Kind = "deletion"      // conversation, the time in its command (8) and zeros

	Rejoin     Kind = "rejoin"     // conversation, a former member
	Role       Kind = "role"       // conversation, user; Value is the role
	Policy     Kind = "policy"     // conversation, zero; Value is the policy
	Timer      Kind = "timer"      // conversation, zero; Value is in seconds, and Token the actor
	Encryption Kind = "encryption" // conversation, zero
	Privacy    Kind = "privacy"    // user, zero; Value is a PrivacyValue
	Freeze     Kind = "freeze"     // conversation, zero; Value is 0 if it was lifted
	Silence    Kind = "silence"    // conversation, user; Value is its end, or 0 if it was lifted
	Permission Kind = "permission" // conversation, the permission (1) and zeros; Value is the least role, or 0
	SlowMode   Kind = "slowmode"   // conversation, zero; Value is in seconds
	Lock       Kind = "lock"       // conversation, zero; Value is 0 if it was lifted
	Public     Kind = "public"     // conversation, zero; Value is 0 if it was turned off
	MaxLength  Kind = "maxlength"  // conversation, zero; Value is in characters, or 0
	Newcomers  Kind = "newcomers"  // conversation, zero; Value is the time before which writers must have joined, or 0

	Hold Kind = "hold" // conversation, zero; Value is 0 if it was released

	Message   Kind = "message"   // conversation, the sequence (8) of a message that a moderator deleted, and zeros; Value is its time
	Cleanup   Kind = "cleanup"   // conversation, the user whose messages were deleted; Value is the time from which on
	Followers Kind = "followers" // conversation; Target and Token have hashes of four who stayed when it became private; Value counts all
)

var kinds = []Kind{
	Device, Logout, Block, Unblock, Ban, Unban, Removal, Invitation, Suspension, Reinstatement, Deletion,
	Rejoin, Role, Policy, Timer, Encryption, Privacy, Freeze, Silence, Permission, SlowMode, Lock, Public, Cleanup, Followers,
	MaxLength, Newcomers, Message, Hold,
}

// Left is the Value of a Removal by the member themselves. Release 0.3.0 repeats it like any other.
const Left = 1

// KeptFor is how long a server keeps an entry that expires, so that it can be uploaded.
const KeptFor = 35 * 24 * time.Hour

// Entry is one decision.
type Entry struct {
	At         int64 // the timestamp of its command, in microseconds since 1970
	Tenant     parley.TenantID
	Kind       Kind
	Of, Target [16]byte

	// Token and TokenExpires describe the last token of a revoked Device. Token is also the member who has set a Ban or a control.
	Token        [16]byte
	TokenExpires int64

	// Value is stored in the place of TokenExpires, for the other kinds.
	Value int64
}

const hidesReads = 1 << 8

// PrivacyValue returns the Value of a Privacy entry.
func PrivacyValue(lastSeenTo parley.Privacy, hideReads bool) int64 {
	if hideReads {
		return int64(lastSeenTo) | hidesReads
	}
	return int64(lastSeenTo)
}

// Privacy reverses PrivacyValue.
func (e *Entry) Privacy() (lastSeenTo parley.Privacy, hideReads bool) {
	return parley.Privacy(e.Value &^ hidesReads), e.Value&hidesReads != 0
}

// OfMembership reports whether the entry says if Target is a member, or with which role.
func (e *Entry) OfMembership() bool { return e.Kind == Removal || e.Kind == Rejoin || e.Kind == Role }

// OfSetting reports whether the entry has a setting of Of, and so replaces the earlier ones of its kind and Target.
func (e *Entry) OfSetting() bool {
	return e.Kind == Policy || e.Kind == Timer || e.Kind == Encryption || e.Kind == Privacy || e.OfControl()
}

// OfControl reports whether the entry has a control of a conversation.
func (e *Entry) OfControl() bool {
	return slices.Contains([]Kind{Freeze, Silence, Permission, SlowMode, Lock, Public, MaxLength, Newcomers}, e.Kind)
}

// Holds returns the last Hold of each conversation among entries that are in order. It ignores the releases
// unless they are wanted. A restore repeats these before any erasure or deletion.
func Holds(entries []Entry, releases bool) (last []Entry) {
	seen := make(map[Entry]bool)
	for _, e := range slices.Backward(entries) {
		subject := Entry{Tenant: e.Tenant, Of: e.Of}
		if e.Kind == Hold && !seen[subject] && (releases || e.Value != 0) {
			seen[subject], last = true, append(last, e)
		}
	}
	slices.Reverse(last)
	return last
}

// ParseAll returns the entries of those texts that are valid. A text may start with Prefix.
func ParseAll(texts []string) (all []Entry) {
	for _, text := range texts {
		if e, ok := Parse(strings.TrimPrefix(text, Prefix)); ok {
			all = append(all, e)
		}
	}
	return all
}

// Before reports whether the stored form of an entry starts with a time before the given one.
func Before(text string, at int64) bool {
	start, _, _ := strings.Cut(text, "-")
	own, err := strconv.ParseInt(start, 10, 64)
	return err == nil && own < at
}

// Expired reports whether a stored entry is from before a time, and of a kind that is too frequent to keep permanently.
func Expired(text string, before int64) bool {
	if !Before(text, before) {
		return false
	}
	e, ok := Parse(text)
	frequent := slices.Contains([]Kind{Rejoin, Role, Followers, Message}, e.Kind)
	return ok && (e.OfSetting() || frequent || (e.Kind == Removal && e.Value == Left))
}

// Obsolete reports whether the erasure of some users leaves nothing of the entry to repeat.
func (e *Entry) Obsolete(erased map[[16]byte]bool) bool {
	return e.Kind != Cleanup && (erased[e.Of] || erased[e.Target]) // a user can be erased without their messages
}

// Seq returns the sequence of a Message.
func (e *Entry) Seq() parley.Seq { return parley.Seq(binary.LittleEndian.Uint64(e.Target[:])) }

// OfUser reports whether Of is a user, and not a conversation.
func (e *Entry) OfUser() bool {
	return slices.Contains([]Kind{Device, Logout, Block, Unblock, Suspension, Reinstatement, Privacy}, e.Kind)
}

// TargetsUser reports whether Target is a user.
func (e *Entry) TargetsUser() bool {
	return e.Kind == Block || e.Kind == Unblock || e.Kind == Ban || e.Kind == Unban || e.Kind == Silence || e.OfMembership()
}

// SetByMember reports whether the entry has a control that a member has set, and not the backend.
func (e *Entry) SetByMember() bool { return e.OfControl() && e.Token != [16]byte{} }

// byMember ends the stored kind of a member's control. Releases up to 0.6.0 report such an entry as unreadable. Under the
// plain kind they would repeat it as the backend's, which no admin could lift.
const byMember = "bymember"

// String returns the stored form, which sorts by time.
func (e *Entry) String() string {
	kind := e.Kind
	if e.SetByMember() {
		kind += byMember
	}
	return fmt.Sprintf("%016d-%d-%x-%x-%x-%d-%s", e.At, e.Tenant, e.Of, e.Target, e.Token, e.TokenExpires|e.Value, kind)
}

// Parse reads what String wrote, and returns false for anything else.
func Parse(text string) (e Entry, ok bool) {
	var of, target, token []byte
	_, err := fmt.Sscanf(text, "%d-%d-%x-%x-%x-%d-%s", &e.At, &e.Tenant, &of, &target, &token, &e.TokenExpires, &e.Kind)
	e.Kind = Kind(strings.TrimSuffix(string(e.Kind), byMember))
	copy(e.Of[:], of)
	copy(e.Target[:], target)
	copy(e.Token[:], token)
	if e.Kind != Device {
		e.Value, e.TokenExpires = e.TokenExpires, 0
	}
	return e, err == nil && slices.Contains(kinds, e.Kind) && e.String() == text
}

// Describe returns the entry as an operator reads it.
func (e *Entry) Describe() string {
	user, conversation, target := parley.UserID(e.Of), parley.ConversationID(e.Of), parley.UserID(e.Target)
	var what string
	switch e.Kind {
	case Device, Logout:
		what = fmt.Sprintf("revocation of device %v of user %v", parley.DeviceID(e.Target), user)
	case Block, Unblock:
		what = fmt.Sprintf("%s of user %v by user %v", e.Kind, target, user)
	case Ban, Unban, Removal:
		what = fmt.Sprintf("%s of user %v from conversation %v", e.Kind, target, conversation)
		if e.Value == Left {
			what = fmt.Sprintf("departure of user %v from conversation %v", target, conversation)
		}
	case Rejoin:
		what = fmt.Sprintf("return of user %v to conversation %v as a member", target, conversation)
	case Role:
		what = fmt.Sprintf("change of user %v to %v in conversation %v", target, parley.Role(e.Value), conversation)
	case Silence:
		what = fmt.Sprintf("silence of user %v in conversation %v", target, conversation)
	case Permission:
		what = fmt.Sprintf("change of the permission %v of conversation %v", parley.Permission(e.Target[0]), conversation)
	case SlowMode:
		what = fmt.Sprintf("change of the slow mode of conversation %v", conversation)
	case Policy, Timer, Encryption, Freeze, Lock:
		what = fmt.Sprintf("change of the %s of conversation %v", e.Kind, conversation)
	case Public:
		what = fmt.Sprintf("change of the public access to conversation %v", conversation)
	case MaxLength:
		what = fmt.Sprintf("change of max_length of conversation %v", conversation)
	case Newcomers:
		what = fmt.Sprintf("change of joined_before of conversation %v", conversation)
	case Hold:
		what = fmt.Sprintf("change of the hold on conversation %v", conversation)
	case Message:
		what = fmt.Sprintf("deletion of message %d in conversation %v", e.Seq(), conversation)
	case Cleanup:
		what = fmt.Sprintf("deletion of the recent messages of user %v in conversation %v", target, conversation)
	case Followers:
		what = fmt.Sprintf("departure of followers before conversation %v became private", conversation)
	case Privacy:
		what = fmt.Sprintf("change of the privacy settings of user %v", user)
	case Suspension, Reinstatement:
		what = fmt.Sprintf("%s of user %v", e.Kind, user)
	case Deletion:
		what = fmt.Sprintf("deletion of conversation %v", conversation)
	case Invitation:
		what = fmt.Sprintf("revocation of an invitation to conversation %v", conversation)
	}
	return fmt.Sprintf("%s (tenant %d, %s)", what, e.Tenant, time.UnixMicro(e.At).UTC().Format(time.RFC3339))
}
