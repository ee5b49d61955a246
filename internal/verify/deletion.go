package verify

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// This file decides the commands of docs/internals/format/deletion.md.

const purgesMax = 10_000

// deletion says how far a conversation was when it was last deleted.
type deletion struct{ floor, entries parley.Seq }

// tombstone is what the model keeps of a deleted group or channel.
type tombstone struct {
	deletion
	tenant parley.TenantID
}

type (
	// Suspend suspends or reinstates a user.
	Suspend struct {
		User parley.UserID
		On   bool

		hasTerms bool
		until    int64
	}
	// DeleteConversation deletes a conversation, unless it was created after a time.
	DeleteConversation struct {
		Conversation parley.ConversationID
		Created      int64
	}
	// purge is a step that erases data which nobody can read any more.
	purge struct {
		kind         uint8
		conversation parley.ConversationID
		from, to     parley.Seq
	}
)

func (f *fields) deletionBody(kind uint8) any {
	switch kind {
	case 81:
		b, on := &Suspend{User: f.user()}, f.num(1)
		b.On, f.short = on == 1, f.short || on > 1
		b.until, b.hasTerms = f.suspensionTerms()
		return b
	case 82:
		return &DeleteConversation{f.conv(), int64(f.num(8))}
	}
	return &purge{kind, f.conv(), parley.Seq(f.num(8)), parley.Seq(f.num(8))}
}

// suspensionTerms reads the end of a suspension and its reason, if any bytes are left.
func (f *fields) suspensionTerms() (until int64, present bool) {
	if len(f.b) == 0 {
		return 0, false
	}
	until, reason := int64(f.num(8)), f.longText()
	f.require(until >= 0 && len(reason) <= 4000 && (until != 0 || reason != ""))
	return until, true
}

func (b *Suspend) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch _, known := m.keyOf(c.Tenant, b.User); {
	case !m.allows(c, rules5):
		return 0, parley.Unsupported
	case b.hasTerms && !m.allows(c, rules7):
		return 0, parley.BadRequest
	case !known || m.Retired[b.User]:
		return 0, parley.UnknownUser
	case b.On:
		m.Suspended[b.User], m.suspendedUntil[b.User] = true, b.until
	case b.hasTerms && b.until != m.suspendedUntil[b.User]:
		return 0, parley.TooLate
	default:
		delete(m.Suspended, b.User)
		delete(m.suspendedUntil, b.User)
	}
	return 0, parley.OK
}

func (b *DeleteConversation) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	id, conv := b.Conversation, m.Conversations[b.Conversation]
	switch t, gone := m.tombstones[id]; {
	case !m.allows(c, rules5):
		return 0, parley.Unsupported
	case gone && t.tenant == c.Tenant:
	case conv == nil || conv.Tenant != c.Tenant || id[6]>>4 == 5 || (conv.Dormant && conv.deletion == nil):
		return 0, parley.NotMember
	case conv.Dormant || conv.created > b.Created:
	case conv.Controls.Hold:
		return 0, parley.Held
	case len(m.purges[c.Partition]) == purgesMax && m.purges[c.Partition][id] == 0:
		return 0, parley.TooLarge
	default:
		if m.purges[c.Partition][id] == 0 {
			m.setPurge(c.Partition, id, conv.floor()+1)
		}
		m.deleteConversation(id, conv)
		m.replies[c.Partition] = slices.DeleteFunc(m.replies[c.Partition], func(r openReply) bool { return r.conversation == id })
		conv.created = max(c.Time, conv.created+1)
	}
	return 0, parley.OK
}

func (m *Model) setPurge(p parley.PartitionID, id parley.ConversationID, next parley.Seq) {
	if m.purges[p] == nil {
		m.purges[p] = make(map[parley.ConversationID]parley.Seq)
	}
	m.purges[p][id] = next
}

