package model

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// message is one that has its sequence: its place in the conversation.
type message struct {
	from      string
	kind      wire.Kind
	bodies    []string // the newest last; there is one more than edits
	event     *wire.Event
	replyTo   uint64
	forwarded bool
	mentions  []string
	media     [][]byte
	metadata  string
	streamed  bool // its first body is an empty placeholder
	deleted   bool
	moderated bool              // deleted by an admin or the backend
	reactions map[string]string // user → emoji
	changes   int
	ends      int  // the hour of the world after which it disappears, 0 for never
	expired   bool // and it has

	card                     string
	revised                  bool // it was edited, if only in its card
	notice, silent, everyone bool
	markdown, failed         bool

	annotations
	threading
}

// sent is what became of a number of an outbox.
type sent struct {
	seq  uint64
	what string // body and extras, to tell a repeat from another message
}

// counts reports whether the message counts as unread, as long as it is not deleted.
func (m *message) counts() bool { return m.kind != wire.Kind_KIND_SYSTEM }

func bodyOf(q interface {
	GetText() string
	GetData() []byte
}) string {
	return q.GetText() + string(q.GetData())
}

// send stores a message once. Under stream 0 the number stands for a key, which HTTP has in
// place of an outbox: there is no order among keys.
func (w *world) send(by string, q *wire.Send) *wire.ServerMessage {
	no := w.flaws(q)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		no.when(q.Thread != 0 && parley.ConversationID(q.Conversation).IsChannel(), parley.BadRequest)
		return w.answer(append(no, parley.NotMember))
	}
	no.when(q.ReplyTo > c.last(), parley.BadRequest)
	no.when(slices.ContainsFunc(q.Media, func(f []byte) bool { return w.files[string(f)] != c }), parley.NoMedia)
	no = append(no, w.obstacles(by, c, m)...)
	if len(q.Media) > 0 || q.Kind != wire.Kind_KIND_TEXT && q.Kind != wire.Kind_KIND_CIPHERTEXT {
		no = append(no, c.against(by, "attach")...)
	}
	if q.MentionsEveryone {
		no = append(no, c.against(by, "mention_everyone")...)
	}
	if q.Thread != 0 {
		no = slices.Concat(no, c.rootFaults(m, q.Thread), c.against(by, "thread"))
	}
	if pollOf(q.Card) != nil {
		no = append(no, c.against(by, "poll")...)
	}
	what := describeSend(q)
	if q.Stream == 0 {
		if s, there := m.keys[q.Number]; there {
			return w.receipt(s, what, no)
		}
	} else if box := m.outboxes[q.Stream]; int(q.Number) <= len(box) {
		return w.receipt(box[q.Number-1], what, no)
	} else if int(q.Number) > len(box)+1 {
		no = append(no, parley.RetryInOrder)
	}
	no.when(q.Streaming && len(c.openReplies(by)) >= 8, parley.TooLarge)
	if len(no) > 0 {
		return w.answer(no)
	}
	x := &message{streamed: q.Streaming, from: by, kind: q.Kind, bodies: []string{bodyOf(q)}, replyTo: q.ReplyTo,
		forwarded: q.Forwarded, mentions: q.Mentions, media: q.Media, metadata: q.Metadata, reactions: map[string]string{}}
	x.card, x.everyone, x.markdown = q.Card, q.MentionsEveryone, q.Markdown
	if c.timer > 0 {
		x.ends = w.hour + int(c.timer)/3600
	}
	w.takePart(c, by)
	w.say(c, x)
	if q.Thread != 0 {
		w.addReply(c, x, q)
	}
	s := sent{seq: c.last(), what: what}
	if q.Stream == 0 {
		m.keys[q.Number] = s
	} else {
		m.outboxes[q.Stream] = append(m.outboxes[q.Stream], s)
	}
	return &wire.ServerMessage{Sent: &wire.Sent{Seq: s.seq}}
}

// receipt is the answer to a number that was used before.
func (w *world) receipt(s sent, what string, no reasons) *wire.ServerMessage {
	if s.what != what {
		return w.answer(append(no, parley.NumberReused))
	}
	return &wire.ServerMessage{Sent: &wire.Sent{Seq: s.seq}}
}

// describeSend is all that belongs to a message.
func describeSend(q *wire.Send) string {
	own := &wire.Send{Kind: q.Kind, Text: q.Text, Data: q.Data, ReplyTo: q.ReplyTo, Forwarded: q.Forwarded, Mentions: q.Mentions, Media: q.Media, Metadata: q.Metadata}
	own.Streaming, own.Card, own.MentionsEveryone = q.Streaming, q.Card, q.MentionsEveryone
	own.Thread, own.ThreadOnly = q.Thread, q.ThreadOnly
	return own.String()
}

