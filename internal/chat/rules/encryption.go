package rules

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mls/mlswire"
)

// flagEncrypted says that a conversation's texts begin with its GroupState. It is never cleared.
const flagEncrypted = 1 << 5

// GroupState is the part of an encrypted conversation's row that sends are checked against.
// It is changed in place. docs/internals/format/encryption.md has the layout.
type GroupState []byte

// The offsets in a GroupState.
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

// The flags of a GroupState.
const (
	GroupStale    = 1 << iota // also set before the first handshake
	groupResetDue             // the group replaced another one, and no system message says so yet
)

// LogEnd is the length of a group log.
type LogEnd struct{ Entries, Handshakes uint64 }

// Encrypted reports whether end-to-end encryption is on.
func (c Conversation) Encrypted() bool { return c[atRowFlags]&flagEncrypted != 0 }

// timersAt is the offset of the texts that follow the GroupState, if there is one.
func (c Conversation) timersAt() int {
	if c.Encrypted() {
		return c.groupAt() + groupStateSize
	}
	return c.groupAt()
}

// Group must be called only for an encrypted conversation.
func (c Conversation) Group() GroupState {
	return GroupState(c[c.groupAt() : c.groupAt()+groupStateSize])
}

// hasGroupState reports whether the GroupState is valid, if the row needs one.
func (c Conversation) hasGroupState() bool {
	return !c.Encrypted() || (conversationSize+c.texts() >= c.timersAt() && c.Kind() != parley.Channel &&
		c.Group().since() != 0 && c.Group()[atGroupFlags]&^(GroupStale|groupResetDue) == 0)
}

// withGroupState returns the row of a conversation that is encrypted after the message since.
func (c Conversation) withGroupState(since parley.Seq) Conversation {
	out := slices.Concat(c[:c.groupAt()], make(Conversation, groupStateSize), c[c.groupAt():])
	out[atRowFlags] |= flagEncrypted
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(c.texts()+groupStateSize))
	put40(out.Group()[atSince:], uint64(since))
	out.Group().invalidate(true)
	return out
}

// EncryptedSince returns the sequence of parley.EventEncrypted, or 0 if there is none.
func (c Conversation) EncryptedSince() parley.Seq {
	if !c.Encrypted() {
		return 0
	}
	return c.Group().since()
}

func (g GroupState) since() parley.Seq { return parley.Seq(u40(g[atSince:])) }

// Flag reports whether a flag is set.
func (g GroupState) Flag(f uint8) bool { return g[atGroupFlags]&f != 0 }

// Version rises with every change that invalidates a pending commit.
func (g GroupState) Version() uint64 { return binary.LittleEndian.Uint64(g[atGroupVersion:]) }
func (g GroupState) id() [16]byte    { return [16]byte(g[atGroupID:]) }
func (g GroupState) epoch() uint64   { return binary.LittleEndian.Uint64(g[atEpoch:]) }

// End returns the length of the group log.
func (g GroupState) End() LogEnd { return logEndIn(g[atLogEnd:]) }

func logEndIn(b []byte) LogEnd { return LogEnd{u40(b), u40(b[5:])} }

func (g GroupState) setFlag(f uint8, on bool) {
	g[atGroupFlags] = g[atGroupFlags]&^f | flagIf(f, on)
}

// invalidate makes every commit fail that was built before. With stale, it also stops
// messages until the next commit.
func (g GroupState) invalidate(stale bool) {
	binary.LittleEndian.PutUint64(g[atGroupVersion:], g.Version()+1)
	g[atGroupFlags] |= flagIf(GroupStale, stale)
}

// membersChanged must follow every change of a conversation's members.
func (c Conversation) membersChanged() {
	if c.Encrypted() {
		c.Group().invalidate(true)
	}
}

// freezeGroupLog records how much of the group log a member saw before blocking the peer.
func (m Member) freezeGroupLog() {
	if m.Row.Encrypted() {
		g := m.Row.Group()
		copy(g[atFrozenEnds+m.index()*logEndSize:], g[atLogEnd:atFrozenEnds])
	}
}

// Encryption returns what a member may know of the conversation's encryption. A member who
// blocks the peer sees it as it was when the block began.
func (m Member) Encryption() (since parley.Seq, end LogEnd) {
	if !m.Row.Encrypted() {
		return 0, LogEnd{}
	}
	g := m.Row.Group()
	switch {
	case m.Role() != 0 && !m.Flag(FlagBlocks):
		return g.since(), g.End()
	case g.since() > m.Newest().To:
		return 0, LogEnd{}
	case m.Flag(FlagBlocks):
		return g.since(), logEndIn(g[atFrozenEnds+m.index()*logEndSize:])
	}
	return g.since(), g.End() // a former member, whom their intervals limit
}

// checkCiphertext returns OK for an MLS private message of the current epoch. It does not allocate.
func (g GroupState) checkCiphertext(c parley.ConversationID, data []byte) parley.Code {
	group, epoch, err := mlswire.ParsePrivateMessage(data)
	switch {
	case err != nil:
		return parley.BadRequest
	case g.Flag(GroupStale), epoch != g.epoch(), len(group) != GroupIDSize,
		!bytes.Equal(group[:len(c)], c[:]), !bytes.Equal(group[len(c):], g[atGroupID:atEpoch]):
		return parley.StaleEpoch
	}
	return parley.OK
}

