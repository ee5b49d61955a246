package model

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// show answers what only asks.
func (w *world) show(by string, q *wire.Request, got *wire.ServerMessage) *wire.ServerMessage {
	switch {
	case q.State != nil:
		c, m := w.place(by, q.State.Conversation)
		if m == nil {
			return w.answer(reasons{parley.NotMember})
		}
		return w.described(c, by)
	case q.Members != nil:
		c, m := w.place(by, q.Members.Conversation)
		if m == nil {
			return w.answer(reasons{parley.NotMember})
		}
		return &wire.ServerMessage{Members: w.membersOf(c, by)}
	case q.History != nil:
		return w.history(by, q.History, got)
	case q.List != nil:
		return &wire.ServerMessage{ListPage: w.list(by, q.List.Archived)}
	case q.Badge != nil:
		return &wire.ServerMessage{Badge: w.badge(by)}
	case q.Edits != nil:
		return w.edits(by, q.Edits)
	case q.Invites != nil:
		return w.invites(by, q.Invites)
	case q.LookAtInvite != nil:
		return w.look(q.LookAtInvite)
	case q.Download != nil:
		return w.download(by, q.Download, got)
	case q.Profiles != nil:
		return w.profiles(by, q.Profiles)
	case q.Presence != nil:
		return w.presences(by, q.Presence.Users, w.conversations)
	case q.Watch != nil:
		return w.watch(by, q.Watch)
	}
	panic("the model does not know " + q.String())
}

// peer is the other one of a direct conversation.
func (c *conversation) peer(by string) string {
	if c.isDirect() {
		for u := range c.members {
			if u != by {
				return u
			}
		}
	}
	return ""
}

// state is what a list shows of a conversation.
func (w *world) state(c *conversation, by string) *wire.State {
	m := c.members[by]
	s := &wire.State{Conversation: c.id, Kind: c.kind, Title: c.title, Last: w.last(c, by), Role: m.role,
		Delivered: m.delivered, Read: m.read, MarkedUnread: m.markedUnread, MutedUntil: m.mutedUntil,
		Archived: m.archived, Pinned: m.pinned, Picture: c.picture, Policy: c.policy, Members: uint32(c.count()), Timer: c.timer, Metadata: c.metadata}
	w.showControls(s, c, by)
	s.Pins, s.Threads = c.pinsFor(by), c.unreadThreads(by)
	if c.withheldFrom == by {
		s.Metadata = ""
	}
	if proto.Size(c.policy) == 0 {
		s.Policy = nil // there is nothing to say
	}
	if peer := c.peer(by); peer != "" {
		s.Peer = w.member(c, peer, by)
		if s.Blocked = w.users[by].blocks[peer]; s.Blocked {
			s.Timer = 0
		}
	}
	for i, x := range c.messages {
		if s.Blocked && uint64(i+1) > m.read {
			break // nothing counts any more
		}
		count(s, x, uint64(i+1), by, c.isFollower(by))
	}
	s.Unread = s.Ordinal - s.ReadOrdinal - (s.Own - s.OwnAtRead) - s.Gone
	w.discountBlocked(s, c, by)
	return s
}

// last is the sequence of the newest message, for a user: who has left hears of none any more,
// nor does who has blocked the other one.
func (w *world) last(c *conversation, by string) uint64 {
	if w.blocks(by, c) || !c.has(by) {
		return c.members[by].mine[len(c.members[by].mine)-1].to
	}
	return c.last()
}

// count takes a message into the five numbers that the unread count follows from.
func count(s *wire.State, x *message, seq uint64, by string, follows bool) {
	if x.waitsFor(by, seq, s.Read) && x.hasMentionFor(by) && !follows {
		s.Mentions++
	}
	if !x.counts() || x.threadOnly {
		return
	}
	s.Ordinal++
	own := x.from == by && !follows // a former admin of a channel has read them all
	if own {
		s.Own++
	}
	switch {
	case seq <= s.Read:
		s.ReadOrdinal++
		if own {
			s.OwnAtRead++
		}
	case own:
	case x.deleted || x.expired:
		s.Gone++
	}
}

