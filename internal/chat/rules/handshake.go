package rules

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// HandshakeType says how a handshake starts its epoch. The numbers are stored; they never change.
type HandshakeType uint8

// The types of handshake.
const (
	HandshakeCreate HandshakeType = 1 // a new group, which replaces the previous one
	HandshakeCommit HandshakeType = 2 // a commit by a device in the group
	HandshakeJoin   HandshakeType = 3 // an external commit, by which a device joins or rejoins
)

// Part is an MLS message: its bytes, or the uploaded file that holds them.
type Part struct {
	Data  []byte
	Media parley.MediaID
}

// Empty reports whether the part is absent.
func (p Part) Empty() bool { return len(p.Data) == 0 && p.Media == parley.MediaID{} }

// What a handshake does to the stale flag.
const (
	staleKept uint8 = iota
	StaleCleared
	StaleSet
)

// GroupIDSize is the length of an MLS group ID: the conversation's ID and 16 random bytes.
const GroupIDSize = 32

// handshakeStays is what remains of an erased handshake: its conversation.
const handshakeStays = 16

// Handshake is the command that starts an epoch. The proposer derives stale, count, incarnation
// and the digest from the group at the version that apply then compares.
type Handshake struct {
	Conversation parley.ConversationID
	By           Leaf
	Kind         HandshakeType
	Stale        uint8
	Version      uint64
	Group        [16]byte // the random half of the ID
	Epoch        uint64
	Count        uint64
	Incarnation  parley.Incarnation
	Digest       [32]byte // of the roster afterwards
	Add          []Leaf
	Remove       [][32]byte

	Commit, Welcome, Tree Part
	GroupInfo             []byte
}

func (h *Handshake) parts() [3]*Part { return [3]*Part{&h.Commit, &h.Welcome, &h.Tree} }

// Files returns the uploaded files that hold parts of the handshake.
func (h *Handshake) Files() (files []parley.MediaID) {
	for _, p := range h.parts() {
		if p.Media != (parley.MediaID{}) {
			files = append(files, p.Media)
		}
	}
	return files
}

// AppendTo appends the body of a handshake command.
func (h *Handshake) AppendTo(b []byte) []byte {
	b = h.By.appendIdentified(AppendActor(b, h.Conversation, h.By.User))
	b = append(AppendU64(append(b, byte(h.Kind), h.Stale), h.Version), h.Group[:]...)
	b = append(AppendU64(append40(AppendU64(b, h.Epoch), h.Count), uint64(h.Incarnation)), h.Digest[:]...)
	b = AppendU16(appendLeaves(b, h.Add), uint16(len(h.Remove)))
	for _, key := range h.Remove {
		b = append(b, key[:]...)
	}
	for _, p := range h.parts() {
		b = AppendLongText(append(b, p.Media[:]...), string(p.Data))
	}
	return AppendLongText(b, string(h.GroupInfo))
}

// Handshake reads one whose parts alias the decoder's bytes.
func (d *Decoder) Handshake() *Handshake {
	h := &Handshake{Conversation: d.Conversation()}
	h.By = Leaf{User: d.User(), Key: d.signatureKey(), UserHash: d.digest(), Device: d.device()}
	h.Kind, h.Stale, h.Version, h.Group = HandshakeType(d.U8()), d.U8(), d.U64(), d.digest()
	h.Epoch, h.Count, h.Incarnation, h.Digest = d.U64(), d.u40(), parley.Incarnation(d.U64()), [32]byte(d.take(32))
	h.Add, h.Remove = listOf(d, LeafSize, d.leaf), listOf(d, 32, d.signatureKey)
	for _, p := range h.parts() {
		*p = Part{Media: d.digest(), Data: d.take(int(d.U16()))}
	}
	h.GroupInfo = d.take(int(d.U16()))
	d.Bad = d.Bad || h.Kind < HandshakeCreate || h.Kind > HandshakeJoin || h.Stale > StaleSet
	return h
}