// flaws are what speaks against a message whoever sends it, and wherever.
func (w *world) flaws(q *wire.Send) reasons {
	no := append(metadataFaults(q.Metadata), w.cardFaults(q.Card, q.Kind, bodyOf(q))...)
	no.when(q.Kind == wire.Kind_KIND_SYSTEM || q.Kind == wire.Kind_KIND_UNSPECIFIED, parley.BadRequest)
	no.when(q.Kind == wire.Kind_KIND_TEXT && len(q.Data) > 0 || q.Kind != wire.Kind_KIND_TEXT && q.Text != "", parley.BadRequest)
	no.when(len(bodyOf(q)) > w.limits.BodyMax, parley.TooLarge)
	no.when(q.Markdown && q.Kind != wire.Kind_KIND_TEXT, parley.BadRequest)
	no.when(q.ThreadOnly && q.Thread == 0, parley.BadRequest)
	no.when(q.Streaming && bodyOf(q) != "", parley.BadRequest)
	no.when(!w.allKnown(q.Mentions), parley.UnknownUser)
	return no
}

// blocks reports whether a user has blocked the other one of a direct conversation. Until he
// takes his messages again he changes nothing there.
func (w *world) blocks(by string, c *conversation) bool { return w.users[by].blocks[c.peer(by)] }

// anyBlocks reports whether one of some users has blocked another one: he is not brought
// into a group or a channel by him.
func (w *world) anyBlocks(some []string, other string) bool {
	return slices.ContainsFunc(some, func(u string) bool { return w.users[u] != nil && w.users[u].blocks[other] })
}

// refused reports whether the other one of a direct conversation has blocked the user, and
// the operator has him told.
func (w *world) refused(by string, c *conversation) bool {
	peer := c.peer(by)
	return peer != "" && w.users[peer].blocks[by] && w.limits.RefuseBlocked
}

// obstacles are what speaks against it in this conversation.
func (w *world) obstacles(by string, c *conversation, m *member) reasons {
	if isErased(c.peer(by)) {
		return reasons{parley.UnknownUser}
	}
	no := c.against(by, "send")
	no.when(w.blocks(by, c), parley.NotAllowed)
	no.when(m.role == wire.Role_ROLE_MEMBER && c.isChannel(), parley.NotMember) // a follower is told either
	no.when(w.refused(by, c), parley.Blocked)
	return no
}

// pass has messages disappear whose time is over.
func (w *world) pass() {
	w.hour++
	for _, c := range w.conversations {
		w.endSilences(c)
		for _, x := range c.messages {
			x.expired = x.expired || x.ends != 0 && x.ends <= w.hour
		}
	}
}

// isOver reports whether a message of a member's has disappeared. He is told so, where he wants
// to change it.
func (c *conversation) isOver(m *member, seq uint64) bool {
	return seq > 0 && seq <= c.last() && m.maySee(seq) && c.messages[seq-1].expired
}

// message is what a member sees under a sequence; nil if there is nothing.
func (c *conversation) message(m *member, seq uint64) *message {
	if seq == 0 || seq > c.last() || !m.maySee(seq) || m.hidden[seq] {
		return nil
	}
	return c.messages[seq-1]
}

func (w *world) edit(by string, q *wire.Edit) reasons {
	var no reasons
	no.when(q.Seq == 0, parley.BadRequest)
	no.when(len(bodyOf(q)) > w.limits.BodyMax, parley.TooLarge)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(no, w.absent(by, q.Conversation)...)
	}
	if c.isOver(m, q.Seq) {
		return append(no, parley.TooLate)
	}
	x := c.message(m, q.Seq)
	if x == nil {
		return append(no, parley.BadRequest)
	}
	no.when(!x.counts(), parley.BadRequest)
	no.when(x.from != by || x.isOpen(), parley.NotAllowed)
	no.when(c.isFollower(by), parley.NotMember)
	no.when(w.blocks(by, c), parley.NotAllowed)
	no.when(x.deleted, parley.TooLate)
	no.when(q.Text != "" && len(q.Data) > 0, parley.BadRequest)
	if !x.counts() {
		return no
	}
	if _, _, repeat := x.edited(q); repeat && len(no) == 0 && (c.frozen || c.silences[by] != 0) {
		return nil // a retry
	}
	no.when(w.refused(by, c), parley.Blocked)
	return w.revise(by, x, q, append(no, c.against(by, "edit")...))
}

// sound reports whether ranges name messages.
func sound(ranges []*wire.SeqRange) bool {
	return !slices.ContainsFunc(ranges, func(r *wire.SeqRange) bool { return r.From == 0 || r.To < r.From })
}