// described is the answer that has the description, too.
func (w *world) described(c *conversation, by string) *wire.ServerMessage {
	s := w.state(c, by)
	s.Description = c.description
	for i, x := range c.messages[:s.Last] {
		if s.Mentions > 0 && x.waitsFor(by, uint64(i+1), s.Read) && x.hasMentionFor(by) {
			s.MentionedIn = append(s.MentionedIn, uint64(i+1))
		}
	}
	return &wire.ServerMessage{State: s}
}

// member is what one member sees of another.
func (w *world) member(c *conversation, name, by string) *wire.Member {
	m, p := c.members[name], w.users[name].profile
	s := &wire.Member{User: name, Role: m.role, Delivered: m.delivered, Read: m.read, Name: p.Name, Picture: p.Picture}
	if name == by || c.members[by].role > wire.Role_ROLE_MEMBER {
		s.SilencedUntil = c.silences[name]
	}
	if name != by && w.users[by].blocks[name] && c.isDirect() {
		s.Delivered, s.Read = 0, 0
	}
	if c.isDirect() {
		s.Role = wire.Role_ROLE_MEMBER // also of a stranger, and of an erased user
	}
	if name != by && (w.hidesRead(c, by) || isErased(name)) {
		s.Read = 0
	}
	return s
}

// membersOf lists who belongs. Who follows a channel sees himself alone.
func (w *world) membersOf(c *conversation, by string) *wire.Members {
	all := &wire.Members{}
	for _, name := range slices.Sorted(maps.Keys(c.members)) {
		if c.members[name].role == wire.Role_ROLE_NONE && !c.isDirect() {
			continue
		}
		if c.isChannel() && c.members[name].role == wire.Role_ROLE_MEMBER && name != by {
			continue // nobody is told who follows
		}
		if c.isChannel() && c.members[by].role == wire.Role_ROLE_MEMBER && name != by {
			continue
		}
		all.Members = append(all.Members, w.member(c, name, by))
	}
	return all
}

// history is the page that was asked for. How much of it comes at once is the server's choice.
func (w *world) history(by string, q *wire.History, got *wire.ServerMessage) *wire.ServerMessage {
	c, _ := w.reader(by, q.Conversation)
	if c == nil {
		return w.answer(reasons{parley.NotMember})
	}
	to, last := q.To, w.last(c, by)
	if to == 0 || to > last {
		to = last
	}
	p, g := &wire.Page{Conversation: c.id, Last: last, From: q.From, To: to}, got.GetPage()
	switch most := uint64(cmp.Or(q.Limit, 200)); {
	case to < q.From:
		if g.GetTo() < g.GetFrom() {
			p.From, p.To = g.From, g.To // any way to say that it is empty
		}
	case to-q.From+1 <= most:
	case q.Backward:
		p.From = min(max(q.From, g.GetFrom()), to)
	default:
		p.To = q.From + most - 1
	}
	p.Items = w.items(c, by, p.From, p.To)
	return &wire.ServerMessage{Page: p}
}

// items are the sequences from..to, each by itself.
func (w *world) items(c *conversation, by string, from, to uint64) []*wire.Item {
	var items []*wire.Item
	m := c.members[by]
	for seq := from; seq <= to; seq++ {
		switch {
		case !m.maySee(seq):
			items = append(items, withheld(seq, wire.Withheld_NOT_YOURS))
		case c.messages[seq-1].expired:
			items = append(items, withheld(seq, wire.Withheld_EXPIRED))
		case m.hidden[seq]:
			items = append(items, withheld(seq, wire.Withheld_HIDDEN))
		default:
			items = append(items, &wire.Item{Message: c.shown(by, seq)})
		}
	}
	return items
}

