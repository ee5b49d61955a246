package chat

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mutant"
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
	staleCleared
	staleSet
)

// groupIDSize is the length of an MLS group ID: the conversation's ID and 16 random bytes.
const groupIDSize = 32

// handshakeStays is what remains of an erased handshake: its conversation.
const handshakeStays = 16

// handshake is the command that starts an epoch. The proposer derives stale, count, incarnation
// and the digest from the group at the version that apply then compares.
type handshake struct {
	conversation parley.ConversationID
	by           leaf
	kind         HandshakeType
	stale        uint8
	version      uint64
	group        [16]byte // the random half of the ID
	epoch        uint64
	count        uint64
	incarnation  parley.Incarnation
	digest       [32]byte // of the roster afterwards
	add          []leaf
	remove       [][32]byte

	commit, welcome, tree Part
	groupInfo             []byte
}

func (h *handshake) parts() [3]*Part { return [3]*Part{&h.commit, &h.welcome, &h.tree} }

func (h *handshake) files() (files []parley.MediaID) {
	for _, p := range h.parts() {
		if p.Media != (parley.MediaID{}) {
			files = append(files, p.Media)
		}
	}
	return files
}

func (h *handshake) appendTo(b []byte) []byte {
	b = h.by.appendIdentified(appendActor(b, h.conversation, h.by.user))
	b = append(appendU64(append(b, byte(h.kind), h.stale), h.version), h.group[:]...)
	b = append(appendU64(append40(appendU64(b, h.epoch), h.count), uint64(h.incarnation)), h.digest[:]...)
	b = appendU16(appendLeaves(b, h.add), uint16(len(h.remove)))
	for _, key := range h.remove {
		b = append(b, key[:]...)
	}
	for _, p := range h.parts() {
		b = appendLongText(append(b, p.Media[:]...), string(p.Data))
	}
	return appendLongText(b, string(h.groupInfo))
}

// handshake reads one whose parts alias the decoder's bytes.
func (d *decoder) handshake() *handshake {
	h := &handshake{conversation: d.conversation()}
	h.by = leaf{user: d.user(), key: d.signatureKey(), userHash: d.digest(), device: d.device()}
	h.kind, h.stale, h.version, h.group = HandshakeType(d.u8()), d.u8(), d.u64(), d.digest()
	h.epoch, h.count, h.incarnation, h.digest = d.u64(), d.u40(), parley.Incarnation(d.u64()), [32]byte(d.take(32))
	h.add, h.remove = listOf(d, leafSize, d.leaf), listOf(d, 32, d.signatureKey)
	for _, p := range h.parts() {
		*p = Part{Media: d.digest(), Data: d.take(int(d.u16()))}
	}
	h.groupInfo = d.take(int(d.u16()))
	d.bad = d.bad || h.kind < HandshakeCreate || h.kind > HandshakeJoin || h.stale > staleSet
	return h
}

// commits returns OK for a member who may change the MLS group. Neither the policy nor a block
// by the peer prevents it.
func (m member) commits() parley.Code {
	switch {
	case m.none() || m.role() == 0:
		return parley.NotMember
	case m.row.closed():
		return parley.UnknownUser
	case m.flag(flagBlocks) || m.row.full():
		return parley.NotAllowed
	case !m.row.encrypted():
		return parley.BadRequest
	}
	return parley.OK
}

// precedes reports whether a handshake was made for this state of the group.
func (g groupState) precedes(h *handshake) bool {
	switch count := g.end().handshakes; {
	case h.version != g.version() || h.count != count+1:
		return false
	case h.kind == HandshakeCreate:
		return count == 0 || h.group != g.id()
	default:
		return count > 0 && h.group == g.id() && h.epoch == g.epoch()+1
	}
}

// handshake starts an epoch, if the group has not changed since the handshake was made.
func (m *Machine) handshake(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	h := d.handshake()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	id := h.conversation
	at, by := conversationOf(tx, c, id, h.by.user)
	if code := by.commits(); code != parley.OK {
		return refuse(code)
	}
	if !by.row.group().precedes(h) && !mutant.On(mutant.HandshakeUnchecked) {
		return refuse(parley.StaleEpoch)
	}
	stored := tx.Conversation(rosterOf(id))
	r := rosterIn(stored)
	leaves, code := r.after(h)
	if code != parley.OK {
		return refuse(code)
	}

	r.incarnation, r.count, r.leaves = h.incarnation, h.count, leaves
	if r.handshakes = append(r.handshakes, appendEntry(tx, at)); len(r.handshakes) > HandshakesKept {
		eraseEntry(tx, id, r.handshakes[0])
		r.handshakes = slices.Delete(r.handshakes, 0, 1)
	}
	if b := r.encode(); stored == nil {
		tx.Create(rosterOf(id), b)
	} else {
		copy(tx.Resize(stored, len(b)), b)
	}

	row := conversation(tx.Alter(at))
	row.group().begin(h)
	m.changed(tx, id, row)
	m.tell(tx, Told{Conversation: id, Version: row.version(), command: c}, row)
	return engine.Result{Version: row.version()}
}

// begin makes a handshake's epoch the current one.
func (g groupState) begin(h *handshake) {
	copy(g[atGroupID:], h.group[:])
	binary.LittleEndian.PutUint64(g[atEpoch:], h.epoch)
	put40(g[atLogEnd+5:], h.count)
	g.invalidate(false)
	if h.stale != staleKept {
		g.setFlag(groupStale, h.stale == staleSet)
	}
	if h.kind == HandshakeCreate {
		g.setFlag(groupResetDue, h.count > 1)
	}
}

// announceReset appends the system message for a group that replaced another one. It is a
// command of its own, because the handshake's record is already linked to the group log.
func (m *Machine) announceReset(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, group := d.conversation(), d.user(), d.digest()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at, by := conversationOf(tx, c, id, actor)
	if code := by.commits(); code != parley.OK {
		return refuse(code)
	}
	if g := by.row.group(); !g.flag(groupResetDue) || g.id() != group {
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	seq := tx.Link(at, by.row.ordinal())
	row := conversation(tx.Alter(at))
	row.group().setFlag(groupResetDue, false)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// appendEntry makes the command the next entry of a conversation's group log.
func appendEntry(tx *engine.Tx, at *engine.Conversation) parley.Seq {
	id := groupLogOf(at.ID())
	log := tx.Conversation(id)
	if log == nil {
		log = tx.Create(id, []byte{rowGroupLog})
	}
	entry := tx.Link(log, parley.Ordinal(at.Last()))
	put40(conversation(tx.Alter(at)).group()[atLogEnd:], uint64(entry))
	return entry
}

// eraseEntry has an entry's body erased from the disk. It does nothing for entry 0.
func eraseEntry(tx *engine.Tx, c parley.ConversationID, entry parley.Seq) {
	if entry != 0 {
		tx.Erase(tx.Conversation(groupLogOf(c)), parley.SeqRange{From: entry, To: entry})
	}
}
