package rules

import (
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A deleted conversation keeps its row, because the engine never reuses a sequence. The row of a
// group or channel is then a tombstone. A direct conversation, whose ID is fixed by its users,
// becomes dormant: it keeps their blocks, and can start again above its floor.
// docs/internals/format/deletion.md specifies the commands and the rows.

// flagDeletion says that the texts begin with a Deletion. It is never cleared.
const flagDeletion = 1 << 6

// Deletion says how far a conversation was when it was last deleted. It is zero if it never was.
//
//	floor (5)  entries (5)
type Deletion struct {
	Floor   parley.Seq // the last message
	Entries parley.Seq // the last entry of the group log
}

const deletionSize = 5 + 5

// groupAt is the offset of the texts that follow the Deletion, if there is one.
func (c Conversation) groupAt() int {
	if c[atRowFlags]&flagDeletion != 0 {
		return c.deletionAt() + deletionSize
	}
	return c.deletionAt()
}

// Deletion returns the conversation's last deletion.
func (c Conversation) Deletion() Deletion {
	if c[atRowFlags]&flagDeletion == 0 {
		return Deletion{}
	}
	return Deletion{parley.Seq(u40(c[c.deletionAt():])), parley.Seq(u40(c[c.deletionAt()+5:]))}
}

// Floor returns the last message that was deleted with the conversation, or 0.
func (c Conversation) Floor() parley.Seq { return c.Deletion().Floor }

// Cleared reports whether the conversation was deleted and has not started again.
func (c Conversation) Cleared() bool {
	return c[atRowFlags]&flagDeletion != 0 && (c.Kind() != parley.Direct || c.Dormant())
}

// Deleted reports whether the conversation is cleared and stores no block. It then counts as absent.
func (c Conversation) Deleted() bool { return c[atRowFlags]&flagDeletion != 0 && c.Present() == 0 }

// StoredRow is RowOf, but also returns the row of a deleted conversation.
func StoredRow(at *engine.Conversation, tenant parley.TenantID) (row Conversation, ok bool) {
	if at == nil || at.Row()[0] != ConversationVersion {
		return nil, false
	}
	row = at.Row()
	return row, row.Tenant() == tenant
}

// AppendDeletion appends the body of a delete-conversation command. It spares a conversation that
// was created, or started again, after the given time. That makes it safe to repeat.
func AppendDeletion(b []byte, c parley.ConversationID, created int64) []byte {
	return AppendU64(append(b, c[:]...), uint64(created))
}

// deleteConversation hides all of a conversation at once, and lists it for a purge.
func (m *Machine) deleteConversation(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, created := d.Conversation(), int64(d.U64())
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	old, ok := StoredRow(at, c.Tenant)
	switch {
	case !ok || HoldsCopies(id) || (old.Dormant() && !old.Cleared()):
		return refuse(parley.NotMember)
	case old.Cleared() || old.Created() > created:
		return engine.Result{Repeat: true, Version: old.Version()}
	case old.Held():
		return refuse(parley.Held)
	case !listPurge(tx, Purge{Conversation: id, Tenant: c.Tenant, Next: old.Floor() + 1}):
		return refuse(parley.TooLarge)
	}
	row := old.emptied(at.Last(), tx.Time())
	event := Change{Type: ConversationDeleted, Tenant: c.Tenant, Conversation: id, Version: row.Version()}
	if enabled(tx, Version6) {
		event.externalID = old.ExternalID()
	}
	if at.Last() > 0 { // released SDKs delete their copies of expired messages
		all := []parley.SeqRange{{From: 1, To: at.Last()}}
		m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c, Expired: all, blockers: true, regrouped: true}, old)
	}
	m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c, Deleted: true, blockers: true, regrouped: true}, old)
	for i := range old.Members() {
		u := old.Place(i).User()
		if blocker := row.Member(u); !blocker.None() {
			touch(tx, id, blocker)
			tx.Touch(DormantListOf(blocker.Peer().User()), id, 0)
		} else if !old.Place(i).Flag(FlagErased) {
			tx.Leave(u, id) // also a former member, whose devices may have messages
		}
		if id.IsChannel() { // for the purge to find the reactions of members with a role
			tx.Leave(parley.UserID(id), parley.ConversationID(u))
		}
	}
	closeReplies(tx, c.Tenant, id, parley.SeqRange{From: 1, To: at.Last()})
	tx.Plan(at, old.Timers().Due, 0)
	replace(tx, at, row)
	tx.EraseRow(at)
	if emitting(tx) {
		emit(tx, &event)
	}
	return engine.Result{Version: row.Version()}
}