func withheld(seq uint64, why wire.Withheld_Reason) *wire.Item {
	return &wire.Item{Withheld: &wire.Withheld{From: seq, To: seq, Reason: why}}
}

// shown is a message as a reader sees it now.
func (c *conversation) shown(by string, seq uint64) *wire.Message {
	x := c.messages[seq-1]
	s := &wire.Message{Seq: seq, From: x.from, Kind: x.kind, Event: x.event, Deleted: x.deleted, Moderated: x.moderated}
	s.Thread, s.ThreadOnly, s.Annotations = x.root, x.threadOnly, c.annotationsFor(by, seq)
	for _, before := range c.messages[:seq] {
		if before.counts() && !before.threadOnly {
			s.Ordinal++
		}
	}
	if x.deleted || !x.counts() {
		return s
	}
	s.ReplyTo, s.Forwarded, s.Mentions, s.Media, s.Metadata = x.replyTo, x.forwarded, x.mentions, x.media, x.metadata
	s.Notice, s.Silent, s.MentionsEveryone = x.notice, x.silent, x.everyone
	if !x.revised {
		s.Card = x.card
	}
	s.Markdown = x.markdown
	bodies := x.bodiesFor(c.members[by], seq)
	if body := bodies[len(bodies)-1]; x.kind == wire.Kind_KIND_TEXT {
		s.Text = body
	} else {
		s.Data = []byte(body)
	}
	if len(x.withoutPlaceholder(bodies)) > 1 {
		s.EditedAt = 1 // whenever it was
	}
	if !x.changedSince(c.members[by], seq) {
		s.Card, s.Failed, s.Reactions = x.card, x.failed, x.reactionsFor(by, c.isChannel())
	}
	return s
}

// reactionsFor are the emojis in their order, and who answered with them; in a channel
// nobody learns who.
func (x *message) reactionsFor(by string, channel bool) []*wire.Reaction {
	var all []*wire.Reaction
	for _, emoji := range slices.Compact(slices.Sorted(maps.Values(x.reactions))) {
		r := &wire.Reaction{Emoji: emoji, Mine: x.reactions[by] == emoji}
		for _, u := range slices.Sorted(maps.Keys(x.reactions)) {
			if x.reactions[u] == emoji {
				r.Count++
				r.Users = append(r.Users, u)
			}
		}
		if channel {
			r.Users = nil
		}
		all = append(all, r)
	}
	return all
}

// mineByNews are a user's conversations, the newest messages first.
func (w *world) mineByNews(by string) []*conversation {
	var all []*conversation
	for _, c := range w.conversations {
		if m := c.members[by]; m != nil && m.role != wire.Role_ROLE_NONE {
			all = append(all, c)
		}
	}
	active := func(c *conversation) int {
		if w.blocks(by, c) {
			return c.made
		}
		return c.active
	}
	slices.SortFunc(all, func(a, b *conversation) int { return cmp.Or(active(b)-active(a), strings.Compare(a.name, b.name)) })
	return all
}

// list is all pages of a user's list together.
func (w *world) list(by string, archived bool) *wire.ListPage {
	p := &wire.ListPage{}
	for _, c := range w.mineByNews(by) {
		m, s := c.members[by], w.state(c, by)
		s.Preview = w.preview(c, by)
		switch {
		case m.archived != archived:
		case m.pinned:
			p.Pinned = append(p.Pinned, s)
		default:
			p.States = append(p.States, s)
		}
	}
	return p
}

// preview is the newest message that a user can see, the text cut to 400 bytes, other bodies
// left out.
func (w *world) preview(c *conversation, by string) *wire.Message {
	items := w.items(c, by, 1, w.last(c, by))
	for _, i := range slices.Backward(items) {
		if i.Message != nil {
			i.Message.Data, i.Message.Metadata, i.Message.Card, i.Message.Annotations = nil, "", "", nil
			i.Message.Text = i.Message.Text[:min(len(i.Message.Text), 400)]
			return i.Message
		}
	}
	return nil
}

