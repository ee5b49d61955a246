package verify

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
)

// Amendment is what was changed about a message.
type Amendment struct {
	Deleted   bool                     // for everyone
	Expired   bool                     // nothing else is known then
	Edit      parley.Seq               // the newest one's place among those of its block, or in the group log; 0: there was none
	Earlier   int                      // edits before that
	Hash      uint32                   // of the body with it
	Reactions map[parley.UserID]string // in a group
	Counts    map[string]int           // in a channel, by emoji

	hasEntries bool // its reactions are stored with their entries in the group log
	hasCard    bool // from its newest edit

	imported map[parley.UserID]bool // for a user in Reactions: whether an import has set theirs

	sets map[parley.AnnotationType]*annotationSet
}

// amendment is that of a message, to change it.
func (conv *Conversation) amendment(s parley.Seq) *Amendment {
	a := conv.Amendments[s]
	if a == nil {
		a = &Amendment{Reactions: make(map[parley.UserID]string), Counts: make(map[string]int)}
		conv.Amendments[s] = a
	}
	return a
}

// IsGone reports whether a message was deleted for everyone, or has expired.
func (conv *Conversation) IsGone(s parley.Seq) bool {
	a := conv.Amendments[s]
	return a != nil && (a.Deleted || a.Expired)
}

// gone is how many messages behind a sequence would count for a user if they had not been
// deleted, or expired.
func (conv *Conversation) gone(u parley.UserID, behind parley.Seq) (n uint32) {
	who := conv.Members[u]
	for _, s := range conv.deleted {
		if s > behind && conv.Messages[s-1].Counts && conv.Messages[s-1].From != u && (who == nil || who.Role == 0 || who.sees(s)) {
			n++
		}
	}
	return n
}

// sees reports whether a message stands where he belongs.
func (who *Member) sees(s parley.Seq) bool {
	return slices.ContainsFunc(who.Belongs, func(r parley.SeqRange) bool { return s >= r.From && (r.To == 0 || s <= r.To) })
}

// rowMax bounds the row of what was changed about a block of messages, where it takes edits
// and reactions. Deletions always fit.
const rowMax = 1 << 20

// size is that of the row of a block, 0 where there is none.
func (conv *Conversation) blockSize(block parley.Seq) (n int) {
	authors := make(map[parley.UserID]bool) // of messages that have expired
	for s := block * amendedTogether; s < (block+1)*amendedTogether; s++ {
		a := conv.Amendments[s]
		if a != nil && a.Expired && !authors[conv.Messages[s-1].countedAuthor()] {
			authors[conv.Messages[s-1].countedAuthor()] = true
			n += 1 + 16 + 8
		}
		if a == nil || a.Expired {
			continue
		}
		if n += 1 + 1 + 1 + 5 + 8 + 5 + 4 + 2 + 1; a.Deleted && conv.Messages[s-1].Counts {
			n += 16
		}
		if a.Earlier > 0 {
			n += len(binary.AppendUvarint(nil, uint64(a.Earlier))) + 5*a.Earlier
		}
		for _, emoji := range a.Reactions {
			if n += 16 + 1 + len(emoji); a.hasEntries {
				n += 5
			}
		}
		for emoji := range a.Counts {
			n += 1 + len(emoji) + 4
		}
	}
	if n > 0 {
		n++
	}
	return n
}

// fits reports whether a row has room for so many bytes more.
func (conv *Conversation) fits(s parley.Seq, more int) bool {
	n := conv.blockSize(s / amendedTogether)
	return n == 0 || n+more <= rowMax
}

// amends finds the conversation and who changes a message of it.
func (m *Model) amends(c *Command, t *Target) (*Conversation, *Member, parley.Code) {
	conv, by := m.amender(c, t)
	switch {
	case conv == nil:
		return nil, nil, parley.NotMember
	case t.Seq == 0 || t.Seq > conv.last() || !t.Kind.BySender() || !by.sees(t.Seq):
		return nil, nil, parley.BadRequest
	case by.Blocked:
		return nil, nil, parley.NotAllowed
	case conv.IsGone(t.Seq):
		return conv, by, parley.TooLate
	}
	return conv, by, parley.OK
}

// late reports whether a window of seconds has closed since a message was sent.
func (t *Target) late(now int64, seconds uint32) bool {
	return seconds != 0 && now-t.At > int64(seconds)*1_000_000
}