func (m *Model) deleteConversation(id parley.ConversationID, conv *Conversation) {
	d := deletion{floor: conv.last()}
	if conv.Encryption != nil {
		d.entries = conv.Encryption.end.entries
	}
	if conv.Kind == parley.Direct {
		conv.clear(d)
		m.membersChanged(conv)
		return
	}
	delete(m.Conversations, id)
	m.tombstones[id] = tombstone{d, conv.Tenant}
}

// clear leaves of a direct conversation its blocks, its encryption and what detects repeated sends.
func (conv *Conversation) clear(d deletion) {
	conv.deletion, conv.Dormant, conv.Metadata, conv.Timer, conv.deleted = &d, true, "", 0, nil
	conv.withheldFrom = parley.UserID{}
	conv.Controls, conv.Silenced, conv.backendSilenced, conv.leaveByBackend = parley.Controls{}, nil, nil, false
	conv.listings, conv.threads, conv.threaded = nil, nil, false
	clear(conv.Amendments)
	clear(conv.mentions)
	for _, who := range conv.Members {
		blocks := who.Role != 0 && who.Blocked && !conv.Closed
		*who = Member{
			Belongs: []parley.SeqRange{{From: d.floor + 1}}, Delivered: d.floor, Read: d.floor, Erased: who.Erased,
			streams: who.streams, forgotten: who.forgotten,
		}
		if blocks {
			who.Role, who.Blocked, who.Belongs[0] = parley.RoleMember, true, parley.SeqRange{From: never, To: d.floor}
		}
	}
}

// floor returns the last message that was deleted with the conversation.
func (conv *Conversation) floor() parley.Seq {
	if conv.deletion == nil {
		return 0
	}
	return conv.deletion.floor
}

// purges reports whether an entry of the group log may have been erased by a purge.
func (conv *Conversation) purges(entry parley.Seq) bool {
	return conv.deletion != nil && entry <= conv.deletion.entries
}

// deletionOf returns the last deletion of a tenant's conversation, and whether there is such a conversation.
func (m *Model) deletionOf(tenant parley.TenantID, id parley.ConversationID) (d deletion, ok bool) {
	if t, gone := m.tombstones[id]; gone {
		return t.deletion, t.tenant == tenant
	}
	conv := m.Conversations[id]
	if conv != nil && conv.deletion != nil {
		d = *conv.deletion
	}
	return d, conv != nil && conv.Tenant == tenant
}

func (b *purge) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if !m.allows(c, rules5) {
		return 0, parley.Unsupported
	}
	id := b.conversation
	d, exists := m.deletionOf(c.Tenant, id)
	switch next := m.purges[c.Partition][id]; b.kind {
	case 83:
		if !exists || b.from == 0 || b.to < b.from || b.from/amendedTogether != b.to/amendedTogether || b.to > d.floor {
			return 0, parley.BadRequest
		}
		if next == b.from {
			m.setPurge(c.Partition, id, b.to+1)
		}
	case 84:
		if _, gone := m.tombstones[id]; !exists || !gone || !id.IsChannel() {
			return 0, parley.BadRequest
		}
	default:
		if exists && d == (deletion{b.from, b.to}) && next > d.floor {
			delete(m.purges[c.Partition], id)
		}
	}
	return 0, parley.OK
}

func (f *folder) readPurgesRow(p parley.PartitionID, id [16]byte, b []byte) error {
	r, m := &fields{b: b}, f.report.Model
	v := r.num(1)
	for len(r.b) > 0 {
		c, _, next := r.conv(), r.num(4), parley.Seq(r.num(8))
		if !r.short && (next == 0 || m.purges[p][c] != 0) {
			return fmt.Errorf("invalid purge of conversation %v", c)
		}
		m.setPurge(p, c, next)
	}
	if id != [16]byte{} || m.recorded < rules5 {
		return errors.New("purges row has a non-zero ID, or lacks rules version 5")
	}
	return r.end(b, v)
}

// Purging returns the deleted conversations whose data is not all erased yet.
func (m *Model) Purging() (ids []parley.ConversationID) {
	for _, purges := range m.purges {
		ids = slices.AppendSeq(ids, maps.Keys(purges))
	}
	return ids
}