// Commits returns OK for a member who may change the MLS group. Neither the policy nor a block
// by the peer prevents it.
func (m Member) Commits() parley.Code {
	switch {
	case m.None() || m.Role() == 0:
		return parley.NotMember
	case m.Row.Closed():
		return parley.UnknownUser
	case m.Flag(FlagBlocks) || m.Row.Full():
		return parley.NotAllowed
	case !m.Row.Encrypted():
		return parley.BadRequest
	}
	return parley.OK
}

// Precedes reports whether a handshake was made for this state of the group.
func (g GroupState) Precedes(h *Handshake) bool {
	switch count := g.End().Handshakes; {
	case h.Version != g.Version() || h.Count != count+1:
		return false
	case h.Kind == HandshakeCreate:
		return count == 0 || h.Group != g.id()
	default:
		return count > 0 && h.Group == g.id() && h.Epoch == g.epoch()+1
	}
}

// handshake starts an epoch, if the group has not changed since the handshake was made.
func (m *Machine) handshake(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	h := d.Handshake()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	id := h.Conversation
	at, by := conversationOf(tx, c, id, h.By.User)
	if code := by.Commits(); code != parley.OK {
		return refuse(code)
	}
	if !by.Row.Group().Precedes(h) && !mutant.On(mutant.HandshakeUnchecked) {
		return refuse(parley.StaleEpoch)
	}
	stored := tx.Conversation(RosterOf(id))
	r := RosterIn(stored)
	leaves, code := r.After(h)
	if code != parley.OK {
		return refuse(code)
	}

	r.Incarnation, r.Count, r.Leaves = h.Incarnation, h.Count, leaves
	r.Handshakes = append(r.Handshakes, appendEntry(tx, at))
	if len(r.Handshakes) > HandshakesKept {
		eraseEntry(tx, id, r.Handshakes[0])
		r.Handshakes = slices.Delete(r.Handshakes, 0, 1)
	}
	if b := r.encode(); stored == nil {
		tx.Create(RosterOf(id), b)
	} else {
		copy(tx.Resize(stored, len(b)), b)
	}

	row := Conversation(tx.Alter(at))
	row.Group().begin(h)
	m.changed(tx, id, row)
	m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c}, row)
	return engine.Result{Version: row.Version()}
}

// begin makes a handshake's epoch the current one.
func (g GroupState) begin(h *Handshake) {
	copy(g[atGroupID:], h.Group[:])
	binary.LittleEndian.PutUint64(g[atEpoch:], h.Epoch)
	put40(g[atLogEnd+5:], h.Count)
	g.invalidate(false)
	if h.Stale != staleKept {
		g.setFlag(GroupStale, h.Stale == StaleSet)
	}
	if h.Kind == HandshakeCreate {
		g.setFlag(groupResetDue, h.Count > 1)
	}
}

// announceReset appends the system message for a group that replaced another one. It is a
// command of its own, because the handshake's record is already linked to the group log.
func (m *Machine) announceReset(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, group := d.Conversation(), d.User(), d.digest()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, by := conversationOf(tx, c, id, actor)
	if code := by.Commits(); code != parley.OK {
		return refuse(code)
	}
	if g := by.Row.Group(); !g.Flag(groupResetDue) || g.id() != group {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	seq := tx.Link(at, by.Row.Ordinal())
	row := Conversation(tx.Alter(at))
	row.Group().setFlag(groupResetDue, false)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// appendEntry makes the command the next entry of a conversation's group log.
func appendEntry(tx *engine.Tx, at *engine.Conversation) parley.Seq {
	id := GroupLogOf(at.ID())
	log := tx.Conversation(id)
	if log == nil {
		log = tx.Create(id, []byte{rowGroupLog})
	}
	entry := tx.Link(log, parley.Ordinal(at.Last()))
	put40(Conversation(tx.Alter(at)).Group()[atLogEnd:], uint64(entry))
	return entry
}

// eraseEntry has an entry's body erased from the disk. It does nothing for entry 0.
func eraseEntry(tx *engine.Tx, c parley.ConversationID, entry parley.Seq) {
	if entry != 0 {
		tx.Erase(tx.Conversation(GroupLogOf(c)), parley.SeqRange{From: entry, To: entry})
	}
}