func (b *Edit) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.revision != nil && !m.allows(c, rules6) {
		return 0, parley.Unsupported
	}
	if b.revision != nil && b.revision.imported != 0 && !m.allows(c, rules9) {
		return 0, parley.BadRequest
	}
	if b.finishes {
		return 0, m.finish(c, b)
	} else if b.Actor.IsZero() && !b.encrypted && m.allows(c, rules5) {
		return 0, m.editAny(c, b)
	}
	conv, _, code := m.amends(c, &b.Target)
	if code == parley.OK {
		code = m.refusal(c, conv, b.Actor, parley.MayEdit)
	}
	switch {
	case b.encrypted && !m.allows(c, rules4):
		return 0, parley.Unsupported
	case code != parley.OK:
		return 0, code
	case b.Author != b.Actor || m.findReply(c, b.Conversation, b.Seq) >= 0:
		return 0, parley.NotAllowed
	case m.obeyed(c.Partition).RefuseBlocked && conv.isBlocked():
		return 0, parley.Blocked
	case b.Size > int(m.obeyed(c.Partition).BodyMax):
		return 0, parley.TooLarge
	case b.late(c.Time, m.obeyed(c.Partition).EditWindow):
		return 0, parley.TooLate
	}
	if a := conv.Amendments[b.Seq]; a != nil && a.Edit != 0 && a.Hash == b.Hash {
		return 0, parley.OK
	}
	if code := conv.checkEdit(b); code != parley.OK {
		return 0, code
	}
	if !conv.fits(b.Seq, amendedTogether) {
		return 0, parley.TooLarge
	}
	if conv.outdates(b) {
		return 0, parley.Unavailable
	}
	a := conv.amendment(b.Seq)
	if a.Edit != 0 {
		a.Earlier++
	}
	a.hasCard = b.revision.leavesCard()
	if a.Hash = b.Hash; b.encrypted {
		conv.Encryption.end.entries++
		a.Edit = conv.Encryption.end.entries
	} else {
		conv.edits[b.Seq/amendedTogether]++
		a.Edit = conv.edits[b.Seq/amendedTogether]
	}
	return 0, parley.OK
}

func (b *Delete) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.root != 0 && !m.allows(c, rules6) {
		return 0, parley.BadRequest
	}
	if b.marked && (!b.Actor.IsZero() || !m.allows(c, rules7)) {
		return 0, parley.BadRequest
	}
	if b.Actor.IsZero() {
		return 0, m.deleteAny(c, b)
	}
	conv, by, code := m.amends(c, &b.Target)
	switch {
	case code == parley.TooLate && conv.Amendments[b.Seq].Deleted:
		return 0, parley.OK
	case code != parley.OK:
		return 0, code
	case by.Role >= m.least(c, conv, parley.MayDeleteAny):
	case b.Author != b.Actor:
		return 0, parley.NotAllowed
	case m.refusal(c, conv, b.Actor, parley.MayDelete) != parley.OK:
		return 0, m.refusal(c, conv, b.Actor, parley.MayDelete)
	case b.late(c.Time, m.obeyed(c.Partition).DeleteWindow):
		return 0, parley.TooLate
	}
	return 0, m.delete(c, conv, b)
}

// deleteAny is the operator's deletion, of any message that is there.
func (m *Model) deleteAny(c *Command, t *Delete) parley.Code {
	conv := m.of(c, t.Conversation)
	switch {
	case conv == nil:
		return parley.NotMember
	case t.Seq == 0 || t.Seq > conv.last() || !t.Kind.BySender():
		return parley.BadRequest
	case t.Seq <= conv.floor():
		return parley.TooLate
	case !conv.IsGone(t.Seq):
		return m.delete(c, conv, t)
	case conv.Amendments[t.Seq].Expired:
		return parley.TooLate
	}
	return parley.OK
}

