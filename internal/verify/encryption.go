package verify

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// This file decides the commands of docs/internals/format/encryption.md. While segments are folded, the
// state of a group is not known, so their messages are only recorded; grouplog.go checks them.

// Limits of rules version 4.
const (
	rosterMax       = 4096
	handshakesKept  = 1000
	reactionDataMax = 4096
)

// GroupState is the part of an encrypted conversation that its row stores.
type GroupState struct {
	Since   parley.Seq // of the system message that turned encryption on
	Version uint64
	Stale   bool
	Epoch   GroupEpoch

	resetDue bool
	end      logEnd
	frozen   [2]logEnd // by place in a direct conversation
}

// logEnd is the length of a group log.
type logEnd struct {
	entries    parley.Seq
	handshakes uint64
}

// Encryption is the MLS group of an encrypted conversation.
type Encryption struct {
	GroupState
	Epochs []GroupEpoch // one for each handshake, oldest first; zero for an erased one

	hasNotes    bool
	incarnation uint64
	roster      []leaf       // sorted by key
	stored      []groupEvent // what the conversation's messages in segments did, in their order
}

// groupEvent is a stored message that changed the members or announced a reset, or the first of
// consecutive messages with one MLS header.
type groupEvent struct {
	seq     parley.Seq
	members bool
	reset   *Reset
	data    ciphertext // without its size
	last    parley.Seq // the last message with this header
}

func (b *Encrypt) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, by := m.actor(c, b.Conversation, b.Actor)
	switch {
	case !m.allows(c, rules4):
		return 0, parley.Unsupported
	case conv == nil:
		return 0, parley.NotMember
	case conv.Closed:
		return 0, parley.UnknownUser
	case m.restriction(c, conv, b.Actor, parley.MaySetPolicy) != parley.OK:
		return 0, m.restriction(c, conv, b.Actor, parley.MaySetPolicy)
	case conv.Kind == parley.Channel, conv.Kind == parley.Group && by.Role < parley.RoleAdmin, (conv.Dormant || by.Blocked) && !m.past:
		return 0, parley.NotAllowed
	case m.obeyed(c.Partition).RefuseBlocked && conv.isBlocked() && !by.isBackend():
		return 0, parley.Blocked
	case conv.Encryption != nil:
		return 0, parley.OK
	}
	conv.wake() // in a segment: the command that woke it is not stored
	conv.Encryption = &Encryption{GroupState: newGroupState(conv.system(c, b.Actor))}
	return conv.last(), parley.OK
}

func newGroupState(since parley.Seq) GroupState {
	return GroupState{Since: since, Version: 1, Stale: true}
}

// membersChanged must follow each command that changes the members.
func (m *Model) membersChanged(conv *Conversation) {
	if e := conv.Encryption; e != nil {
		e.Version, e.Stale = e.Version+1, true
		if m.past {
			e.stored = append(e.stored, groupEvent{seq: conv.last(), members: true})
		}
	}
}

// freezeGroupLog records the end of the group log for a user who begins to block the peer.
func (conv *Conversation) freezeGroupLog(u parley.UserID) {
	if conv.Encryption == nil {
		return
	}
	place := 0
	for other := range conv.Members {
		if bytes.Compare(other[:], u[:]) < 0 {
			place++
		}
	}
	conv.Encryption.frozen[place] = conv.Encryption.end
}

func (b *keyRemoved) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv := m.of(c, b.conversation)
	switch {
	case !m.allows(c, rules4):
		return 0, parley.Unsupported
	case conv == nil:
		return 0, parley.NotMember
	case conv.Encryption != nil:
		e := conv.Encryption
		e.Version++
		e.Stale = e.Stale || slices.ContainsFunc(e.roster, func(l leaf) bool { return l.key == b.key && l.user == b.user })
	}
	return 0, parley.OK
}

// committer finds the conversation of a user who may change its group.
func (m *Model) committer(c *Command, id parley.ConversationID, u parley.UserID) (*Conversation, parley.Code) {
	conv, by := m.conversation(c, id, u)
	switch {
	case !m.allows(c, rules4):
		return nil, parley.Unsupported
	case conv == nil:
		return nil, parley.NotMember
	case conv.Closed:
		return nil, parley.UnknownUser
	case by.Blocked && !m.past:
		return nil, parley.NotAllowed
	case conv.Encryption == nil:
		return nil, parley.BadRequest
	}
	return conv, parley.OK
}

func (h *handshake) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, roster, code := h.decide(m, c)
	if code == parley.OK {
		conv.Encryption.begin(h, roster)
		conv.Encryption.end.entries++
	}
	return 0, code
}

// decide returns the roster after a handshake, and changes nothing.
func (h *handshake) decide(m *Model, c *Command) (*Conversation, []leaf, parley.Code) {
	conv, code := m.committer(c, h.conversation, h.by.user)
	if code != parley.OK {
		return nil, nil, code
	}
	if e := conv.Encryption; h.version != e.Version || h.count != e.end.handshakes+1 || !h.follows(e.Epoch) {
		return nil, nil, parley.StaleEpoch
	}
	roster, code := h.change(conv.Encryption.roster)
	return conv, roster, code
}

