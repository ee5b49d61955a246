package chat

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mlswire"
)

// flagEncrypted says that a conversation's texts begin with its groupState. It is never cleared.
const flagEncrypted = 1 << 5

// groupState is the part of an encrypted conversation's row that sends are checked against.
// It is changed in place. docs/format/encryption.md has the layout.
type groupState []byte

// The offsets in a groupState.
const (
	atSince        = 0
	atGroupFlags   = 5
	atGroupVersion = 6
	atGroupID      = 14 // the random half
	atEpoch        = 30
	atLogEnd       = 38
	atFrozenEnds   = atLogEnd + logEndSize // one for each place of a direct conversation

	logEndSize     = 10
	groupStateSize = atFrozenEnds + 2*logEndSize
)

// The flags of a groupState.
const (
	groupStale    = 1 << iota // also set before the first handshake
	groupResetDue             // the group replaced another one, and no system message says so yet
)

// logEnd is the length of a group log.
type logEnd struct{ entries, handshakes uint64 }

func (c conversation) encrypted() bool { return c[atRowFlags]&flagEncrypted != 0 }

// timersAt is the offset of the texts that follow the groupState, if there is one.
func (c conversation) timersAt() int {
	if c.encrypted() {
		return conversationSize + groupStateSize
	}
	return conversationSize
}

// group must be called only for an encrypted conversation.
func (c conversation) group() groupState {
	return groupState(c[conversationSize : conversationSize+groupStateSize])
}

// hasGroupState reports whether the groupState is valid, if the row needs one.
func (c conversation) hasGroupState() bool {
	return !c.encrypted() || c.texts() >= groupStateSize && c.kind() != parley.Channel &&
		c.group().since() != 0 && c.group()[atGroupFlags]&^(groupStale|groupResetDue) == 0
}

// withGroupState returns the row of a conversation that is encrypted after the message since.
func (c conversation) withGroupState(since parley.Seq) conversation {
	out := slices.Concat(c[:conversationSize], make(conversation, groupStateSize), c[conversationSize:])
	out[atRowFlags] |= flagEncrypted
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(c.texts()+groupStateSize))
	put40(out.group()[atSince:], uint64(since))
	out.group().invalidate(true)
	return out
}

func (g groupState) since() parley.Seq { return parley.Seq(u40(g[atSince:])) }
func (g groupState) flag(f uint8) bool { return g[atGroupFlags]&f != 0 }
func (g groupState) version() uint64   { return binary.LittleEndian.Uint64(g[atGroupVersion:]) }
func (g groupState) id() [16]byte      { return [16]byte(g[atGroupID:]) }
func (g groupState) epoch() uint64     { return binary.LittleEndian.Uint64(g[atEpoch:]) }
func (g groupState) end() logEnd       { return logEndIn(g[atLogEnd:]) }

func logEndIn(b []byte) logEnd { return logEnd{u40(b), u40(b[5:])} }

func (g groupState) setFlag(f uint8, on bool) {
	g[atGroupFlags] = g[atGroupFlags]&^f | flagIf(f, on)
}

// invalidate makes every commit fail that was built before. With stale, it also stops
// messages until the next commit.
func (g groupState) invalidate(stale bool) {
	binary.LittleEndian.PutUint64(g[atGroupVersion:], g.version()+1)
	g[atGroupFlags] |= flagIf(groupStale, stale)
}

// membersChanged must follow every change of a conversation's members.
func (c conversation) membersChanged() {
	if c.encrypted() {
		c.group().invalidate(true)
	}
}

// freezeGroupLog records how much of the group log a member saw before blocking the peer.
func (m member) freezeGroupLog() {
	if m.row.encrypted() {
		g := m.row.group()
		copy(g[atFrozenEnds+m.index()*logEndSize:], g[atLogEnd:atFrozenEnds])
	}
}

// encryption returns what a member may know of the conversation's encryption. A member who
// blocks the peer sees it as it was when the block began.
func (m member) encryption() (since parley.Seq, end logEnd) {
	if !m.row.encrypted() {
		return 0, logEnd{}
	}
	g := m.row.group()
	switch {
	case m.role() != 0 && !m.flag(flagBlocks):
		return g.since(), g.end()
	case g.since() > m.newest().To:
		return 0, logEnd{}
	case m.flag(flagBlocks):
		return g.since(), logEndIn(g[atFrozenEnds+m.index()*logEndSize:])
	}
	return g.since(), g.end() // a former member, whom their intervals limit
}