func (m *Model) delete(c *Command, conv *Conversation, b *Delete) parley.Code {
	if conv.Controls.Hold {
		return parley.Held
	}
	if b.root != 0 && b.root != conv.Messages[b.Seq-1].root {
		return parley.BadRequest
	}
	conv.Amendments[b.Seq] = &Amendment{Deleted: true}
	if byOther := !b.Actor.IsZero() && b.Actor != b.Author; (byOther || b.marked) && m.allows(c, rules7) {
		conv.Amendments[b.Seq].Hash = 1 // removed by a moderator
	}
	conv.deleted = append(conv.deleted, b.Seq)
	conv.unindex(b.Seq)
	if conv.threads[b.Seq] != nil {
		conv.markRoot(b.Seq)
	}
	m.closeReply(c, b.Conversation, b.Seq)
	return parley.OK
}

func (b *React) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch {
	case b.encrypted && !m.allows(c, rules4):
		return 0, parley.Unsupported
	case b.data.size > reactionDataMax:
		return 0, parley.TooLarge
	case len(b.Emoji) > 64 || len(b.Emoji) > 32 && !m.allows(c, rules2):
		return 0, parley.BadRequest
	case b.imported && (b.Conversation.IsChannel() || !m.allows(c, rules9)):
		return 0, parley.BadRequest
	case b.Conversation.IsChannel() && !b.encrypted:
		return 0, m.reactInChannel(c, b)
	}
	conv, by, code := m.amends(c, &b.Target)
	if code == parley.OK {
		code = m.refusal(c, conv, b.Actor, parley.MayReact)
	}
	if b.imported && (code == parley.Frozen || code == parley.Silenced) && by.Role >= m.least(c, conv, parley.MayReact) {
		code = parley.OK
	}
	if code != parley.OK {
		return 0, code
	}
	if m.obeyed(c.Partition).RefuseBlocked && conv.isBlocked() {
		return 0, parley.Blocked
	}
	if b.Emoji != "" && !conv.fits(b.Seq, amendedTogether+len(b.Emoji)) {
		return 0, parley.TooLarge
	}
	had := ""
	if a := conv.Amendments[b.Seq]; a != nil {
		had = a.Reactions[b.Actor]
	}
	if had == b.Emoji {
		return 0, parley.OK
	}
	if b.imported && had != "" && !conv.Amendments[b.Seq].imported[b.Actor] {
		return 0, parley.AlreadyExists
	}
	switch code := conv.acceptReaction(b); {
	case code != parley.OK:
		return 0, code
	case b.Emoji == "":
		delete(conv.Amendments[b.Seq].Reactions, b.Actor)
	default:
		conv.amendment(b.Seq).Reactions[b.Actor] = b.Emoji
	}
	if a := conv.Amendments[b.Seq]; b.imported && b.Emoji != "" {
		put(&a.imported, b.Actor, true)
	} else {
		delete(a.imported, b.Actor)
	}
	return 0, parley.OK
}

// readBy returns the highest read watermark that a user has as a member or a follower.
func (conv *Conversation) readBy(u parley.UserID) (read parley.Seq) {
	if who := conv.Members[u]; who != nil {
		read = who.Read
	}
	if w := conv.Followers[u]; w != nil {
		read = max(read, w.Read)
	}
	return read
}

func (b *Hide) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, _ := m.conversation(c, b.Conversation, b.Actor)
	if conv == nil && b.imported {
		conv, _ = m.following(c, b.Conversation, b.Actor)
	}
	switch {
	case b.From == 0 || b.Empty(), b.imported && (!b.Conversation.IsChannel() || !m.allows(c, rules9)):
		return 0, parley.BadRequest
	case conv == nil:
		return 0, parley.NotMember
	case b.To > conv.readBy(b.Actor):
		return 0, parley.NotAllowed
	}
	who := conv.streamsOf(b.Actor)
	list := hide(who.Hidden, b.SeqRange)
	if len(list) > 10_000 {
		return 0, parley.TooLarge
	}
	who.Hidden = list
	return 0, parley.OK
}

// hide adds a range to others: those that overlap or touch become one.
func hide(list []parley.SeqRange, r parley.SeqRange) (out []parley.SeqRange) {
	for _, o := range append(slices.Clone(list), r) {
		if o.From <= r.To+1 && r.From <= o.To+1 {
			r = parley.SeqRange{From: min(o.From, r.From), To: max(o.To, r.To)}
		} else {
			out = append(out, o)
		}
	}
	out = append(out, r)
	slices.SortFunc(out, func(a, b parley.SeqRange) int { return int(a.From) - int(b.From) })
	return out
}
