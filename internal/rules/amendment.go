package rules

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mutant"
)

// AmendedTogether is how many consecutive messages share a companion (see engine.Companions) for
// their edits, reactions and deletions. A page finds those in a few rows, and a message that nobody
// changed costs nothing. The bodies of edits are messages of the companion.
const AmendedTogether = 64

// The first byte of a companion's row says what it is. That of a conversation's is its
// version.
const (
	rowAmendments = 'a'
	rowFollower   = 'f'
	rowHidden     = 'h'
)

// CompanionID is the id of a conversation's companion: the first 16 bytes of SHA-256 over
// what it is (1), the conversation (16), and whose (16).
func CompanionID(what byte, c parley.ConversationID, whose [16]byte) parley.ConversationID {
	var in [33]byte
	in[0] = what
	copy(in[1:], c[:])
	copy(in[17:], whose[:])
	sum := sha256.Sum256(in[:])
	return parley.ConversationID(sum[:16])
}

// AmendmentsOf is the companion with what was changed about a message.
func AmendmentsOf(c parley.ConversationID, s parley.Seq) parley.ConversationID {
	var block [16]byte
	binary.LittleEndian.PutUint64(block[:], uint64(s/AmendedTogether))
	return CompanionID(rowAmendments, c, block)
}

// AmendedBlock is the row: 'a', and for each message that was changed, in their order:
//
//	place (1)  flags (1)  kind (1)  version (5)  at (8)  edit (5)  hash (4)  author (16)
//	earlier edits: count (varint), each (5)
//	reactions: count (2), each user (16) and emoji (text)
//	counts: count (1), each emoji (text) and how many (4)
//	annotations: see annotationSet
//
// place is the sequence modulo AmendedTogether. at is when it was edited or deleted
// last. edit is the companion's message with the newest body, 0 where it is the first
// one, and hash that of its body. The author stands only where a message was deleted
// that counted, earlier edits where it was edited more than once. A group has reactions, a channel has counts.
//
// Of messages that have expired nothing stands there but whose they were. That follows behind
// the others, for each author, in their order:
//
//	64 (1)  author (16)  which (8)
//
// which has a bit for each place.
type AmendedBlock []AmendedMessage

// AmendedMessage is the edits, reactions or deletion of one message.
type AmendedMessage struct {
	Place     uint8
	Flags     uint8
	Kind      parley.Kind // of the message
	Version   parley.Version
	at        int64
	Edit      parley.Seq
	earlier   []parley.Seq // edits before that, oldest first
	hash      uint32
	Author    parley.UserID
	Reactions []Reaction
	Counts    []parley.Reaction // Emoji and Count alone

	annotations     []annotationSet // they have versions of their own
	annotationsSize int             // in the row that was decoded

	expired uint64 // with PlaceExpired: which messages of author have; else 0
}

// PlaceExpired is behind those of messages.
const PlaceExpired = AmendedTogether

// Reaction is one user's reaction to a message.
type Reaction struct {
	User  parley.UserID
	emoji string
	Entry parley.Seq // of the group log; 0 unless the reaction is encrypted
}

// The flags of an amendment.
const (
	FlagDeleted uint8 = 1 << iota
	flagCounted       // it counted as unread before it was deleted
	flagEarlier       // there are edits before the newest

	flagEncryptedEdits     // the edits are entries of the group log
	flagEncryptedReactions // each reaction is stored with its entry
	flagStreamed           // the first edit finished a streamed reply
	flagCard               // the newest edit has a card
	flagAnnotated          // only in the stored flags: annotations follow
)

// The bounds of what may be changed.
const (
	EmojiMax  = 64 // bytes; the longest standard emoji has 35
	EmojiMax1 = 32 // under rules version 1
	EmojisMax = 64 // different ones, for a message of a channel

	// amendmentsMax bounds a row that takes edits or reactions, in bytes. Deletions always
	// fit: there are no more than AmendedTogether. It decided the log, so it never changes.
	amendmentsMax = 1 << 20
)

// Edits is how many there were.
func (list AmendedBlock) Edits() (n int) {
	for i := range list {
		n += list[i].edits()
	}
	return n
}

func (list AmendedBlock) encode() []byte {
	b := []byte{rowAmendments}
	for i := range list {
		a := &list[i]
		if a.Place == PlaceExpired {
			b = AppendU64(append(append(b, a.Place), a.Author[:]...), a.expired)
			continue
		}
		b = append40(append(b, a.Place, a.Flags|flagIf(flagAnnotated, len(a.annotations) > 0), byte(a.Kind)), uint64(a.Version))
		b = AppendU32(append40(AppendU64(b, uint64(a.at)), uint64(a.Edit)), a.hash)
		if a.Flags&flagCounted != 0 {
			b = append(b, a.Author[:]...)
		}
		if a.Flags&flagEarlier != 0 {
			b = AppendVarint(b, uint64(len(a.earlier)))
			for _, s := range a.earlier {
				b = append40(b, uint64(s))
			}
		}
		b = AppendU16(b, uint16(len(a.Reactions)))
		for _, r := range a.Reactions {
			b = AppendText(append(b, r.User[:]...), r.emoji)
			if a.Flags&flagEncryptedReactions != 0 {
				b = append40(b, uint64(r.Entry))
			}
		}
		b = append(b, byte(len(a.Counts)))
		for _, r := range a.Counts {
			b = AppendU32(AppendText(b, r.Emoji), uint32(r.Count))
		}
		if len(a.annotations) > 0 {
			b = appendAnnotations(b, a.annotations)
		}
	}
	return b
}