// deleteForEveryone takes away one message after the other, up to a refusal, also what the user has
// hidden from himself.
func (w *world) deleteForEveryone(by string, q *wire.Delete) reasons {
	var no reasons
	c, m := w.place(by, q.Conversation)
	if m == nil {
		no.when(!sound(q.Ranges), parley.BadRequest)
		return append(no, w.absent(by, q.Conversation)...)
	}
	for _, r := range q.Ranges {
		if r.From == 0 || r.To < r.From {
			return append(no, parley.BadRequest)
		}
		for seq := r.From; seq <= r.To && len(no) == 0; seq++ {
			if c.isOver(m, seq) {
				return append(no, parley.TooLate)
			}
			if seq > c.last() || !m.maySee(seq) {
				return append(no, parley.BadRequest)
			}
			x := c.messages[seq-1]
			if x.deleted && !w.blocks(by, c) && !c.isFollower(by) {
				continue
			}
			admin := !c.isDirect() && m.role > wire.Role_ROLE_MEMBER
			no.when(!x.counts(), parley.BadRequest)
			no.when(x.from != by && !admin, parley.NotAllowed)
			no.when(c.isFollower(by), parley.NotMember)
			no.when(w.blocks(by, c), parley.NotAllowed)
			no = append(no, c.against(by, "delete")...)
			no.when(c.held && !x.deleted, parley.Held)
			x.moderated = x.moderated || (len(no) == 0 && x.from != by)
			x.deleted = x.deleted || len(no) == 0
		}
	}
	return no
}

// hide deletes messages for the user alone, up to what he has read.
func (w *world) hide(by string, q *wire.Delete) reasons {
	var no reasons
	no.when(!sound(q.Ranges), parley.BadRequest)
	c, m := w.place(by, q.Conversation)
	if m == nil || c.isFollower(by) {
		return append(no, parley.NotMember)
	}
	no.when(slices.ContainsFunc(q.Ranges, func(r *wire.SeqRange) bool { return r.To > m.read }), parley.NotAllowed)
	if len(no) > 0 {
		return no
	}
	for _, r := range q.Ranges {
		for seq := r.From; seq <= r.To; seq++ {
			m.hidden[seq] = true
			if x := c.messages[seq-1]; x.unreadBy[by] && !x.isGone() {
				c.markThread(by, x.root, seq)
			}
		}
	}
	return nil
}

func (w *world) react(by string, q *wire.React) reasons {
	var no reasons
	no.when(q.Seq == 0 || len(q.Emoji) > 64, parley.BadRequest)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(no, w.absent(by, q.Conversation)...)
	}
	if c.isOver(m, q.Seq) {
		return append(no, parley.TooLate)
	}
	x := c.message(m, q.Seq)
	if x == nil {
		return append(no, parley.BadRequest)
	}
	no.when(!x.counts(), parley.BadRequest)
	no.when(w.blocks(by, c), parley.NotAllowed)
	no.when(w.refused(by, c), parley.Blocked)
	no.when(x.deleted, parley.TooLate)
	no = append(no, c.against(by, "react")...)
	if len(no) > 0 || x.reactions[by] == q.Emoji {
		return no
	}
	x.changes++
	if x.reactions[by] = q.Emoji; q.Emoji == "" {
		delete(x.reactions, by)
	}
	return nil
}

func (w *world) report(by string, q *wire.Report) reasons {
	var no reasons
	no.when(len(q.Seqs) == 0 || len(q.Seqs) > 20 || chars(q.Reason) > 1000, parley.BadRequest)
	c, m := w.reader(by, q.Conversation)
	if m == nil {
		return append(no, w.absent(by, q.Conversation)...)
	}
	no.when(slices.ContainsFunc(q.Seqs, func(seq uint64) bool { return c.message(m, seq) == nil }), parley.BadRequest)
	no.when(slices.ContainsFunc(q.Seqs, func(seq uint64) bool { return c.isOver(m, seq) }), parley.TooLate)
	return no
}

// upload has a file come. Whoever may send in a conversation may.
func (w *world) upload(by string, q *wire.Upload, got *wire.ServerMessage) *wire.ServerMessage {
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return w.answer(reasons{parley.NotMember})
	}
	if isErased(c.peer(by)) {
		return w.answer(reasons{parley.UnknownUser})
	}
	no := c.against(by, "attach")
	no.when(w.blocks(by, c), parley.NotAllowed)
	no.when(c.isFollower(by), parley.NotMember)
	if len(no) > 0 {
		return w.answer(no)
	}
	w.files[string(got.GetTicket().GetMedia())] = c
	return ticketOf(got)
}

// ticketOf expects a ticket, whatever stands in it.
func ticketOf(got *wire.ServerMessage) *wire.ServerMessage {
	if got.GetTicket() == nil {
		return &wire.ServerMessage{Ticket: &wire.Ticket{}}
	}
	return got
}

// download tells where a file is, to whoever can read a message that shows it.
func (w *world) download(by string, q *wire.Download, got *wire.ServerMessage) *wire.ServerMessage {
	c, m := w.reader(by, q.Conversation)
	if m == nil {
		return w.answer(reasons{parley.NotMember, parley.NoMedia})
	}
	for i, x := range c.messages {
		shows := slices.ContainsFunc(x.media, func(f []byte) bool { return string(f) == string(q.Media) })
		if shows && !x.deleted && !x.expired && c.message(m, uint64(i+1)) != nil {
			return ticketOf(got)
		}
	}
	return w.answer(reasons{parley.NoMedia})
}
