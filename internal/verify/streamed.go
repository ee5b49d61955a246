package verify

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/parleychat/parley"
)

// This file follows docs/internals/format/streaming.md.

// openReply is an entry of table 21.
type openReply struct {
	tenant       parley.TenantID
	conversation parley.ConversationID
	seq          parley.Seq
	author       parley.UserID
	at           int64
}

const flagStreamed uint8 = 32

// finish decodes command 71, which is stored like an edit.
func (f *fields) finish() *Edit {
	e := &Edit{Target: f.target(), Hash: crc32.Checksum(f.b, castagnoli), Size: len(f.b), finishes: true}
	f.b = nil
	return e
}

// fail decodes command 94.
func (f *fields) fail() *Edit {
	e := f.finish()
	e.fails, e.Hash = true, ^e.Hash
	return e
}

func (m *Model) findReply(c *Command, id parley.ConversationID, s parley.Seq) int {
	return slices.IndexFunc(m.replies[c.Partition], func(r openReply) bool {
		return r.tenant == c.Tenant && r.conversation == id && r.seq == s
	})
}

func (m *Model) closeReply(c *Command, id parley.ConversationID, s parley.Seq) {
	if i := m.findReply(c, id, s); i >= 0 {
		m.replies[c.Partition] = slices.Delete(m.replies[c.Partition], i, i+1)
	}
}

// openReply records a placeholder, or refuses it. For those in segments, table 21 says which are open.
func (m *Model) openReply(c *Command, conv *Conversation, b *Send) parley.Code {
	if !b.streaming || m.past {
		return parley.OK
	}
	all, own, here := m.replies[c.Partition], 0, 0
	for _, r := range all {
		if r.author == b.From {
			own++
			if r.conversation == b.Conversation {
				here++
			}
		}
	}
	if len(all) >= 1024 || own >= 256 || here >= 8 {
		return parley.TooLarge
	}
	m.replies[c.Partition] = append(all, openReply{c.Tenant, b.Conversation, conv.last() + 1, b.From, c.Time})
	return parley.OK
}

func (m *Model) finish(c *Command, b *Edit) parley.Code {
	i := m.findReply(c, b.Conversation, b.Seq)
	switch {
	case !m.allows(c, rules5), b.fails && !m.allows(c, rules6):
		return parley.Unsupported
	case i < 0:
		return parley.TooLate
	}
	if r := m.replies[c.Partition][i]; r.author != b.Author || r.at != b.At || b.Kind != parley.KindText {
		return parley.BadRequest
	}
	conv := m.of(c, b.Conversation)
	switch _, by := m.conversation(c, b.Conversation, b.Actor); {
	case b.Actor.IsZero():
	case by == nil:
		return parley.NotMember
	case b.Actor != b.Author || by.Role < m.least(c, conv, parley.MaySend) || by.Blocked || conv.Closed:
		return parley.NotAllowed
	case m.obeyed(c.Partition).RefuseBlocked && conv.isBlocked():
		return parley.Blocked
	case m.restriction(c, conv, b.Actor, parley.MaySend) != parley.OK:
		return m.restriction(c, conv, b.Actor, parley.MaySend)
	}
	switch {
	case conv == nil:
	case b.Size > int(m.obeyed(c.Partition).BodyMax):
		return parley.TooLarge
	case b.Size > 0 && conv.Encryption != nil:
		return parley.Encrypted
	default:
		conv.addEdit(b)
	}
	m.closeReply(c, b.Conversation, b.Seq)
	return parley.OK
}

// editAny is the backend's edit.
func (m *Model) editAny(c *Command, b *Edit) parley.Code {
	conv := m.of(c, b.Conversation)
	switch {
	case conv == nil:
		return parley.NotMember
	case b.Seq == 0 || b.Seq > conv.last() || !b.Kind.BySender():
		return parley.BadRequest
	case conv.IsGone(b.Seq) || b.Seq <= conv.floor():
		return parley.TooLate
	case m.findReply(c, b.Conversation, b.Seq) >= 0:
		return parley.NotAllowed
	case conv.Encryption != nil:
		return parley.Encrypted
	}
	if a := conv.Amendments[b.Seq]; a != nil && a.Edit != 0 && a.Hash == b.Hash {
		return parley.OK
	}
	if b.Size > int(m.obeyed(c.Partition).BodyMax) || !conv.fits(b.Seq, amendedTogether) {
		return parley.TooLarge
	}
	if conv.outdates(b) {
		return parley.Unavailable
	}
	conv.addEdit(b)
	return parley.OK
}

// addEdit records a plaintext edit.
func (conv *Conversation) addEdit(b *Edit) {
	a := conv.amendment(b.Seq)
	if a.Edit != 0 {
		a.Earlier++
	}
	conv.edits[b.Seq/amendedTogether]++
	a.Edit, a.Hash, a.hasCard = conv.edits[b.Seq/amendedTogether], b.Hash, b.revision.leavesCard()
}

func (f *folder) readOpenReplies(p parley.PartitionID, id [16]byte, b []byte) error {
	r, m := &fields{b: b}, f.report.Model
	v := r.num(1)
	for len(r.b) > 0 && !r.short {
		m.replies[p] = append(m.replies[p], openReply{parley.TenantID(r.num(4)), r.conv(), parley.Seq(r.num(8)), r.user(), int64(r.num(8))})
	}
	switch {
	case id != [16]byte{}:
		return errors.New("row of open replies has a non-zero ID")
	case m.recorded < rules5:
		return errors.New("row of open replies needs rules version 5")
	case len(m.replies[p]) > 1024:
		return fmt.Errorf("row has %d open replies", len(m.replies[p]))
	}
	return r.end(b, v)
}

// openReplies checks that table 21 lists exactly the placeholders that are neither finished nor gone.
func (j *judge) openReplies() {
	listed := make(map[parley.Seq]openReply)
	for _, r := range j.f.report.Model.replies[partitionOf(j.f.report.Partitions, j.conv.Tenant, j.id)] {
		if r.conversation != j.id {
			continue
		}
		listed[r.seq] = r
		if r.seq == 0 || r.seq > j.conv.last() {
			j.flaw("open reply %d is not a message", r.seq)
		}
	}
	for i := range j.conv.Messages {
		m, s := &j.conv.Messages[i], parley.Seq(i+1)
		a := j.conv.Amendments[s]
		open := m.placeholder && s > j.conv.floor() && !j.conv.IsGone(s) && (a == nil || a.Edit == 0)
		if r, ok := listed[s]; ok != open || (ok && (r.author != m.From || r.at != m.At)) {
			j.flaw("message %d does not match the row of open replies (open=%v, listed=%v)", s, open, ok)
		}
	}
}