// CheckSend returns OK if an encrypted conversation accepts the body of a valid send command.
func (g GroupState) CheckSend(body []byte) parley.Code {
	_, _, _, kind := SendOf(body)
	data, metadata := skipExtras(body)
	if kind != parley.KindCiphertext || metadata {
		return parley.Encrypted
	}
	return g.checkCiphertext(parley.ConversationID(body), data)
}

// skipExtras returns the content of a valid send command, and whether it has metadata or a card. Unlike
// ContentOf, it does not allocate.
func skipExtras(body []byte) (content []byte, metadata bool) {
	d := Decoder{Rest: afterHeader(body)}
	if body[SendHeaderSize-1]&extrasBit == 0 {
		return d.Rest, false
	}
	f, what := d.extrasStart()
	if what&extraReply != 0 {
		d.Varint()
	}
	for _, list := range [...]uint8{extraMentions, extraMedia} {
		if what&list != 0 {
			d.take(16 * int(d.U8()))
		}
	}
	if what&extraImported != 0 {
		d.U64()
	}
	return d.Rest, what&extraMetadata != 0 || f.has(extraCard)
}

// ScreenPlaintext answers a send to an encrypted conversation before it reaches the log, unless
// it is an MLS message. The retry of a send that was stored before encryption is a repeat.
func ScreenPlaintext(row Conversation, body []byte) engine.Result {
	code := row.Group().CheckSend(body)
	if code == parley.OK || code == parley.StaleEpoch { // apply decides: a commit may be in flight
		return engine.Result{}
	}
	from, stream, number, _ := SendOf(body)
	sender, _, _ := row.Find(from)
	switch r := sender.Streams().Decide(stream, number, SendHash(body)); {
	case r.Repeat, r.Code != parley.OK && r.Code != parley.RetryInOrder:
		r.Version = row.Version()
		return r
	case row.Closed():
		return refuse(parley.UnknownUser)
	case sender.Role() != 0 && !sender.Sends(): // a blocker must not learn that the peer turned encryption on
		return refuse(parley.NotAllowed)
	}
	return refuse(code)
}

// encrypt turns encryption on.
func (m *Machine) encrypt(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor := d.Conversation(), d.User()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return refuse(parley.NotMember)
	case by.Row.Closed():
		return refuse(parley.UnknownUser)
	case !by.None() && by.Row.restriction(actor, parley.MaySetPolicy, tx.Time()) != parley.OK:
		return refuse(by.Refusal(parley.MaySetPolicy, tx.Time()))
	case by.Row.Kind() == parley.Channel, by.Row.Kind() == parley.Group && !by.May(parley.MaySetPolicy),
		by.Row.Dormant(), by.Row.Full(), !by.None() && by.Flag(FlagBlocks):
		return refuse(parley.NotAllowed)
	case !by.None() && m.obeyed(tx).RefuseBlocked && by.IsBlocked():
		return refuse(parley.Blocked)
	case by.Row.Encrypted():
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	seq := tx.Link(at, by.Row.Ordinal())
	row := replace(tx, at, Conversation(at.Row()).withGroupState(seq))
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// keyRemoved records that a user's signature key was revoked or replaced.
func (*Machine) keyRemoved(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, user, key := d.Conversation(), d.User(), d.signatureKey()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case !row.Encrypted():
		return engine.Result{Repeat: true, Version: row.Version()}
	}
	held, ok := RosterIn(tx.Conversation(RosterOf(id))).Find(key)
	row = tx.Alter(at)
	row.Group().invalidate(ok && held.User == user)
	return engine.Result{Version: row.Version()}
}

// lockedEmoji stands for an encrypted reaction in amendments. It is empty for no reaction.
func lockedEmoji(data []byte) string {
	if len(data) == 0 {
		return ""
	}
	sum := sha256.Sum256(data)
	return "🔒" + hex.EncodeToString(sum[:16])
}

// checkAmendment returns OK if the conversation accepts a new edit or reaction of this kind of
// command, with these bytes.
func (c Conversation) checkAmendment(kind uint8, t *Target, data []byte) parley.Code {
	switch plaintext := kind == KindEdit || kind == KindRevise || kind == KindReact; {
	case !c.Encrypted() && plaintext:
		return parley.OK
	case !c.Encrypted():
		return parley.BadRequest
	case plaintext:
		return parley.Encrypted
	case kind == KindEncryptedReact && len(data) == 0:
		return parley.OK
	case kind == KindEncryptedEdit && t.Seq < c.Group().since(): // the message is plaintext
		return parley.TooLate
	}
	return c.Group().checkCiphertext(t.Conversation, data)
}

// reactEncrypted sets the actor's reaction to the rest of the command, or removes it if that is empty.
func (m *Machine) reactEncrypted(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t := d.Target()
	switch {
	case d.Bad:
		return refuse(parley.BadRequest)
	case len(d.Rest) > ReactionDataMax:
		return refuse(parley.TooLarge)
	}
	return m.setReaction(tx, c, &t, lockedEmoji(d.Rest))
}

// ReactionDataMax limits the ciphertext of a reaction. It is part of the rules, so it never changes.
const ReactionDataMax = 4 << 10
