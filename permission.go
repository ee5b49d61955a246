package parley

import (
	"fmt"
	"slices"
	"time"
)

// Permission is something that a member may be allowed to do.
type Permission uint8

// The permissions. Their numbers are stored and sent; they never change.
const (
	MayRead            Permission = 0 // every member has it
	MaySend            Permission = 1
	MayAttach          Permission = 2
	MayReact           Permission = 3
	MayEdit            Permission = 4 // one's own messages
	MayDelete          Permission = 5 // one's own messages, for everyone
	MayMentionEveryone Permission = 6
	MayAddMembers      Permission = 7
	MayInvite          Permission = 8
	MayDescribe        Permission = 9 // change the title, description and picture
	MaySetMetadata     Permission = 10
	MaySetTimer        Permission = 11
	MayLeave           Permission = 12
	MayDeleteAny       Permission = 13 // other members' messages
	MayRemoveMembers   Permission = 14 // of a lower role
	MaySetRoles        Permission = 15
	MaySetPolicy       Permission = 16 // and turn on a group's encryption
	MayFreeze          Permission = 17 // and lift a freeze
	MaySilence         Permission = 18 // members of a lower role
	MaySetSlowMode     Permission = 19
	MaySetPermissions  Permission = 20
	MayPin             Permission = 21 // and unpin messages
	MayThread          Permission = 22 // reply in threads
	MayPoll            Permission = 23 // create polls
	MayCall            Permission = 24 // start and join calls
)

var permissionNames = []string{
	"read", "send", "attach", "react", "edit", "delete", "mention_everyone",
	"add_members", "invite", "describe", "set_metadata", "set_timer", "leave", "delete_any",
	"remove_members", "set_roles", "set_policy", "freeze", "silence", "set_slow_mode", "set_permissions", "pin",
	"thread", "poll", "call",
}

// String returns the name that the REST API uses, such as add_members.
func (p Permission) String() string {
	if int(p) >= len(permissionNames) {
		return fmt.Sprintf("permission(%d)", uint8(p))
	}
	return permissionNames[p]
}

// Overridable reports whether a conversation can have its own least role for the permission.
func (p Permission) Overridable() bool {
	return (p >= MaySend && p <= MayLeave) || (p >= MayPin && p <= MayCall)
}

// ParsePermission is the reverse of Permission.String.
func ParsePermission(name string) (Permission, bool) {
	i := slices.Index(permissionNames, name)
	return Permission(max(i, 0)), i >= 0
}

// Permissions is a set, in which bit n stands for Permission n.
type Permissions uint32

// Has reports whether a permission is in the set.
func (s Permissions) Has(p Permission) bool { return s&(1<<p) != 0 }

// Names returns the names of the permissions in the set, in the order of their numbers.
func (s Permissions) Names() (names []string) {
	for p, name := range permissionNames {
		if s.Has(Permission(p)) {
			names = append(names, name)
		}
	}
	return names
}

// RoleNobody is above every member's role. As the least role for a permission, it leaves that to the backend.
const RoleNobody Role = 4

// SlowModeMax is the longest interval of slow mode.
const SlowModeMax = time.Hour

// Controls restrict what the members of a conversation can do. The zero value restricts nothing.
type Controls struct {
	Frozen          bool          // the conversation is read-only
	FrozenByBackend bool          // only the backend can lift that
	Locked          bool          // only the backend can change Permissions and SlowMode
	SlowMode        time.Duration // between two messages of a member, in whole seconds

	// Permissions has the least role for each Permission, or 0 where the default applies.
	Permissions [32]Role

	// FollowThreads makes all members follow each thread, also in a group above SmallGroupMax. Only the backend sets it.
	FollowThreads bool

	// Public lets any user of the tenant follow a channel without an invitation.
	Public bool

	// MaxLength is the most characters in a text or caption of a channel's follower, or 0 for no limit.
	MaxLength int

	// JoinedBefore lets only those followers of a channel write who first joined before it. The zero time lets all.
	JoinedBefore time.Time

	// Hold keeps every message of the conversation from being deleted or expiring. Only the backend sets it, and is shown it.
	Hold bool
}
