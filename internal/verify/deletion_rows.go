package verify

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// This file checks what the segments have of deleted conversations. Their system messages may be
// erased, so the messages up to the floor are not decided again, and older rows are not compared.

const sendHeaderSize = 16 + 16 + 8 + 4 + 1

// deleted is a conversation whose newest row has a deletion.
type deleted struct {
	*row
	partition parley.PartitionID
	stored    parley.Seq   // the messages that were found
	bodies    []parley.Seq // those up to the floor that still have theirs
}

// findDeleted reads the rows of all segments before any message is folded.
func (f *folder) findDeleted() error {
	for i := range f.segments {
		if f.segments[i].folder == pagesFolder {
			continue
		}
		r, err := f.openSegment(&f.segments[i])
		if err != nil {
			return err
		}
		for e, unread := range r.AllRows() {
			err = unread
			if err != nil {
				break
			}
			f.noteDeleted(&e)
		}
		_ = r.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *folder) noteDeleted(e *segment.RowEntry) {
	const atFlags = 63
	i, err := decodeImage(e.Image)
	if err != nil || !f.owns(e.Partition) || i.row[0] != conversationVersion || len(i.row) <= atFlags || i.row[atFlags]&64 == 0 {
		return
	}
	i.row = slices.Clone(i.row)
	if r, err := decodeConversationRow(i); err == nil { // otherwise checkImage reports it
		f.deleted[e.Conversation] = &deleted{row: r, partition: e.Partition}
	}
}

// foldDeleted takes a message up to the floor, and reports whether it is one.
func (f *folder) foldDeleted(at *placement, m *segment.Placed, c *Command) bool {
	d, conv := f.deleted[m.Conversation], f.report.Model.Conversations[m.Conversation]
	if d == nil {
		return false
	}
	d.stored++
	if m.Seq != d.stored {
		f.report.flaw("%v: found sequence %d, expected %d", m.Conversation, m.Seq, d.stored)
		at.broken = true
	}
	if m.Seq > d.deletion.floor {
		f.clearOnce(d, conv)
		return false
	}
	header := sendHeaderSize
	if b, ok := c.Body.(*Send); ok && b.reply.root != 0 {
		header += replySize
	}
	if hasText := m.Kind == 3 || m.Kind == 10 || m.Kind == 16 || (m.Kind == 7 && len(m.Body) > header); hasText && !m.Erased {
		d.bodies = append(d.bodies, m.Seq)
	}
	switch c.Body.(type) {
	case *Send, *Encrypt, *Reset:
		return conv == nil
	}
	if conv != nil {
		conv.system(c, parley.UserID{})
	}
	return true
}

// clearOnce applies the last deletion of a direct conversation when the fold reaches it.
func (f *folder) clearOnce(d *deleted, conv *Conversation) {
	if conv != nil && conv.deletion == nil {
		conv.clear(*d.deletion)
		conv.metadataUnknown = true
	}
}

// checkDeletedRow reports whether a row is not to be compared with the model.
func (f *folder) checkDeletedRow(id parley.ConversationID, r *row, at placement) bool {
	d := f.deleted[id]
	switch {
	case d == nil:
		return false
	case r.deletion == nil || r.created != d.created:
		return true
	case f.report.Model.recorded < rules5 || r.deletion.floor > r.last:
		f.report.flaw("%v: invalid deletion at message %d", id, r.deletion.floor)
		return true
	case r.kind == parley.Direct:
		f.clearOnce(d, f.report.Model.Conversations[id])
		return false
	}
	if len(r.members)+len(r.invites) > 0 || r.present > 0 || r.followers > 0 ||
		r.title+r.description+r.picture != "" || r.hasTail() || r.due != 0 || r.tagged.present {
		f.report.flaw("%v: the row of a deleted conversation is not empty", id)
	}
	if r.last != d.stored || r.last != r.deletion.floor || !f.holds(at.run, r.newest) {
		f.report.flaw("%v: deleted at message %d with last message %d, but the segments have %d", id, r.deletion.floor, r.last, d.stored)
	}
	f.report.Model.tombstones[id] = tombstone{*r.deletion, r.tenant}
	return true
}

// checkPurges checks that whatever a purge has passed is erased, or waits to be.
func (f *folder) checkPurges() {
	purges := f.report.Model.purges
	for p := range purges {
		for id := range purges[p] {
			if d := f.deleted[id]; d == nil || d.partition != p {
				f.report.flaw("%v is being purged in partition %d, but was not deleted there", id, p)
			}
		}
	}
	for id, d := range f.deleted {
		next := purges[d.partition][id]
		if next == 0 {
			next = d.deletion.floor + 1
		}
		waiting := f.erasing[id]
		for _, s := range d.bodies {
			for len(waiting) > 0 && waiting[0].To < s {
				waiting = waiting[1:]
			}
			if s < next && (len(waiting) == 0 || s < waiting[0].From) {
				f.report.flaw("%v: deleted message %d has its body, and is not scheduled for erasure", id, s)
				break
			}
		}
		for s := range min(d.deletion.floor, d.stored) {
			if x := f.excuse(threadID(id, s+1)); x != nil && s+1 < next && !slices.Equal(x.row, []byte{isThread, 0, 0}) {
				f.report.flaw("%v: deleted message %d still has a thread", id, s+1)
			}
		}
		if d.kind == parley.Direct {
			continue
		}
		if f.agenda[id] != 0 {
			f.report.flaw("%v is deleted, but is in the expiry index", id)
		}
		for block := parley.Seq(0); block <= d.deletion.floor; block += amendedTogether {
			if x := f.excuse(amendmentsID(id, block)); x != nil && min(block+amendedTogether-1, d.deletion.floor) < next {
				if list, _, err := decodeAmendments(x.row); err != nil || len(list) > 0 {
					f.report.flaw("%v: deleted messages from %d on still have amendments", id, block)
				}
			}
		}
		for _, what := range []byte{isBans, isGroupLog, isRoster} {
			f.excuse(companionID(what, id, [16]byte{}))
		}
	}
	for line := range f.lists {
		if f.deleted[line.conversation] != nil {
			f.excuse(companionID(isHidden, line.conversation, line.user))
			f.excuse(companionID(isFollower, line.conversation, line.user))
		} else if id := parley.ConversationID(line.user); f.deleted[id] != nil { // also a member who was erased
			f.excuse(companionID(isFollower, id, line.conversation))
			f.excuse(companionID(isHidden, id, line.conversation))
		}
	}
}

// excuse returns a companion of a deleted conversation, which is then no orphan. It may be nil.
func (f *folder) excuse(id parley.ConversationID) *companion {
	x := f.companions[id]
	if x != nil {
		x.judged = true
	}
	return x
}

// checkDeletedLine reports whether a list entry concerns a deleted group or channel.
func (f *folder) checkDeletedLine(line listKey, note uint8) bool {
	id, m := line.conversation, f.report.Model
	if _, gone := m.tombstones[id]; !gone {
		id = parley.ConversationID(line.user) // a channel's list of followers
	}
	if _, gone := m.tombstones[id]; !gone {
		return false
	}
	if note != lineLeft && (!id.IsChannel() || m.purges[f.deleted[id].partition][id] != 1) {
		f.report.flaw("list of %v still has %v, although %v is deleted", line.user, line.conversation, id)
	}
	return true
}