func (w *world) badge(by string) *wire.Badge {
	b := &wire.Badge{}
	for _, c := range w.mineByNews(by) {
		s := w.state(c, by)
		b.Mentions += s.Mentions
		if s.MutedUntil != 0 || s.Archived {
			continue
		}
		b.Unread += s.Unread
		b.UnreadBlocked += s.UnreadBlocked
		b.Total += uint64(len(w.waiting(c, by)))
		b.Threads += uint32(len(s.Threads))
		if s.Unread > 0 || s.MarkedUnread {
			b.Conversations++
		}
	}
	return b
}

// reader is a conversation, and the place of a user who reads it. Who was removed goes on
// reading what was there while he belonged, but for channels.
func (w *world) reader(by string, id []byte) (*conversation, *member) {
	c := w.find(id)
	if c == nil || c.members[by] == nil || c.isChannel() && !c.has(by) {
		return nil, nil
	}
	return c, c.members[by]
}

func (w *world) edits(by string, q *wire.GetEdits) *wire.ServerMessage {
	var no reasons
	no.when(q.Seq == 0, parley.BadRequest)
	c, m := w.reader(by, q.Conversation)
	if c == nil {
		return w.answer(append(no, parley.NotMember))
	}
	if c.isOver(m, q.Seq) {
		return w.answer(reasons{parley.TooLate})
	}
	x := c.message(m, q.Seq)
	if x == nil || !x.counts() {
		return w.answer(reasons{parley.BadRequest})
	}
	if x.deleted {
		return w.answer(reasons{parley.TooLate})
	}
	all := &wire.Edits{}
	for _, body := range x.withoutPlaceholder(x.bodiesFor(m, q.Seq)) {
		if x.kind == wire.Kind_KIND_TEXT {
			all.Bodies = append(all.Bodies, &wire.Body{Text: body})
		} else {
			all.Bodies = append(all.Bodies, &wire.Body{Data: []byte(body)})
		}
	}
	return &wire.ServerMessage{Edits: all}
}

// changedSince reports whether a message was changed since a member has left.
func (x *message) changedSince(m *member, seq uint64) bool {
	return m.then != nil && m.then[seq-1] != x.changes
}

// bodiesFor are the bodies that a member knows of.
func (x *message) bodiesFor(m *member, seq uint64) []string {
	if x.changedSince(m, seq) {
		return x.bodies[:1]
	}
	return x.bodies
}

func (w *world) invites(by string, q *wire.ListInvites) *wire.ServerMessage {
	c, m := w.place(by, q.Conversation)
	switch {
	case m == nil:
		return w.answer(reasons{parley.NotMember})
	case c.isDirect():
		return w.answer(reasons{parley.NotAllowed})
	case !c.seesInvites(m):
		return w.answer(reasons{parley.NotAllowed})
	}
	return &wire.ServerMessage{Invites: &wire.Invites{Invites: c.invites}}
}

func (w *world) look(q *wire.LookAtInvite) *wire.ServerMessage {
	c, _ := w.invited(q.Code)
	if c == nil {
		return w.answer(reasons{parley.BadInvite})
	}
	return &wire.ServerMessage{Invited: &wire.Invited{Conversation: c.id, Kind: c.kind, Title: c.title,
		Description: c.description, Picture: c.picture, Members: uint32(c.count())}}
}

func (w *world) profiles(by string, q *wire.GetProfiles) *wire.ServerMessage {
	all := &wire.Profiles{}
	for _, name := range q.Users {
		p := &wire.Profile{User: name}
		if w.known(name) {
			p.Name, p.Picture = w.users[name].profile.Name, w.users[name].profile.Picture
			if name == by {
				p = w.users[name].profile
			}
		}
		all.Profiles = append(all.Profiles, p)
	}
	return &wire.ServerMessage{Profiles: all}
}
