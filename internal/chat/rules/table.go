package rules

import (
	"cmp"
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// The kinds of command. Their numbers are stored; they never change.
const (
	KindSettings uint8 = 1  // changes this partition's settings
	KindUser     uint8 = 2  // a subject's first login
	KindCreate   uint8 = 3  // creates a conversation
	KindAdd      uint8 = 4  // adds members
	KindRemove   uint8 = 5  // removes a member, who may be the actor
	KindRole     uint8 = 6  // sets a member's role
	KindSend     uint8 = 7  // sends a message
	KindMark     uint8 = 8  // raises a member's watermarks
	KindPrefer   uint8 = 9  // a member's own settings
	KindRename   uint8 = 10 // another title for a group
	KindConnect  uint8 = 11 // a device has connected
	KindSeen     uint8 = 12 // a device has disconnected
	KindRevoke   uint8 = 13 // revokes a device
	KindProfile  uint8 = 14 // changes a user's profile
	KindBeat     uint8 = 15 // a server process's heartbeat
	KindDescribe uint8 = 16 // another description or picture
	KindGovern   uint8 = 17 // other policies of a group
	KindInvite   uint8 = 18 // creates an invitation code
	KindUninvite uint8 = 19 // revokes an invitation code
	KindJoin     uint8 = 20 // joins with an invitation code
	KindEdit     uint8 = 21 // another body for a message
	KindDelete   uint8 = 22 // deletes a message for everyone
	KindReact    uint8 = 23 // sets or removes a reaction
	KindHide     uint8 = 24 // deletes messages for the actor
	KindFollow   uint8 = 25 // adds a follower to a channel
	KindBlock    uint8 = 26 // a user has blocked another one
	KindReport   uint8 = 27 // reports messages to the operator
	KindErase    uint8 = 28 // forgets who a user was
	KindTimer    uint8 = 29 // sets the disappearing-message timer
	KindExpire   uint8 = 30 // removes expired messages

	KindRules uint8 = 31 // enables a rules version in this partition

	KindRetire  uint8 = 32 // locks out a user who is being erased
	KindEvict   uint8 = 33 // marks an erased user's place in a conversation
	KindUnreact uint8 = 34 // removes an erased user's reaction
	KindRetract uint8 = 35 // erases the reason of an erased user's report
	KindBan     uint8 = 36 // bans a user from a conversation, or lifts the ban

	KindOutbox   uint8 = 37 // turns events on or off in this partition
	KindEpoch    uint8 = 38 // names the incarnation of the events that follow
	KindPosition uint8 = 39 // stores a consumer's position in the outbox
	KindTrim     uint8 = 40 // drops old events
	KindSetPush  uint8 = 41 // sets or removes a device's push address
	KindDropPush uint8 = 42 // removes a push address unless it was registered again

	// 47 to 49 must stay unused: 0.2.0 refuses them instead of waiting for an upgrade.
	KindPublishKeys    uint8 = 43 // adds key packages of a device
	KindClaimKey       uint8 = 44 // hands out one key package
	KindEraseKeys      uint8 = 45 // erases the key packages of a user who is being erased
	KindEndRevocation  uint8 = 46 // records that the conversations of a revoked key are marked
	KindEncrypt        uint8 = 50 // turns on end-to-end encryption
	KindKeyRemoved     uint8 = 51 // a member's signature key was revoked or replaced
	KindHandshake      uint8 = 52 // starts an MLS epoch
	KindReset          uint8 = 53 // the system message for a replaced MLS group
	KindEncryptedEdit  uint8 = 54 // an edit that is an entry of the group log
	KindEncryptedReact uint8 = 55 // the same for a reaction

	KindWithdraw         uint8 = 56 // removes a device that logs out
	KindNote             uint8 = 57 // a note between devices, in the group log
	KindEraseNotes       uint8 = 58 // erases old notes, or those of a user who is being erased
	KindSetDeviceList    uint8 = 59 // replaces a user's signed list of devices
	KindEraseDeviceLists uint8 = 60 // erases the lists of a user who is being erased

	KindCloseReport uint8 = 86 // closes or reopens a report

	KindRetime uint8 = 70 // moves the times of a conversation back after a rewind
	KindFinish uint8 = 71 // stores the text of a streamed reply

	KindSuspend            uint8 = 81 // suspends or reinstates a user
	KindDeleteConversation uint8 = 82 // deletes a conversation, and starts its purge
	KindPurgeMessages      uint8 = 83 // erases messages of a deleted conversation
	KindPurgeFollower      uint8 = 84 // removes a follower of a deleted channel
	KindEndPurge           uint8 = 85 // erases the group log of a deleted conversation, and ends its purge

	KindFreeze  uint8 = 87 // makes a conversation read-only, or lifts that
	KindControl uint8 = 88 // changes permissions, their lock and slow mode
	KindSilence uint8 = 89 // stops a member from writing for a time
	KindRemind  uint8 = 90 // records that a member has left a message unread
	KindRevise  uint8 = 91 // an edit with a card

	KindAudit       uint8 = 92 // adds an entry to the audit log
	KindExpireAudit uint8 = 93 // erases its oldest entries

	KindFail uint8 = 94 // a finish whose text is incomplete

	KindAnnotate          uint8 = 95 // sets or removes an annotation
	KindEncryptedAnnotate uint8 = 96 // sets one that is an entry of the group log
	KindUnannotate        uint8 = 97 // removes an erased user's annotations

	KindMarkThread   uint8 = 98  // a member has read replies of a thread
	KindFollowThread uint8 = 99  // a member follows a thread, or stops
	KindPurgeThread  uint8 = 100 // erases a thread of a deleted conversation

	KindHold uint8 = 101 // puts a conversation on hold, or releases it
)

// systemHeaderSize is what remains of an erased system message with a text: its conversation and its actor.
const systemHeaderSize = 16 + 16

// command defines one kind of command. Its functions take values, because a pointer that is passed
// to a function value makes the caller allocate.
type command struct {
	name  string
	since uint32 // the rules version that adds it; 0 for the first
	load  rows
	apply func(m *Machine, tx *engine.Tx, c *engine.Command, d Decoder) engine.Result
	event event // nil if it adds nothing to the outbox, or if apply does that

	system      func(d Decoder) (parley.Event, bool) // reads the system message, from after the actor
	stays       int                                  // the bytes that remain when its message is erased; 0 for all
	changesUser bool                                 // see ChangesUser
}

// commands is indexed by kind. init fills it, because the apply functions refer to it.
var commands [256]command

func init() {
	updated := sized(ConversationUpdated)
	commands = [256]command{
		KindSettings: {name: "settings", apply: (*Machine).settings},
		KindUser:     {name: "user", apply: (*Machine).user},
		KindCreate:   {name: "create", load: loadRow, apply: (*Machine).create, event: created, system: showCreate, stays: systemHeaderSize},
		KindAdd:      {name: "add", load: loadRow | loadBans, apply: (*Machine).add, event: sized(MemberAdded), system: showAdd},
		KindRemove: {name: "remove", load: loadRow | loadFollower,
			apply: (*Machine).remove, event: withUser(MemberRemoved), system: showRemove},
		KindRole:    {name: "role", load: loadRow | loadFollower, apply: (*Machine).role, event: roleChanged, system: showRole},
		KindSend:    {name: "send", load: loadRow, apply: (*Machine).send, event: sent, stays: SendHeaderSize},
		KindMark:    {name: "mark", load: loadRow | loadOwnFollower, apply: (*Machine).mark},
		KindPrefer:  {name: "prefer", load: loadRow | loadOwnFollower, apply: (*Machine).prefer},
		KindRename:  {name: "rename", load: loadRow, apply: (*Machine).rename, event: updated, system: showRename, stays: systemHeaderSize},
		KindConnect: {name: "connect", apply: (*Machine).connect},
		KindSeen:    {name: "seen", apply: (*Machine).seen},
		KindRevoke:  {name: "revoke", apply: (*Machine).revoke, changesUser: true},
		KindProfile: {name: "profile", apply: (*Machine).profile, changesUser: true},
		KindBeat:    {name: "beat", apply: (*Machine).beat},
		KindDescribe: {
			name: "describe", load: loadRow, apply: (*Machine).describe, event: updated, system: showDescribe, stays: systemHeaderSize,
		},
		KindGovern:   {name: "govern", load: loadRow, apply: (*Machine).govern, event: updated, system: showGovern},
		KindInvite:   {name: "invite", load: loadRow, apply: (*Machine).letIn},
		KindUninvite: {name: "uninvite", load: loadRow, apply: (*Machine).shut},
		KindJoin: {name: "join", load: loadRow | loadOwnFollower | loadBans,
			apply: (*Machine).join, event: joined, system: showJoin},
		KindEdit: {name: "edit", load: loadRow | loadTarget | loadOwnFollower, apply: (*Machine).edit, event: edited, stays: TargetSize},
		KindDelete: {name: "delete", load: loadRow | loadTarget | loadOwnFollower | loadGroupLog | loadThread,
			apply: (*Machine).delete, event: deleted},
		KindReact:  {name: "react", load: loadRow | loadTarget | loadOwnFollower, apply: (*Machine).react, event: reactionChanged},
		KindHide:   {name: "hide", load: loadRow | loadOwnFollower | loadHidden, apply: (*Machine).hide},
		KindFollow: {name: "follow", load: loadRow | loadFollower | loadBans, apply: (*Machine).follow, event: withUser(MemberAdded)},
		KindBlock:  {name: "block", apply: (*Machine).shun, changesUser: true},
		KindReport: {name: "report", load: loadInternal, apply: (*Machine).report, event: reported, stays: reportHeaderSize},
		KindErase:  {name: "erase", apply: (*Machine).erase, event: erased, changesUser: true},
		KindTimer:  {name: "timer", load: loadRow, apply: (*Machine).setTimer, event: updated, system: showTimer},
		KindExpire: {name: "expire", load: loadRow | loadExpired | loadGroupLog | loadThread, apply: (*Machine).expire, event: expired},
		KindRules:  {name: "rules", apply: (*Machine).raiseRules},

		KindRetire: {name: "retire", since: Version2, apply: (*Machine).retire, changesUser: true},
		KindEvict:  {name: "evict", since: Version2, load: loadRow | loadOwnFollower, apply: (*Machine).evict},
		KindUnreact: {name: "unreact", since: Version2, load: loadRow | loadTarget | loadOwnFollower | loadGroupLog,
			apply: (*Machine).unreact, event: reactionChanged},
		KindRetract: {name: "retract", since: Version2, load: loadInternal, apply: (*Machine).retract},
		KindBan:     {name: "ban", since: Version2, load: loadRow | loadBans, apply: (*Machine).ban, event: banChanged},

		KindOutbox:   {name: "outbox", since: Version3, apply: (*Machine).switchOutbox},
		KindEpoch:    {name: "epoch", since: Version3, apply: (*Machine).beginEpoch},
		KindPosition: {name: "position", since: Version3, apply: (*Machine).savePosition},
		KindTrim:     {name: "trim", since: Version3, apply: (*Machine).trim},
		KindSetPush:  {name: "set-push", since: Version3, apply: (*Machine).setPush},
		KindDropPush: {name: "drop-push", since: Version3, apply: (*Machine).dropPush},

		KindPublishKeys: {name: "publish-keys", since: Version4, load: loadInternal,
			apply: (*Machine).publishKeys, stays: publicationHeaderSize},
		KindClaimKey:      {name: "claim-key", since: Version4, apply: (*Machine).claimKey},
		KindEraseKeys:     {name: "erase-keys", since: Version4, load: loadInternal, apply: (*Machine).eraseKeys},
		KindEndRevocation: {name: "end-revocation", since: Version4, apply: (*Machine).endRevocation},
		KindEncrypt: {name: "encrypt", since: Version4, load: loadRow,
			apply: (*Machine).encrypt, event: updated, system: show(parley.EventEncrypted, 0)},
		KindKeyRemoved: {name: "key-removed", since: Version4, load: loadRow | loadRoster, apply: (*Machine).keyRemoved},
		KindHandshake: {name: "handshake", since: Version4, load: loadRow | loadRoster | loadGroupLog,
			apply: (*Machine).handshake, stays: handshakeStays},
		KindReset: {name: "reset", since: Version4, load: loadRow,
			apply: (*Machine).announceReset, event: updated, system: show(parley.EventEncryptionReset, 16)},
		KindEncryptedEdit: {name: "encrypted-edit", since: Version4, load: loadRow | loadTarget | loadGroupLog,
			apply: (*Machine).edit, event: edited, stays: TargetSize},
		KindEncryptedReact: {name: "encrypted-react", since: Version4, load: loadRow | loadTarget | loadGroupLog,
			apply: (*Machine).reactEncrypted, event: reactionChanged, stays: TargetSize},

		KindWithdraw:   {name: "withdraw", since: Version5, apply: (*Machine).withdraw},
		KindNote:       {name: "note", since: Version5, load: loadRow | loadGroupLog, apply: (*Machine).note, stays: noteHeaderSize},
		KindEraseNotes: {name: "erase-notes", since: Version5, load: loadRow | loadGroupLog, apply: (*Machine).eraseNotes},
		KindSetDeviceList: {name: "set-device-list", since: Version5, load: loadInternal,
			apply: (*Machine).setDeviceList, stays: deviceListHeaderSize},
		KindEraseDeviceLists: {name: "erase-device-lists", since: Version5, load: loadInternal, apply: (*Machine).eraseDeviceLists},

		KindCloseReport: {name: "close-report", since: Version5, load: loadInternal, apply: (*Machine).closeReport},

		KindRetime: {name: "retime", since: Version5, load: loadRow, apply: (*Machine).retime},
		KindFinish: {name: "finish", since: Version5, load: loadRow | loadTarget, apply: (*Machine).finish, event: finished, stays: TargetSize},

		KindSuspend:            {name: "suspend", since: Version5, apply: (*Machine).suspend, event: suspensionChanged, changesUser: true},
		KindDeleteConversation: {name: "delete-conversation", since: Version5, load: loadRow, apply: (*Machine).deleteConversation},
		KindPurgeMessages: {
			name: "purge-messages", since: Version5, load: loadRow | loadExpired | loadGroupLog, apply: (*Machine).purgeMessages,
		},
		KindPurgeFollower: {name: "purge-follower", since: Version5, load: loadRow | loadOwnFollower, apply: (*Machine).purgeFollower},
		KindEndPurge:      {name: "end-purge", since: Version5, load: loadRow | loadRoster | loadGroupLog, apply: (*Machine).endPurge},

		KindFreeze:  {name: "freeze", since: Version6, load: loadRow, apply: (*Machine).freeze, event: freezeChanged, system: showFreeze},
		KindControl: {name: "control", since: Version6, load: loadRow, apply: (*Machine).control, event: controlsChanged, system: showControl},
		KindSilence: {name: "silence", since: Version6, load: loadRow | loadFollower, apply: (*Machine).silence, event: silenceChanged},
		KindRemind:  {name: "remind", since: Version6, load: loadRow | loadTarget, apply: (*Machine).remind, event: reminded},
		KindRevise: {name: "revise", since: Version6, load: loadRow | loadTarget | loadOwnFollower,
			apply: (*Machine).edit, event: edited, stays: TargetSize},

		KindAudit:       {name: "audit", since: Version6, load: loadInternal, apply: (*Machine).audit, stays: auditHeaderSize},
		KindExpireAudit: {name: "expire-audit", since: Version6, load: loadInternal, apply: (*Machine).expireAudit},

		KindFail: {name: "fail", since: Version6, load: loadRow | loadTarget, apply: (*Machine).finish, event: finished, stays: TargetSize},

		KindAnnotate: {name: "annotate", since: Version6, load: loadRow | loadTarget | loadOwnFollower | loadGroupLog,
			apply: (*Machine).annotate, event: annotationChanged, system: showAnnotate},
		KindEncryptedAnnotate: {name: "encrypted-annotate", since: Version6, load: loadRow | loadTarget | loadGroupLog,
			apply: (*Machine).annotate, event: annotationChanged, stays: annotateHeaderSize},
		KindUnannotate: {name: "unannotate", since: Version6, load: loadRow | loadTarget | loadOwnFollower | loadGroupLog,
			apply: (*Machine).unannotate},

		KindMarkThread:   {name: "mark-thread", since: Version6, load: loadRow | loadThread, apply: (*Machine).markThread},
		KindFollowThread: {name: "follow-thread", since: Version6, load: loadRow | loadThread, apply: (*Machine).followThread},
		KindPurgeThread:  {name: "purge-thread", since: Version6, load: loadRow | loadThread, apply: (*Machine).purgeThread},

		KindHold: {name: "hold", since: Version9, load: loadRow, apply: (*Machine).hold, event: controlsChanged},
	}
}

// rows selects what the engine loads from disk before apply: the row whose ID starts the body, and
// at most engine.WideCompanionsMax of its companions. The rows of the other tables are always in memory.
type rows uint16

const (
	loadRow         rows = 1 << iota // a conversation
	loadInternal                     // a row without members: a key log, device lists, audit entries, or a tenant's reports
	loadTarget                       // the amendments of the Target
	loadExpired                      // the amendments of an Expiry's messages
	loadRoster                       // the MLS roster
	loadOwnFollower                  // in a channel, the actor's Follower row, which then replaces the group log
	loadGroupLog                     // the MLS group log
	loadHidden                       // the actor's Hidden messages
	loadFollower                     // in a channel, the Follower row of the user after the actor
	loadBans                         // the banned users
	loadThread                       // the thread of rootOf, and its root's amendments; a send has it if it is a reply
)

// CommandName returns the name that docs/internals/format gives a kind, or "" if this build has no such command.
func CommandName(kind uint8) string { return commands[kind].name }

// ChangesUser reports whether a command can change what other shards cache about the user whose ID starts its body.
func ChangesUser(kind uint8) bool { return commands[kind].changesUser }

// Knows implements engine.Knower. Every release refuses the unused kinds below KindEncrypt.
func (*Machine) Knows(c *engine.Command) bool {
	if c.Kind == 0 || mutant.On(mutant.ReplicaUnknownRefused) {
		return true
	}
	d, defined := Decoder{Rest: c.Body}, c.Kind < KindEncrypt || commands[c.Kind].apply != nil
	return c.Version == CommandVersion && defined && (c.Kind != KindRules || d.U32() <= NewestRules)
}

// IsReceipt tells the engine's commit interval which commands are marks.
func (*Machine) IsReceipt(c *engine.Command) bool { return c.Kind == KindMark }

// AuthorOf tells the engine's commit interval which sends have the same author. It is 0 for other commands.
func (*Machine) AuthorOf(c *engine.Command) uint64 {
	if c.Kind != KindSend || len(c.Body) < 32 {
		return 0
	}
	return binary.LittleEndian.Uint64(c.Body[16:]) ^ binary.LittleEndian.Uint64(c.Body[24:])
}

// Conversation implements engine.Machine.
func (*Machine) Conversation(c *engine.Command) (id parley.ConversationID, ok bool) {
	if commands[c.Kind].load == 0 || len(c.Body) < len(id) {
		return id, false
	}
	return parley.ConversationID(c.Body), true
}

// Companions returns the first of WideCompanions. The engine does not call it.
func (m *Machine) Companions(c *engine.Command, ids *[engine.CompanionsMax]parley.ConversationID) (n int) {
	var all [engine.WideCompanionsMax]parley.ConversationID
	n = m.WideCompanions(c, &all)
	return copy(ids[:], all[:n])
}

// WideCompanions implements engine.WideCompanions.
func (*Machine) WideCompanions(c *engine.Command, ids *[engine.WideCompanionsMax]parley.ConversationID) (n int) {
	load := commands[c.Kind].load
	if c.Kind == KindSend && isReply(c.Body) {
		load |= loadThread
	}
	if c.Kind == KindSend && len(c.Body) >= SendHeaderSize && (*parley.ConversationID)(c.Body).IsChannel() {
		load |= loadOwnFollower
	}
	lacksTarget := load&loadTarget != 0 && len(c.Body) < TargetSize
	if load <= loadInternal || len(c.Body) < 32 || lacksTarget {
		return 0 // nearly always
	}
	id, actor := parley.ConversationID(c.Body), parley.UserID(c.Body[16:])
	add := func(id parley.ConversationID) { ids[n] = id; n++ }
	if load&loadTarget != 0 {
		add(AmendmentsOf(id, parley.Seq(binary.LittleEndian.Uint64(c.Body[32:]))))
	}
	if load&loadExpired != 0 {
		from := parley.Seq(binary.LittleEndian.Uint64(c.Body[16:]))
		if from == 0 {
			return 0
		}
		add(AmendmentsOf(id, from))
	}
	if load&loadRoster != 0 {
		add(RosterOf(id))
	}
	if load&loadOwnFollower != 0 && id.IsChannel() {
		add(FollowerOf(id, actor))
	} else if load&loadGroupLog != 0 {
		add(GroupLogOf(id))
	}
	if load&loadHidden != 0 {
		add(HiddenOf(id, actor))
	}
	if load&loadFollower != 0 && id.IsChannel() && len(c.Body) >= 48 {
		add(FollowerOf(id, parley.UserID(c.Body[32:])))
	}
	if load&loadBans != 0 {
		add(BansOf(id))
	}
	if load&loadThread == 0 {
		return n
	}
	if root := rootOf(c); root != 0 {
		add(ThreadOf(id, root))
		if block := AmendmentsOf(id, root); block != ids[0] {
			add(block)
		}
	}
	return n
}

// Stays implements engine.Machine.
func (*Machine) Stays(c *engine.Command) int {
	if c.Kind == KindSend && isReply(c.Body) {
		return replyHeaderSize
	}
	return cmp.Or(commands[c.Kind].stays, len(c.Body))
}

func (m *Machine) apply(tx *engine.Tx, c *engine.Command) engine.Result {
	if from, ok := engine.Rewinds(c); ok {
		return noteRewind(tx, c, from)
	}
	cmd := &commands[c.Kind]
	if c.Version != CommandVersion || cmd.apply == nil || (cmd.since != 0 && !enabled(tx, cmd.since)) {
		return refuse(parley.Unsupported)
	}
	return cmd.apply(m, tx, c, Decoder{Rest: c.Body})
}
