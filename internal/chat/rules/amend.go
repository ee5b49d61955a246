package rules

import (
	"cmp"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// change is an amendment on its way through apply.
type change struct {
	at   *engine.Conversation // the companion, nil where it is to be made
	id   parley.ConversationID
	list AmendedBlock
	*AmendedMessage
}

// blockOf finds what was changed about a message and its neighbours.
func blockOf(tx *engine.Tx, c parley.ConversationID, s parley.Seq) change {
	x := change{id: AmendmentsOf(c, s)}
	x.at = tx.Conversation(x.id)
	if x.at != nil {
		x.list, _ = DecodeAmendments(x.at.Row()) // CheckConversation has read it
	}
	return x
}

// changeOf finds what was changed about a message, to change it.
func changeOf(tx *engine.Tx, c parley.ConversationID, s parley.Seq) change {
	x := blockOf(tx, c, s)
	i, ok := x.list.Find(s)
	if !ok {
		x.list = slices.Insert(x.list, i, AmendedMessage{Place: uint8(s % AmendedTogether)})
	}
	x.AmendedMessage = &x.list[i]
	return x
}

// gone reports whether the message was deleted for everyone, or has expired.
func (x *change) gone(s parley.Seq) bool { return x.Flags&FlagDeleted != 0 || x.expired(s) }

func (x *change) expired(s parley.Seq) bool { return x.list.Expired()&(1<<(s%AmendedTogether)) != 0 }

// fits reports whether the row has room for so many bytes more.
func (x *change) fits(more int) bool {
	return x.at == nil || len(x.at.Row())-x.list.annotationsSize()+more <= amendmentsMax
}

// store writes the row. link makes the command a message of the companion, which holds
// the body.
func (x *change) store(tx *engine.Tx, link bool) {
	if x.at == nil {
		x.at = tx.Create(x.id, []byte{rowAmendments})
	}
	if link {
		x.addEdit(tx.Link(x.at, 0))
	}
	row := x.list.encode()
	copy(tx.Resize(x.at, len(row)), row)
}

// Target is what a command says of the message that it is about: facts that stand, so
// that whoever proposes it can look them up.
//
//	conversation (16) actor (16) seq (8) author (16) at (8) kind (1)
//
// A deletion whose actor is zero is the operator's.
type Target struct {
	Conversation parley.ConversationID
	Actor        parley.UserID
	Seq          parley.Seq
	Author       parley.UserID
	At           int64
	Kind         parley.Kind
}

// AppendTarget appends the start of a command that changes a message.
func AppendTarget(b []byte, t *Target) []byte {
	b = AppendU64(AppendActor(b, t.Conversation, t.Actor), uint64(t.Seq))
	return append(AppendU64(append(b, t.Author[:]...), uint64(t.At)), byte(t.Kind))
}

// TargetSize is the length of an encoded Target.
const TargetSize = 16 + 16 + 8 + 16 + 8 + 1

const targetAuthorAt = 16 + 16 + 8

// Target reads what AppendTarget wrote.
func (d *Decoder) Target() Target {
	return Target{
		Conversation: d.Conversation(), Actor: d.User(), Seq: parley.Seq(d.U64()),
		Author: d.User(), At: int64(d.U64()), Kind: parley.Kind(d.U8()),
	}
}

// amends finds the conversation, the actor and what was changed about the target, for a
// command that changes more.
func amends(tx *engine.Tx, c *engine.Command, t *Target) (*engine.Conversation, Member, change, parley.Code) {
	at, by := conversationOf(tx, c, t.Conversation, t.Actor)
	if by.None() && at != nil {
		by = amendingFollower(tx, c, at.Row(), t)
	}
	switch {
	case by.None():
		return nil, Member{}, change{}, parley.NotMember
	case t.Seq == 0 || t.Seq > at.Last() || !t.Kind.BySender() || !by.BelongsAt(t.Seq):
		return nil, Member{}, change{}, parley.BadRequest
	}
	switch x := changeOf(tx, t.Conversation, t.Seq); {
	case x.expired(t.Seq):
		return at, by, x, parley.TooLate
	case by.Row.Full() || by.Flag(FlagBlocks):
		return nil, Member{}, change{}, parley.NotAllowed
	case x.Flags&FlagDeleted != 0:
		return at, by, x, parley.TooLate
	default:
		return at, by, x, parley.OK
	}
}

// BelongsAt reports whether a message is his to see.
func (m Member) BelongsAt(s parley.Seq) bool {
	for i := range m.intervals() {
		if r := m.interval(i); s >= r.From && (r.To == 0 || s <= r.To) {
			return true
		}
	}
	return false
}

// edit gives a message of the actor's own another body.
func (m *Machine) edit(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t := d.Target()
	if d.Bad {
		return refuse(parley.BadRequest)
	}
	r, ok := RevisionOf(c)
	if !ok || (r.Quiet && !t.Actor.IsZero()) || (r.Imported != 0 && (!t.Actor.IsZero() || !enabled(tx, Version9))) {
		return refuse(parley.BadRequest)
	}
	if t.Actor.IsZero() && c.Kind != KindEncryptedEdit && enabled(tx, Version5) {
		return m.editAny(tx, c, &t, &r)
	}
	s := m.obeyed(tx)
	at, by, x, code := amends(tx, c, &t)
	switch code := cmp.Or(code, by.Refusal(parley.MayEdit, tx.Time())); {
	case code != parley.OK:
		return refuse(code)
	case t.Author != t.Actor || isOpen(tx, c, &t):
		return refuse(parley.NotAllowed)
	case s.RefuseBlocked && by.IsBlocked():
		return refuse(parley.Blocked)
	case r.size() > int(s.BodyMax):
		return refuse(parley.TooLarge)
	case over(tx, t.At, s.EditWindow):
		return refuse(parley.TooLate)
	}
	hash := r.hash()
	if x.Edit != 0 && x.hash == hash {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	if code := by.Row.checkAmendment(c.Kind, &t, d.Rest); code != parley.OK {
		return refuse(code)
	}
	if !x.fits(AmendedTogether) {
		return refuse(parley.TooLarge)
	}
	if x.outdates(c.Kind, &r) {
		return refuse(parley.Unavailable)
	}
	x.hash, x.AmendedMessage.at = hash, tx.Time()
	x.noteCard(&r)
	if c.Kind == KindEncryptedEdit {
		x.Flags |= flagEncryptedEdits
		x.addEdit(appendEntry(tx, at))
	}
	return m.amended(tx, at, &x, c, &t, c.Kind != KindEncryptedEdit)
}

// over reports whether the time for changing a message is over; 0 seconds are for ever.
func over(tx *engine.Tx, at int64, seconds uint32) bool {
	return seconds != 0 && tx.Time()-at > int64(seconds)*1_000_000
}

// delete takes a message away for everyone: its author's own, or another's in the view
// of an admin. It keeps its sequence.
func (m *Machine) delete(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t := d.Target()
	root, marked := d.deleteTail()
	switch {
	case marked && (!t.Actor.IsZero() || !enabled(tx, Version7)):
		return refuse(parley.BadRequest)
	case !d.Whole() || (root != 0 && !enabled(tx, Version6)):
		return refuse(parley.BadRequest)
	case t.Actor.IsZero():
		return m.deleteAny(tx, c, &t)
	}
	at, by, x, code := amends(tx, c, &t)
	switch refusal := by.Refusal(parley.MayDelete, tx.Time()); {
	case code == parley.TooLate && x.Flags&FlagDeleted != 0:
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	case code != parley.OK:
		return refuse(code)
	case t.Author != t.Actor && !by.May(parley.MayDeleteAny):
		return refuse(parley.NotAllowed)
	case refusal != parley.OK && !by.May(parley.MayDeleteAny):
		return refuse(refusal)
	case t.Author == t.Actor && !by.May(parley.MayDeleteAny) && over(tx, t.At, m.obeyed(tx).DeleteWindow):
		return refuse(parley.TooLate)
	}
	return m.deleted(tx, at, &x, c, &t)
}

// deleteAny takes away what the operator wants gone: any message of his tenant, whoever
// wrote it, and whenever. His commands have no actor.
func (m *Machine) deleteAny(tx *engine.Tx, c *engine.Command, t *Target) engine.Result {
	at, row := conversationIn(tx, c, t.Conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case t.Seq == 0 || t.Seq > at.Last() || !t.Kind.BySender():
		return refuse(parley.BadRequest)
	}
	switch x := changeOf(tx, t.Conversation, t.Seq); {
	case x.expired(t.Seq) || t.Seq <= row.Floor():
		return refuse(parley.TooLate)
	case row.Full():
		return refuse(parley.NotAllowed)
	case x.Flags&FlagDeleted != 0:
		return engine.Result{Repeat: true, Version: row.Version()}
	default:
		return m.deleted(tx, at, &x, c, t)
	}
}

// deleted ends a deletion that is allowed.
func (m *Machine) deleted(tx *engine.Tx, at *engine.Conversation, x *change, c *engine.Command, t *Target) engine.Result {
	if Conversation(at.Row()).Held() {
		return refuse(parley.Held)
	}
	root, counted := rootOf(c), t.Kind.Counts()
	if root != 0 {
		reply, ok := threadIn(tx, t.Conversation, root).find(t.Seq)
		if !ok {
			return refuse(parley.BadRequest)
		}
		counted = !reply.Only
	}
	tx.Erase(at, parley.SeqRange{From: t.Seq, To: t.Seq})
	closeReplies(tx, c.Tenant, t.Conversation, parley.SeqRange{From: t.Seq, To: t.Seq})
	x.eraseEdits(tx, t.Conversation, t.Seq)
	*x.AmendedMessage = AmendedMessage{Place: x.Place, Flags: FlagDeleted, at: tx.Time(), annotations: x.dropAnnotations(tx, at, t.Seq)}
	if counted {
		x.Flags, x.Author = FlagDeleted|flagCounted, t.Author
	}
	if moderates(c.Body) && enabled(tx, Version7) {
		x.hash = hashModerated
	}
	uncount(tx, at, t, counted)
	r := m.amended(tx, at, x, c, t, false)
	if root != 0 {
		removeReplies(tx, at, root, parley.SeqRange{From: t.Seq, To: t.Seq})
	}
	return r
}

// eraseEdits has the bodies that a message was given leave the disk, and its encrypted reactions. The
// first body is not among them.
func (x *change) eraseEdits(tx *engine.Tx, c parley.ConversationID, s parley.Seq) {
	for _, r := range x.Reactions {
		eraseEntry(tx, c, r.Entry)
	}
	if x.Edit == 0 {
		return
	}
	edits := tx.Conversation(x.EditsIn(c, s))
	for _, edit := range append(x.earlier, x.Edit) {
		tx.Erase(edits, parley.SeqRange{From: edit, To: edit})
	}
}

// uncount has a message that is gone count no longer as unread, and mention nobody.
func uncount(tx *engine.Tx, at *engine.Conversation, t *Target, counted bool) {
	endReminders(tx, at, t.Seq)
	row := Conversation(tx.Alter(at))
	row.deleted(t.Seq)
	free := 0
	for i := range row.Members() {
		who := row.Place(i)
		if who.Role() == 0 || who.Read() >= t.Seq {
			continue
		}
		if counted && who.User() != t.Author && who.BelongsAt(t.Seq) && !mutant.On(mutant.DeletionNotCounted) {
			who.setGone(who.Gone() + 1)
		}
		if n := who.mentionsUpTo(t.Seq); n > 0 && n > who.mentionsUpTo(t.Seq-1) {
			free += who.forgetMentions(n-1, n)
		}
	}
	if free > 0 {
		tx.Resize(at, len(row)-free)
	}
}

// react answers a message with an emoji, in place of the one before; an empty one takes
// it back.
func (m *Machine) react(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t, emoji := d.Target(), d.Text()
	if importsReaction(c) && !t.Conversation.IsChannel() && enabled(tx, Version9) {
		d.U8()
	}
	if !d.Whole() || len(emoji) > EmojiMax || (len(emoji) > EmojiMax1 && !enabled(tx, Version2)) {
		return refuse(parley.BadRequest)
	}
	if t.Conversation.IsChannel() {
		return m.reactInChannel(tx, c, &t, emoji)
	}
	return m.setReaction(tx, c, &t, emoji)
}

// setReaction is react in a direct conversation or a group.
func (m *Machine) setReaction(tx *engine.Tx, c *engine.Command, t *Target, emoji string) engine.Result {
	at, by, x, code := amends(tx, c, t)
	imported, refusal := importsReaction(c), by.Refusal(parley.MayReact, tx.Time())
	if imported && (refusal == parley.Frozen || refusal == parley.Silenced) && by.May(parley.MayReact) {
		refusal = parley.OK
	}
	switch code := cmp.Or(code, refusal); {
	case code != parley.OK:
		return refuse(code)
	case m.obeyed(tx).RefuseBlocked && by.IsBlocked():
		return refuse(parley.Blocked)
	case emoji != "" && !x.fits(AmendedTogether+len(emoji)):
		return refuse(parley.TooLarge)
	}
	i := slices.IndexFunc(x.Reactions, func(r Reaction) bool { return r.User == t.Actor })
	unchanged := (i < 0 && emoji == "") || (i >= 0 && x.Reactions[i].emoji == emoji)
	if unchanged {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	if imported && i >= 0 && !x.Reactions[i].imported {
		return refuse(parley.AlreadyExists)
	}
	if code := by.Row.checkAmendment(c.Kind, t, c.Body[TargetSize:]); code != parley.OK {
		return refuse(code)
	}
	now := Reaction{User: t.Actor, emoji: emoji, imported: imported}
	if c.Kind == KindEncryptedReact && emoji != "" {
		x.Flags |= flagEncryptedReactions
		now.Entry = appendEntry(tx, at)
	}
	if i >= 0 {
		eraseEntry(tx, t.Conversation, x.Reactions[i].Entry)
	}
	switch {
	case i < 0:
		x.Reactions = append(x.Reactions, now)
	case emoji == "":
		x.Reactions = slices.Delete(x.Reactions, i, i+1)
	default:
		x.Reactions[i] = now
	}
	return m.amended(tx, at, &x, c, t, false)
}

// amended ends a change of a message.
func (m *Machine) amended(tx *engine.Tx, at *engine.Conversation, x *change, c *engine.Command, t *Target, link bool) engine.Result {
	row := Conversation(tx.Alter(at))
	m.changed(tx, t.Conversation, row)
	row.setAmended(row.Version())
	x.Version, x.Kind = row.Version(), t.Kind
	x.store(tx, link)
	if IsEdit(c.Kind) && x.Streamed() {
		r, _ := RevisionOf(c)
		m.noteReplyText(tx, row, t, r.Failed || len(r.Body) == 0)
	}
	if x.Flags&FlagDeleted != 0 {
		row = showBlockers(tx, at, t.Seq)
	}
	m.tellAmended(tx, t, x, c, row)
	return engine.Result{Version: row.Version()}
}

// IsEdit reports whether a kind of command gives a message a new body.
func IsEdit(kind uint8) bool {
	return kind == KindEdit || kind == KindEncryptedEdit || kind == KindFinish || kind == KindFail || kind == KindRevise
}

// emojiOf returns the reaction that a command with a Target sets, or "" if it sets none.
func emojiOf(c *engine.Command) string {
	d := Decoder{Rest: c.Body[TargetSize:]}
	if c.Kind == KindReact {
		return d.Text()
	} else if c.Kind == KindEncryptedReact {
		return lockedEmoji(d.Rest)
	}
	return ""
}
