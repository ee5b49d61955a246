package client

import (
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// What was changed about messages reaches a device in three ways. A page brings
// messages with all of it laid over. A push brings one change, if it is not lost. And
// the device can ask what changed about the messages that it holds, since a version of
// the conversation.
//
// So each conversation has a version up to which the device surely knows all changes,
// Settled, and the newest one that it has heard of, Amended. Pushes raise Amended;
// Settled follows when the server's count of pushes says that none was lost. When it
// says otherwise, when a state tells of a change that no push has brought, and after
// every absence, the device asks since Settled. A change may come twice in this way, and
// in any order: each says how the message is since, so the one of the highest version
// holds.

// Amendment is what was changed about a message, as it is since.
type Amendment struct {
	Conversation parley.ConversationID
	Seq          parley.Seq
	Version      parley.Version
	Deleted      bool
	Moderated    bool // see Message.Moderated
	EditedAt     time.Time
	Body         []byte // nil where it is as before
	Card         string // with Body: the card that the message has now, or empty
	Failed       bool   // with Body: the value that Message.Failed has now
	Reactions    []Reaction
	Annotations  []Annotation

	// Pushed says that this is one change, told to all alike: of its Reactions Mine is
	// not set. Reacted is what the user himself answers with since, nil if that is as
	// before.
	Pushed  bool
	Reacted *string
	Own     parley.AnnotationType // with Pushed: the only annotation whose Mine is set
}

// Lay changes a message, and reports whether it did: one that has a newer change
// already stays as it is, and a deleted one stays deleted.
// A Store does so for each of Changes.Amendments.
func (a *Amendment) Lay(m *Message) bool {
	if a.Version < m.Amended || a.Pushed && a.Version == m.Amended || m.Deleted && !a.Deleted {
		return false
	}
	reactions := slices.Clone(a.Reactions)
	if a.Pushed {
		mine := reactedWith(m.Reactions)
		if a.Reacted != nil {
			mine = *a.Reacted
		}
		for i := range reactions {
			reactions[i].Mine = reactions[i].Emoji == mine
		}
	}
	m.Amended, m.Deleted, m.Moderated, m.Reactions = a.Version, a.Deleted, a.Moderated, reactions
	m.Annotations = a.annotationsAfter(m)
	switch {
	case a.Deleted:
		m.Body, m.Extras, m.EditedAt, m.Unreadable = nil, Extras{Thread: m.Thread, ThreadOnly: m.ThreadOnly}, time.Time{}, ""
		m.Notice, m.Silent, m.Failed = false, false, false // as in the server's history
	case a.Body != nil && m.Unreadable == "":
		m.Body, m.Card, m.EditedAt, m.Streaming, m.Failed = a.Body, a.Card, a.EditedAt, false, a.Failed
	}
	return true
}

// withPushes returns a requested amendment combined with the pushes that have overtaken it. Alone it would be ignored
// as outdated, although it may have a body, reaction or vote that they omit.
func withPushes(a Amendment, pushes []Amendment) Amendment {
	var m Message
	a.Lay(&m)
	for _, push := range pushes {
		if push.Seq == a.Seq && !push.Deleted && push.Lay(&m) {
			a.Version, a.Reactions, a.Annotations = m.Amended, m.Reactions, m.Annotations
			a.Body, a.Card, a.EditedAt, a.Failed = m.Body, m.Card, m.EditedAt, m.Failed
		}
	}
	return a
}

// reactedWith is the user's own reaction, empty for none.
func reactedWith(reactions []Reaction) string {
	for _, r := range reactions {
		if r.Mine {
			return r.Emoji
		}
	}
	return ""
}

func amendmentOf(c parley.ConversationID, w *wire.Amendment) Amendment {
	a := Amendment{
		Conversation: c, Seq: parley.Seq(w.Seq), Version: parley.Version(w.Version),
		Deleted: w.Deleted, Moderated: w.Moderated, EditedAt: timeOf(w.EditedAt), Reactions: reactionsOf(w.Reactions),
		Annotations: annotationsOf(w.Annotations), Own: parley.AnnotationType(w.Own),
	}
	if w.Body != nil {
		a.Body, a.Card, a.Failed = bodyOf(w.Body), strings.Clone(w.Body.Card), w.Body.Failed
	}
	return a
}

// pushedAmendment lays a change that was just made. Before the end of a sync, others
// may have been missed that came before it.
func (c *Client) pushedAmendment(s *session, w *wire.Amendment) {
	id, ok := conversationOf(w.Conversation)
	v := c.conversations[id]
	if !ok || v == nil || w.Seq == 0 || c.outdated(s, id) { // without a sequence it has a room's reaction totals
		return
	}
	a := amendmentOf(id, w)
	a.Pushed = true
	if w.By == c.meta.User && a.Body == nil && !a.Deleted {
		emoji := strings.Clone(w.Emoji)
		a.Reacted = &emoji
	}
	if a.Deleted && a.Version > v.Amended && v.follows() {
		c.uncount(v, a.Seq)
	}
	v.Amended = max(v.Amended, a.Version)
	v.behind = v.behind || !s.synced
	s.amended[v] = true
	if w.Thread > 0 {
		v.replied(a.Version)
	}
	if len(v.unasked) > 0 {
		v.pushes = append(v.pushes, a)
	}
	c.lay(v, a)
	c.save(v)
	c.wantPull(v)
}

// pushedExpired deletes messages that have disappeared for everybody.
func (c *Client) pushedExpired(s *session, w *wire.Expired) {
	id, ok := conversationOf(w.Conversation)
	v := c.conversations[id]
	if !ok || v == nil || c.outdated(s, id) {
		return
	}
	v.Amended = max(v.Amended, parley.Version(w.Version))
	v.behind = v.behind || !s.synced
	s.amended[v] = true
	c.hideAll(v, w.Ranges)
	if n := len(w.Ranges); n > 0 && parley.Seq(w.Ranges[n-1].To) > v.Marks.Read {
		c.askState(v) // whose counts are others now
	}
	c.save(v)
	c.wantPull(v)
}

// uncount has a deleted message count no longer, in a channel whose followers are told of
// no state for it.
func (c *Client) uncount(v *conversation, seq parley.Seq) {
	switch {
	case seq > v.Counted:
		c.askState(v)
	case seq > v.Marks.Read:
		v.Counts.Gone++
		c.put(v)
	}
}

// lay has a change laid over a message that the device holds.
func (c *Client) lay(v *conversation, a Amendment) {
	if a.Deleted {
		c.dropPins(v, parley.SeqRange{From: a.Seq, To: a.Seq})
	}
	if !ranges(v.Held).contains(a.Seq) || ranges(v.Hidden).contains(a.Seq) {
		return
	}
	p := c.change()
	p.changes.Amendments = append(p.changes.Amendments, a)
	c.tellAmended(v, parley.SeqRange{From: a.Seq, To: a.Seq})
}

func (c *Client) tellAmended(v *conversation, r parley.SeqRange) {
	c.tell(note{kind: noteAmended, conversation: v.ID, messages: r})
}

// hide takes away what the user has deleted for himself, or has expired.
func (c *Client) hide(v *conversation, r parley.SeqRange) {
	for _, r := range ranges(v.Hidden).missing(r) {
		p := c.change()
		p.changes.Cut = append(p.changes.Cut, Cut{v.ID, r})
		p.changes.Messages = slices.DeleteFunc(p.changes.Messages, func(m Message) bool {
			return m.Conversation == v.ID && r.Contains(m.Seq)
		})
		v.Hidden = ranges(v.Hidden).add(r)
		c.dropUnseen(v, r)
		c.dropUnseenReplies(v, func(seq, _ parley.Seq) bool { return r.From <= seq && seq <= r.To })
		c.dropPins(v, r)
		c.refreshRoots(v, r)
		c.tellAmended(v, r)
	}
}

// nothingLost takes note that no push of this session was lost so far.
func (c *Client) nothingLost(s *session) {
	for v := range s.amended {
		if !v.behind && len(v.unasked) == 0 && c.conversations[v.ID] == v {
			v.Settled = v.Amended
			c.save(v)
			delete(s.amended, v)
		}
	}
}

// unsettle has the device ask for what it surely knows no more. c.mu is held.
func (c *Client) unsettle() {
	for _, v := range c.conversations {
		v.behind, v.unasked = v.Amended > v.Settled, nil
	}
}

// heard takes note that a message was changed with a version, which no push has told.
func (v *conversation) heard(version parley.Version) {
	if version <= v.Amended {
		return
	}
	v.Amended, v.behind = version, len(v.Held) > 0
	if !v.behind {
		v.Settled = version
	}
}

// heldAsOf takes note that messages were added as they stood when the device had heard of
// the changes up to a version: those since may be missing in them.
func (v *conversation) heldAsOf(version parley.Version) {
	if version < v.Amended {
		v.Settled = min(v.Settled, version)
		v.behind, v.unasked = true, nil
	}
}

// unsure reports whether changes may be missing in what is held.
func (v *conversation) unsure() bool { return len(v.unasked) > 0 || v.behind && len(v.Held) > 0 }

// askAmendments is the next question for changes: of all that is held, part by part. v is unsure.
func (v *conversation) askAmendments() *wire.GetAmendments {
	if len(v.unasked) == 0 {
		v.unasked, v.settling, v.behind = slices.Clone(v.Held), v.Amended, false
	}
	v.pushes = nil
	id := v.ID
	return &wire.GetAmendments{
		Conversation: id[:], From: uint64(v.unasked[0].From), To: uint64(ranges(v.unasked).top()), Since: uint64(v.Settled),
	}
}

// takeAmendments takes the answer.
func (c *Client) takeAmendments(v *conversation, w *wire.Amendments) {
	c.layAll(v, w, v.pushes)
	v.pushes = nil
	if len(v.unasked) == 0 {
		return // it was overtaken by heldAsOf
	}
	if w.To < w.From {
		v.unasked = nil // the rest is not the user's to see
	} else {
		v.unasked = ranges(v.unasked).within(parley.SeqRange{From: parley.Seq(w.To) + 1, To: ranges(v.unasked).top()})
	}
	if len(v.unasked) == 0 {
		v.Settled = max(v.Settled, v.settling)
		c.save(v)
	}
}

func (c *Client) layAll(v *conversation, w *wire.Amendments, pushes []Amendment) {
	for _, a := range w.Amendments {
		c.lay(v, withPushes(amendmentOf(v.ID, a), pushes))
	}
	c.hideAll(v, w.Hidden)
}

func (c *Client) hideAll(v *conversation, list []*wire.SeqRange) {
	for _, r := range list {
		c.hide(v, parley.SeqRange{From: parley.Seq(r.From), To: parley.Seq(r.To)})
	}
}