// follows reports whether the handshake can come after an epoch.
func (h *handshake) follows(e GroupEpoch) bool {
	if h.kind == createsGroup {
		return h.count == 1 || h.epoch.Group != e.Group
	}
	return h.count > 1 && h.epoch == GroupEpoch{e.Group, e.Number + 1}
}

// change returns what the handshake makes of a roster.
func (h *handshake) change(before []leaf) ([]leaf, parley.Code) {
	byKey, remove := make(map[[32]byte]leaf), h.remove
	if h.kind == createsGroup {
		before, remove = nil, nil
	}
	for _, l := range before {
		byKey[l.key] = l
	}
	add := slices.Clone(h.add)
	if !slices.Contains(before, h.by) {
		if h.kind == commitsToGroup {
			return nil, parley.NotAllowed
		}
		add = append(add, h.by)
	}
	for _, key := range remove {
		if _, ok := byKey[key]; !ok || key == h.by.key {
			return nil, parley.BadRequest
		}
		delete(byKey, key)
	}
	for _, l := range add {
		if _, ok := byKey[l.key]; ok {
			return nil, parley.BadRequest
		}
		byKey[l.key] = l
	}
	if len(byKey) > rosterMax {
		return nil, parley.GroupFull
	}
	return slices.SortedFunc(maps.Values(byKey), func(a, b leaf) int { return bytes.Compare(a.key[:], b.key[:]) }), parley.OK
}

// begin makes a handshake's epoch the current one.
func (e *Encryption) begin(h *handshake, roster []leaf) {
	e.Epoch, e.Epochs, e.roster, e.incarnation = h.epoch, append(e.Epochs, h.epoch), roster, h.incarnation
	e.Version, e.end.handshakes = h.version+1, h.count
	e.Stale = h.stale == setsStale || (e.Stale && h.stale != clearsStale)
	if h.kind == createsGroup {
		e.resetDue = h.count > 1
	}
}

// RosterDigest returns the digest that clients compare with their ratchet tree.
func (e *Encryption) RosterDigest() [32]byte { return digestOf(e.roster) }

func digestOf(roster []leaf) [32]byte {
	var b []byte
	for _, l := range roster {
		b = append(append(b, l.key[:]...), l.identity[:]...)
	}
	return sha256.Sum256(b)
}

func (b *Reset) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, code := m.committer(c, b.Conversation, b.Actor)
	if code != parley.OK {
		return 0, code
	}
	switch e := conv.Encryption; {
	case m.past:
		e.stored = append(e.stored, groupEvent{seq: conv.last() + 1, reset: b})
	case e.resetDue && e.Epoch.Group == b.Group:
		e.resetDue = false
	default:
		return 0, parley.OK
	}
	return conv.system(c, b.Actor), parley.OK
}

// checkEpoch returns OK for an MLS private message that a conversation's group accepts.
func (g *GroupState) checkEpoch(id parley.ConversationID, x ciphertext) parley.Code {
	switch {
	case !x.valid:
		return parley.BadRequest
	case g.Stale || x.conversation != id || x.epoch != g.Epoch:
		return parley.StaleEpoch
	}
	return parley.OK
}

// acceptSend makes the checks of an encrypted conversation, which come last for a new message.
func (m *Model) acceptSend(conv *Conversation, b *Send) parley.Code {
	e := conv.Encryption
	switch {
	case e == nil:
		return parley.OK
	case b.Kind != parley.KindCiphertext || b.Metadata != "" || b.tagged.card > 0:
		return parley.Encrypted
	case !m.past:
		return e.checkEpoch(b.Conversation, b.data)
	case b.erased:
		return parley.OK
	}
	header, seq := b.data, conv.last()+1
	header.size = 0
	if n := len(e.stored); n > 0 && e.stored[n-1].last != 0 && e.stored[n-1].data == header {
		e.stored[n-1].last = seq
	} else {
		e.stored = append(e.stored, groupEvent{seq: seq, data: header, last: seq})
	}
	return parley.OK
}

// checkEncryption refuses an edit or a reaction that is not encrypted exactly if its conversation is.
func (conv *Conversation) checkEncryption(encrypted bool) parley.Code {
	switch {
	case encrypted && conv.Encryption == nil:
		return parley.BadRequest
	case !encrypted && conv.Encryption != nil:
		return parley.Encrypted
	}
	return parley.OK
}

// checkEdit makes the checks of rules version 4 for an edit that is no repeat.
func (conv *Conversation) checkEdit(b *Edit) parley.Code {
	if code := conv.checkEncryption(b.encrypted); code != parley.OK || !b.encrypted {
		return code
	}
	if b.Seq < conv.Encryption.Since {
		return parley.TooLate
	}
	return conv.Encryption.checkEpoch(b.Conversation, b.data)
}

// acceptReaction makes those checks for a reaction, and appends an encrypted one to the group log.
func (conv *Conversation) acceptReaction(b *React) parley.Code {
	if code := conv.checkEncryption(b.encrypted); code != parley.OK || b.data.size == 0 {
		return code
	}
	code := conv.Encryption.checkEpoch(b.Conversation, b.data)
	if code == parley.OK {
		conv.Encryption.end.entries++
		conv.amendment(b.Seq).hasEntries = true
	}
	return code
}