// emptied returns the row of a conversation that is deleted after the message last.
func (c Conversation) emptied(last parley.Seq, now int64) Conversation {
	var entries uint64
	if c.Encrypted() {
		entries = c.Group().End().Entries
	}
	out := append(make(Conversation, 0, len(c)+deletionSize), c[:conversationSize]...)
	out = append40(append40(out, uint64(last)), entries)
	out[atKind] &^= extendedBit
	out[atRowFlags] = out[atRowFlags]&flagClosed | flagDeletion
	clear(out[atDeletions:atRowFlags])
	clear(out[atInvites:conversationSize])
	out.setPolicy(0)
	out.setHour(0)
	out.setVersion(min(c.Version()+1, CountMax))
	out.setAmended(out.Version())
	out.setChanged(now)
	out.setActive(now)
	binary.LittleEndian.PutUint64(out[atCreated:], uint64(max(now, c.Created()+1)))
	if c.Kind() != parley.Direct {
		out = new(Info).appendTo(out)
		binary.LittleEndian.PutUint16(out[atTexts:], uint16(len(out)-conversationSize))
		return out
	}
	out[atRowFlags] |= flagDormant
	if c.Encrypted() { // devices refuse plaintext in it for ever
		out[atRowFlags] |= flagEncrypted
		out = append(out, c.Group()...)
		out.membersChanged()
	}
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(len(out)-conversationSize))
	out = out.withField(fieldNotices, c.fields().get(fieldNotices)) // for late retries, as with the streams of the places
	return out.withPairOf(c, last).withTimers(Timers{Terms: []Term{{SeqRange: parley.SeqRange{From: last + 1}}}})
}

// withPairOf adds the places of a direct conversation to its emptied row. They keep their streams,
// so that a late retry is not stored again. Only a user who blocks the other one keeps a role.
func (c Conversation) withPairOf(old Conversation, last parley.Seq) Conversation {
	b := builder{places: c}
	b.keepWith(old.Place(0), 0, last+1)
	b.keepWith(old.Place(1), 0, last+1)
	out := Conversation(append(b.places, b.parts...))
	binary.LittleEndian.PutUint16(out[atMembers:], 2)
	for i := range 2 {
		who := out.Place(i)
		blocks := who.Role() != 0 && who.Flag(FlagBlocks) && !out.Closed()
		out[who.At+atFlags] &= FlagErased
		who.setMuted(0)
		who.setDelivered(last)
		who.setRead(last, out.Ordinal(), who.Own())
		who.setGone(0)
		who.setLeft(out.Version())
		if !blocks {
			who.setRole(0)
			continue
		}
		who.SetFlag(FlagBlocks, true)
		who.shut(last)
		out.setPresent(out.Present() + 1)
	}
	return out
}

// restart is reopen that gives a conversation the metadata of the creation that wakes it, so that
// it looks new to its creator. A peer who blocks the creator is never shown that metadata.
func (m *Machine) restart(tx *engine.Tx, c *engine.Command, at *engine.Conversation, actor parley.UserID, x CreateExtras) engine.Result {
	cleared, dormant := Conversation(at.Row()).Cleared(), Conversation(at.Row()).Dormant()
	r := m.reopen(tx, c, at, actor, x.Flags)
	row, current := Conversation(at.Row()), enabled(tx, Version6)
	if woke := dormant && !row.Dormant(); !woke || x.Metadata == "" || (!cleared && !current) {
		return r
	}
	texts := row.Info()
	if texts.Metadata != "" && enabled(tx, Version7) { // the backend has set it
		return r
	}
	texts.Metadata = x.Metadata
	if peer := row.Member(actor).Peer(); current && peer.Flag(FlagBlocks) {
		texts.withheld = uint8(peer.index() + 1)
	}
	replace(tx, at, row.described(texts))
	return r
}

// RowStays implements engine.RowEraser. It removes the texts that users and the backend have chosen.
func (*Machine) RowStays(row []byte) []byte {
	switch row[0] {
	case rowAmendments:
		return row[:1]
	case rowThread:
		return newThread(nil)
	case rowFollower:
		if f, err := DecodeFollower(row); err == nil {
			f.Reacted, f.Annotated = nil, nil
			return f.encode()
		}
	case ConversationVersion:
		if CheckConversation(row) == nil {
			return Conversation(row).described(Info{})
		}
	}
	return row
}
