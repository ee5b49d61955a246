// Package revocation defines the entries of the list that lets a restore repeat security
// decisions made after its backup. A server adds to the list, and backups upload it.
//
// An entry holds IDs and no names, because it outlasts the erasure of its users.
package revocation

import (
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

const (
	// File holds a standalone server's entries in its data directory, one on each line.
	File = "revocations"
	// Prefix precedes an entry in the keys of replicated values and in the names of backup objects.
	Prefix = "revocations/"
)

// Kind says what was decided. No kind is a prefix of another, so a truncated entry does not parse.
type Kind string

// The kinds, with the meaning of Entry.Of and Entry.Target.
const (
	Device     Kind = "device"     // user, device
	Logout     Kind = "logout"     // user, device
	Block      Kind = "block"      // user, the blocked user
	Unblock    Kind = "unblock"    // user, the blocked user
	Ban        Kind = "ban"        // conversation, user
	Unban      Kind = "unban"      // conversation, user
	Removal    Kind = "removal"    // conversation, user
	Invitation Kind = "invitation" // conversation, the secret of the code

	Suspension    Kind = "suspension"    // user, zero
	Reinstatement Kind = "reinstatement" // user, zero
	Deletion      Kind = "deletion"      // conversation, the time in its command (8) and zeros
)

var kinds = []Kind{Device, Logout, Block, Unblock, Ban, Unban, Removal, Invitation, Suspension, Reinstatement, Deletion}

// Entry is one decision.
type Entry struct {
	At         int64 // the timestamp of its command, in microseconds since 1970
	Tenant     parley.TenantID
	Kind       Kind
	Of, Target [16]byte

	// Token and TokenExpires describe the last token of a revoked Device.
	Token        [16]byte
	TokenExpires int64
}

// OfUser reports whether Of is a user, and not a conversation.
func (e *Entry) OfUser() bool {
	return e.Kind == Device || e.Kind == Logout || e.Kind == Block || e.Kind == Unblock || e.Kind == Suspension || e.Kind == Reinstatement
}

// TargetsUser reports whether Target is a user.
func (e *Entry) TargetsUser() bool {
	return e.Kind == Block || e.Kind == Unblock || e.Kind == Ban || e.Kind == Unban || e.Kind == Removal
}

// String returns the stored form, which sorts by time.
func (e *Entry) String() string {
	return fmt.Sprintf("%016d-%d-%x-%x-%x-%d-%s", e.At, e.Tenant, e.Of, e.Target, e.Token, e.TokenExpires, e.Kind)
}

// Parse reads what String wrote, and returns false for anything else.
func Parse(text string) (e Entry, ok bool) {
	var of, target, token []byte
	_, err := fmt.Sscanf(text, "%d-%d-%x-%x-%x-%d-%s", &e.At, &e.Tenant, &of, &target, &token, &e.TokenExpires, &e.Kind)
	copy(e.Of[:], of)
	copy(e.Target[:], target)
	copy(e.Token[:], token)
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
	case Suspension, Reinstatement:
		what = fmt.Sprintf("%s of user %v", e.Kind, user)
	case Deletion:
		what = fmt.Sprintf("deletion of conversation %v", conversation)
	case Invitation:
		what = fmt.Sprintf("revocation of an invitation to conversation %v", conversation)
	}
	return fmt.Sprintf("%s (tenant %d, %s)", what, e.Tenant, time.UnixMicro(e.At).UTC().Format(time.RFC3339))
}