// DecodeAmendments reads the row of an AmendmentsOf companion.
func DecodeAmendments(b []byte) (list AmendedBlock, err error) {
	d := Decoder{Rest: b}
	what := d.U8()
	for len(d.Rest) > 0 && d.Rest[0] != PlaceExpired && !d.Bad {
		a := AmendedMessage{
			Place: d.U8(), Flags: d.U8(), Kind: parley.Kind(d.U8()), Version: parley.Version(d.u40()),
			at: int64(d.U64()), Edit: parley.Seq(d.u40()), hash: d.U32(),
		}
		if a.Flags&flagCounted != 0 {
			a.Author = d.User()
		}
		if a.Flags&flagEarlier != 0 {
			a.earlier = d.earlier()
		}
		for range d.U16() {
			if d.Bad {
				break
			}
			r := Reaction{User: d.User(), emoji: d.Text()}
			if a.Flags&flagEncryptedReactions != 0 {
				r.Entry = parley.Seq(d.u40())
			}
			a.Reactions = append(a.Reactions, r)
		}
		for range d.U8() {
			a.Counts = append(a.Counts, parley.Reaction{Emoji: d.Text(), Count: int(d.U32())})
		}
		if a.Flags&flagAnnotated != 0 {
			before := len(d.Rest)
			a.annotations = d.annotations()
			a.Flags, a.annotationsSize = a.Flags&^flagAnnotated, before-len(d.Rest)
		}
		unsorted := len(list) > 0 && list[len(list)-1].Place >= a.Place
		d.Bad = d.Bad || a.Place >= AmendedTogether || unsorted
		list = append(list, a)
	}
	for len(d.Rest) > 0 && !d.Bad {
		a := AmendedMessage{Place: d.U8(), Author: d.User(), expired: d.U64()}
		unsorted := len(list) > 0 && list[len(list)-1].Place == PlaceExpired && CompareUsers(list[len(list)-1].Author, a.Author) >= 0
		d.Bad = d.Bad || a.Place != PlaceExpired || a.expired&list.Expired() != 0 || a.expired == 0 || unsorted
		list = append(list, a)
	}
	if what != rowAmendments || d.Bad {
		return nil, fmt.Errorf("%w: invalid amendment row (%d bytes, type %x)", engine.ErrCorrupt, len(b), what)
	}
	return list, nil
}

// earlier reads edits before the newest, of which there are some.
func (d *Decoder) earlier() []parley.Seq {
	n := d.Varint()
	if n == 0 || n > uint64(len(d.Rest)/5) {
		d.Bad = true
		return nil
	}
	list := make([]parley.Seq, n)
	for i := range list {
		list[i] = parley.Seq(d.u40())
	}
	return list
}

// Find is the amendment of a message, or where it would be.
func (list AmendedBlock) Find(s parley.Seq) (int, bool) {
	return slices.BinarySearchFunc(list, uint8(s%AmendedTogether), func(a AmendedMessage, place uint8) int {
		return int(a.Place) - int(place)
	})
}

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

func (a *AmendedMessage) addEdit(edit parley.Seq) {
	if a.Edit != 0 {
		a.Flags |= flagEarlier
		a.earlier = append(a.earlier, a.Edit)
	}
	a.Edit = edit
}

// EditsIn is the companion whose messages are the edits of message s.
func (a *AmendedMessage) EditsIn(c parley.ConversationID, s parley.Seq) parley.ConversationID {
	if a.Flags&flagEncryptedEdits != 0 {
		return GroupLogOf(c)
	}
	return AmendmentsOf(c, s)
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
	if !ok || (r.Quiet && !t.Actor.IsZero()) {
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
	t, root := d.Target(), d.root()
	switch {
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
	switch code := cmp.Or(code, by.Refusal(parley.MayReact, tx.Time())); {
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
	if code := by.Row.checkAmendment(c.Kind, t, c.Body[TargetSize:]); code != parley.OK {
		return refuse(code)
	}
	now := Reaction{User: t.Actor, emoji: emoji}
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

// By is what one user alone has changed about a message; nil for nothing.
func (a *AmendedMessage) By(u, author parley.UserID) *AmendedMessage {
	own := *a
	own.annotations = nil
	own.Reactions = slices.DeleteFunc(slices.Clone(a.Reactions), func(r Reaction) bool { return r.User != u })
	if author != u {
		own.Edit = 0
	}
	if own.Edit == 0 && len(own.Reactions) == 0 {
		return nil
	}
	return &own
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