// checkCiphertext returns OK for an MLS private message of the current epoch. It does not allocate.
func (g groupState) checkCiphertext(c parley.ConversationID, data []byte) parley.Code {
	group, epoch, err := mlswire.ParsePrivateMessage(data)
	switch {
	case err != nil:
		return parley.BadRequest
	case g.flag(groupStale), epoch != g.epoch(), len(group) != groupIDSize,
		!bytes.Equal(group[:len(c)], c[:]), !bytes.Equal(group[len(c):], g[atGroupID:atEpoch]):
		return parley.StaleEpoch
	}
	return parley.OK
}

// checkSend returns OK if an encrypted conversation accepts the body of a valid send command.
func (g groupState) checkSend(body []byte) parley.Code {
	_, _, _, kind := sendOf(body)
	data, metadata := skipExtras(body)
	if kind != parley.KindCiphertext || metadata {
		return parley.Encrypted
	}
	return g.checkCiphertext(parley.ConversationID(body), data)
}

// skipExtras returns the content of a valid send command, and whether it has metadata. Unlike
// contentOf, it does not allocate.
func skipExtras(body []byte) (content []byte, metadata bool) {
	d := decoder{b: body[sendHeaderSize:]}
	if body[sendHeaderSize-1]&extrasBit == 0 {
		return d.b, false
	}
	what := d.u8()
	if what&extraReply != 0 {
		d.varint()
	}
	for _, list := range [...]uint8{extraMentions, extraMedia} {
		if what&list != 0 {
			d.take(16 * int(d.u8()))
		}
	}
	if what&extraImported != 0 {
		d.u64()
	}
	return d.b, what&extraMetadata != 0
}

// screenPlaintext answers a send to an encrypted conversation before it reaches the log, unless
// it is an MLS message. The retry of a send that was stored before encryption is a repeat.
func screenPlaintext(row conversation, body []byte) engine.Result {
	code := row.group().checkSend(body)
	if code == parley.OK || code == parley.StaleEpoch { // apply decides: a commit may be in flight
		return engine.Result{}
	}
	from, stream, number, _ := sendOf(body)
	sender, _, _ := row.find(from)
	switch r := sender.streams().Decide(stream, number, sendHash(body)); {
	case r.Repeat, r.Code != parley.OK && r.Code != parley.RetryInOrder:
		r.Version = row.version()
		return r
	case row.closed():
		return refuse(parley.UnknownUser)
	case sender.role() != 0 && !sender.sends(): // a blocker must not learn that the peer turned encryption on
		return refuse(parley.NotAllowed)
	}
	return refuse(code)
}

// applyGroup decides the commands about encrypted conversations, which rules version 4 adds.
func (m *Machine) applyGroup(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	if !enabled(tx, rules4) {
		return refuse(parley.Unsupported)
	}
	switch c.Kind {
	case kindEncrypt:
		return m.encrypt(tx, c, d)
	case kindKeyRemoved:
		return applyKeyRemoved(tx, c, d)
	case kindHandshake:
		return m.handshake(tx, c, d)
	case kindReset:
		return m.announceReset(tx, c, d)
	case kindEncryptedEdit:
		return m.edit(tx, c, d)
	case kindEncryptedReact:
		return m.reactEncrypted(tx, c, d)
	}
	return refuse(parley.Unsupported)
}

// encrypt turns encryption on.
func (m *Machine) encrypt(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor := d.conversation(), d.user()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return refuse(parley.NotMember)
	case by.row.closed():
		return refuse(parley.UnknownUser)
	case by.row.kind() == parley.Channel, by.row.kind() == parley.Group && !by.may(toGovern),
		by.row.dormant(), by.row.full(), !by.none() && by.flag(flagBlocks):
		return refuse(parley.NotAllowed)
	case !by.none() && m.obeyed(tx).refuseBlocked && by.isBlocked():
		return refuse(parley.Blocked)
	case by.row.encrypted():
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	seq := tx.Link(at, by.row.ordinal())
	row := replace(tx, at, conversation(at.Row()).withGroupState(seq))
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// applyKeyRemoved records that a user's signature key was revoked or replaced.
func applyKeyRemoved(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, user, key := d.conversation(), d.user(), d.signatureKey()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case !row.encrypted():
		return engine.Result{Repeat: true, Version: row.version()}
	}
	held, ok := rosterIn(tx.Conversation(rosterOf(id))).find(key)
	row = tx.Alter(at)
	row.group().invalidate(ok && held.user == user)
	return engine.Result{Version: row.version()}
}
