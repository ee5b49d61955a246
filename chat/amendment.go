package chat

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mutant"
)

// What was changed about the messages of a conversation stands in companions of it (see
// engine.Companions), each for amendedTogether neighbouring sequences, so that a page
// finds it in a few rows, and a message that nobody changed costs nothing. The bodies of
// edits are messages of the companion.
const amendedTogether = 64

// The first byte of a companion's row says what it is. That of a conversation's is its
// version.
const (
	rowAmendments = 'a'
	rowFollower   = 'f'
	rowHidden     = 'h'
)

// companion is the id of a conversation's companion: the first 16 bytes of SHA-256 over
// what it is (1), the conversation (16), and whose (16).
func companion(what byte, c parley.ConversationID, whose [16]byte) parley.ConversationID {
	var in [33]byte
	in[0] = what
	copy(in[1:], c[:])
	copy(in[17:], whose[:])
	sum := sha256.Sum256(in[:])
	return parley.ConversationID(sum[:16])
}

// amendmentsOf is the companion with what was changed about a message.
func amendmentsOf(c parley.ConversationID, s parley.Seq) parley.ConversationID {
	var block [16]byte
	binary.LittleEndian.PutUint64(block[:], uint64(s/amendedTogether))
	return companion(rowAmendments, c, block)
}

// amendments are the row: 'a', and for each message that was changed, in their order:
//
//	place (1)  flags (1)  kind (1)  version (5)  at (8)  edit (5)  hash (4)  author (16)
//	earlier edits: count (varint), each (5)
//	reactions: count (2), each user (16) and emoji (text)
//	counts: count (1), each emoji (text) and how many (4)
//
// place is the sequence modulo amendedTogether. at is when it was edited or deleted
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
type amendments []amendment

type amendment struct {
	place     uint8
	flags     uint8
	kind      parley.Kind // of the message
	version   parley.Version
	at        int64
	edit      parley.Seq
	earlier   []parley.Seq // edits before that, oldest first
	hash      uint32
	author    parley.UserID
	reactions []reaction
	counts    []parley.Reaction // Emoji and Count alone

	expired uint64 // with placeExpired: which messages of author have; else 0
}

// placeExpired is behind those of messages.
const placeExpired = amendedTogether

type reaction struct {
	user  parley.UserID
	emoji string
	entry parley.Seq // of the group log; 0 unless the reaction is encrypted
}

// The flags of an amendment.
const (
	flagDeleted uint8 = 1 << iota
	flagCounted       // it counted as unread before it was deleted
	flagEarlier       // there are edits before the newest

	flagEncryptedEdits     // the edits are entries of the group log
	flagEncryptedReactions // each reaction is stored with its entry
)

// The bounds of what may be changed.
const (
	emojiMax  = 64 // bytes; the longest standard emoji has 35
	emojiMax1 = 32 // under rules version 1
	emojisMax = 64 // different ones, for a message of a channel

	// amendmentsMax bounds a row that takes edits or reactions, in bytes. Deletions always
	// fit: there are no more than amendedTogether. It decided the log, so it never changes.
	amendmentsMax = 1 << 20
)

// edits is how many there were.
func (list amendments) edits() (n int) {
	for i := range list {
		if list[i].edit != 0 {
			n += 1 + len(list[i].earlier)
		}
	}
	return n
}

func (list amendments) encode() []byte {
	b := []byte{rowAmendments}
	for i := range list {
		a := &list[i]
		if a.place == placeExpired {
			b = appendU64(append(append(b, a.place), a.author[:]...), a.expired)
			continue
		}
		b = append40(append(b, a.place, a.flags, byte(a.kind)), uint64(a.version))
		b = appendU32(append40(appendU64(b, uint64(a.at)), uint64(a.edit)), a.hash)
		if a.flags&flagCounted != 0 {
			b = append(b, a.author[:]...)
		}
		if a.flags&flagEarlier != 0 {
			b = appendVarint(b, uint64(len(a.earlier)))
			for _, s := range a.earlier {
				b = append40(b, uint64(s))
			}
		}
		b = appendU16(b, uint16(len(a.reactions)))
		for _, r := range a.reactions {
			b = appendText(append(b, r.user[:]...), r.emoji)
			if a.flags&flagEncryptedReactions != 0 {
				b = append40(b, uint64(r.entry))
			}
		}
		b = append(b, byte(len(a.counts)))
		for _, r := range a.counts {
			b = appendU32(appendText(b, r.Emoji), uint32(r.Count))
		}
	}
	return b
}

func decodeAmendments(b []byte) (list amendments, err error) {
	d := decoder{b: b}
	what := d.u8()
	for len(d.b) > 0 && d.b[0] != placeExpired && !d.bad {
		a := amendment{
			place: d.u8(), flags: d.u8(), kind: parley.Kind(d.u8()), version: parley.Version(d.u40()),
			at: int64(d.u64()), edit: parley.Seq(d.u40()), hash: d.u32(),
		}
		if a.flags&flagCounted != 0 {
			a.author = d.user()
		}
		if a.flags&flagEarlier != 0 {
			a.earlier = d.earlier()
		}
		for range d.u16() {
			if d.bad {
				break
			}
			r := reaction{user: d.user(), emoji: d.text()}
			if a.flags&flagEncryptedReactions != 0 {
				r.entry = parley.Seq(d.u40())
			}
			a.reactions = append(a.reactions, r)
		}
		for range d.u8() {
			a.counts = append(a.counts, parley.Reaction{Emoji: d.text(), Count: int(d.u32())})
		}
		d.bad = d.bad || a.place >= amendedTogether || len(list) > 0 && list[len(list)-1].place >= a.place
		list = append(list, a)
	}
	for len(d.b) > 0 && !d.bad {
		a := amendment{place: d.u8(), author: d.user(), expired: d.u64()}
		d.bad = d.bad || a.place != placeExpired || a.expired&list.expired() != 0 || a.expired == 0 ||
			len(list) > 0 && list[len(list)-1].place == placeExpired && compareUsers(list[len(list)-1].author, a.author) >= 0
		list = append(list, a)
	}
	if what != rowAmendments || d.bad {
		return nil, fmt.Errorf("%w: invalid amendment row (%d bytes, type %x)", engine.ErrCorrupt, len(b), what)
	}
	return list, nil
}

// earlier reads edits before the newest, of which there are some.
func (d *decoder) earlier() []parley.Seq {
	n := d.varint()
	if n == 0 || n > uint64(len(d.b)/5) {
		d.bad = true
		return nil
	}
	list := make([]parley.Seq, n)
	for i := range list {
		list[i] = parley.Seq(d.u40())
	}
	return list
}

// find is the amendment of a message, or where it would be.
func (list amendments) find(s parley.Seq) (int, bool) {
	return slices.BinarySearchFunc(list, uint8(s%amendedTogether), func(a amendment, place uint8) int { return int(a.place) - int(place) })
}

// change is an amendment on its way through apply.
type change struct {
	at   *engine.Conversation // the companion, nil where it is to be made
	id   parley.ConversationID
	list amendments
	*amendment
}

// blockOf finds what was changed about a message and its neighbours.
func blockOf(tx *engine.Tx, c parley.ConversationID, s parley.Seq) change {
	x := change{id: amendmentsOf(c, s)}
	if x.at = tx.Conversation(x.id); x.at != nil {
		x.list, _ = decodeAmendments(x.at.Row()) // CheckConversation has read it
	}
	return x
}

// changeOf finds what was changed about a message, to change it.
func changeOf(tx *engine.Tx, c parley.ConversationID, s parley.Seq) change {
	x := blockOf(tx, c, s)
	i, ok := x.list.find(s)
	if !ok {
		x.list = slices.Insert(x.list, i, amendment{place: uint8(s % amendedTogether)})
	}
	x.amendment = &x.list[i]
	return x
}

// gone reports whether the message was deleted for everyone, or has expired.
func (x *change) gone(s parley.Seq) bool { return x.flags&flagDeleted != 0 || x.expired(s) }

func (x *change) expired(s parley.Seq) bool { return x.list.expired()&(1<<(s%amendedTogether)) != 0 }

// fits reports whether the row has room for so many bytes more.
func (x *change) fits(more int) bool { return x.at == nil || len(x.at.Row())+more <= amendmentsMax }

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

func (a *amendment) addEdit(edit parley.Seq) {
	if a.edit != 0 {
		a.flags |= flagEarlier
		a.earlier = append(a.earlier, a.edit)
	}
	a.edit = edit
}

// editsIn is the companion whose messages are the edits of message s.
func (a *amendment) editsIn(c parley.ConversationID, s parley.Seq) parley.ConversationID {
	if a.flags&flagEncryptedEdits != 0 {
		return groupLogOf(c)
	}
	return amendmentsOf(c, s)
}

// target is what a command says of the message that it is about: facts that stand, so
// that whoever proposes it can look them up.
//
//	conversation (16) actor (16) seq (8) author (16) at (8) kind (1)
//
// A deletion whose actor is zero is the operator's.
type target struct {
	conversation parley.ConversationID
	actor        parley.UserID
	seq          parley.Seq
	author       parley.UserID
	at           int64
	kind         parley.Kind
}

func appendTarget(b []byte, t *target) []byte {
	b = appendU64(appendActor(b, t.conversation, t.actor), uint64(t.seq))
	return append(appendU64(append(b, t.author[:]...), uint64(t.at)), byte(t.kind))
}

const targetSize = 16 + 16 + 8 + 16 + 8 + 1

func (d *decoder) target() target {
	return target{
		conversation: d.conversation(), actor: d.user(), seq: parley.Seq(d.u64()),
		author: d.user(), at: int64(d.u64()), kind: parley.Kind(d.u8()),
	}
}

// amends finds the conversation, the actor and what was changed about the target, for a
// command that changes more.
func amends(tx *engine.Tx, c *engine.Command, t *target) (*engine.Conversation, member, change, parley.Code) {
	at, by := conversationOf(tx, c, t.conversation, t.actor)
	switch {
	case by.none():
		return nil, member{}, change{}, parley.NotMember
	case t.seq == 0 || t.seq > at.Last() || !t.kind.BySender() || !by.belongsAt(t.seq):
		return nil, member{}, change{}, parley.BadRequest
	}
	switch x := changeOf(tx, t.conversation, t.seq); {
	case x.expired(t.seq):
		return at, by, x, parley.TooLate
	case by.row.full() || by.flag(flagBlocks):
		return nil, member{}, change{}, parley.NotAllowed
	case x.flags&flagDeleted != 0:
		return at, by, x, parley.TooLate
	default:
		return at, by, x, parley.OK
	}
}

// belongsAt reports whether a message is his to see.
func (m member) belongsAt(s parley.Seq) bool {
	for i := range m.intervals() {
		if r := m.interval(i); s >= r.From && (r.To == 0 || s <= r.To) {
			return true
		}
	}
	return false
}

// edit gives a message of the actor's own another body.
func (m *Machine) edit(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	t := d.target()
	if d.bad {
		return refuse(parley.BadRequest)
	}
	s := m.obeyed(tx)
	at, by, x, code := amends(tx, c, &t)
	switch {
	case code != parley.OK:
		return refuse(code)
	case t.author != t.actor || !by.may(toSend): // or it would be a way to send
		return refuse(parley.NotAllowed)
	case s.refuseBlocked && by.isBlocked():
		return refuse(parley.Blocked)
	case len(d.b) > int(s.bodyMax):
		return refuse(parley.TooLarge)
	case over(tx, t.at, s.editWindow):
		return refuse(parley.TooLate)
	}
	hash := bodyHash(d.b)
	if x.edit != 0 && x.hash == hash {
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	if code := by.row.checkAmendment(c.Kind, &t, d.b); code != parley.OK {
		return refuse(code)
	}
	if !x.fits(amendedTogether) {
		return refuse(parley.TooLarge)
	}
	x.hash, x.amendment.at = hash, tx.Time()
	if c.Kind == kindEncryptedEdit {
		x.flags |= flagEncryptedEdits
		x.addEdit(appendEntry(tx, at))
	}
	return m.amended(tx, at, &x, c, &t, c.Kind == kindEdit)
}

// over reports whether the time for changing a message is over; 0 seconds are for ever.
func over(tx *engine.Tx, at int64, seconds uint32) bool {
	return seconds != 0 && tx.Time()-at > int64(seconds)*1_000_000
}

// delete takes a message away for everyone: its author's own, or another's in the view
// of an admin. It keeps its sequence.
func (m *Machine) delete(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	t := d.target()
	switch {
	case !d.whole():
		return refuse(parley.BadRequest)
	case t.actor.IsZero():
		return m.deleteAny(tx, c, &t)
	}
	at, by, x, code := amends(tx, c, &t)
	switch {
	case code == parley.TooLate && x.flags&flagDeleted != 0:
		return engine.Result{Repeat: true, Version: by.row.version()}
	case code != parley.OK:
		return refuse(code)
	case t.author != t.actor && !by.may(toDelete):
		return refuse(parley.NotAllowed)
	case t.author == t.actor && !by.may(toDelete) && over(tx, t.at, m.obeyed(tx).deleteWindow):
		return refuse(parley.TooLate)
	}
	return m.deleted(tx, at, &x, c, &t)
}

// deleteAny takes away what the operator wants gone: any message of his tenant, whoever
// wrote it, and whenever. His commands have no actor.
func (m *Machine) deleteAny(tx *engine.Tx, c *engine.Command, t *target) engine.Result {
	at, row := conversationIn(tx, c, t.conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case t.seq == 0 || t.seq > at.Last() || !t.kind.BySender():
		return refuse(parley.BadRequest)
	}
	switch x := changeOf(tx, t.conversation, t.seq); {
	case x.expired(t.seq):
		return refuse(parley.TooLate)
	case row.full():
		return refuse(parley.NotAllowed)
	case x.flags&flagDeleted != 0:
		return engine.Result{Repeat: true, Version: row.version()}
	default:
		return m.deleted(tx, at, &x, c, t)
	}
}

// deleted ends a deletion that is allowed.
func (m *Machine) deleted(tx *engine.Tx, at *engine.Conversation, x *change, c *engine.Command, t *target) engine.Result {
	tx.Erase(at, parley.SeqRange{From: t.seq, To: t.seq})
	x.eraseEdits(tx, t.conversation, t.seq)
	*x.amendment = amendment{place: x.place, flags: flagDeleted, at: tx.Time()}
	if t.kind.Counts() {
		x.flags, x.author = flagDeleted|flagCounted, t.author
	}
	uncount(tx, at, t)
	return m.amended(tx, at, x, c, t, false)
}

// eraseEdits has the bodies that a message was given leave the disk, and its encrypted reactions. The
// first body is not among them.
func (x *change) eraseEdits(tx *engine.Tx, c parley.ConversationID, s parley.Seq) {
	for _, r := range x.reactions {
		eraseEntry(tx, c, r.entry)
	}
	if x.edit == 0 {
		return
	}
	edits := tx.Conversation(x.editsIn(c, s))
	for _, edit := range append(x.earlier, x.edit) {
		tx.Erase(edits, parley.SeqRange{From: edit, To: edit})
	}
}

// uncount has a message that is gone count no longer as unread, and mention nobody.
func uncount(tx *engine.Tx, at *engine.Conversation, t *target) {
	row := conversation(tx.Alter(at))
	row.deleted(t.seq)
	free := 0
	for i := range row.members() {
		who := row.place(i)
		if who.role() == 0 || who.read() >= t.seq {
			continue
		}
		if who.user() != t.author && who.belongsAt(t.seq) && !mutant.On(mutant.DeletionNotCounted) {
			who.setGone(who.gone() + 1)
		}
		if n := who.mentionsUpTo(t.seq); n > 0 && n > who.mentionsUpTo(t.seq-1) {
			free += who.forgetMentions(n-1, n)
		}
	}
	if free > 0 {
		tx.Resize(at, len(row)-free)
	}
}

// react answers a message with an emoji, in place of the one before; an empty one takes
// it back.
func (m *Machine) react(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	t, emoji := d.target(), d.text()
	if !d.whole() || len(emoji) > emojiMax || len(emoji) > emojiMax1 && !enabled(tx, rules2) {
		return refuse(parley.BadRequest)
	}
	if t.conversation.IsChannel() {
		return m.reactInChannel(tx, c, &t, emoji)
	}
	return m.setReaction(tx, c, &t, emoji)
}

// setReaction is react in a direct conversation or a group.
func (m *Machine) setReaction(tx *engine.Tx, c *engine.Command, t *target, emoji string) engine.Result {
	at, by, x, code := amends(tx, c, t)
	switch {
	case code != parley.OK:
		return refuse(code)
	case !by.may(toReact):
		return refuse(parley.NotAllowed)
	case m.obeyed(tx).refuseBlocked && by.isBlocked():
		return refuse(parley.Blocked)
	case emoji != "" && !x.fits(amendedTogether+len(emoji)):
		return refuse(parley.TooLarge)
	}
	i := slices.IndexFunc(x.reactions, func(r reaction) bool { return r.user == t.actor })
	if i < 0 && emoji == "" || i >= 0 && x.reactions[i].emoji == emoji {
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	if code := by.row.checkAmendment(c.Kind, t, c.Body[targetSize:]); code != parley.OK {
		return refuse(code)
	}
	now := reaction{user: t.actor, emoji: emoji}
	if c.Kind == kindEncryptedReact && emoji != "" {
		x.flags |= flagEncryptedReactions
		now.entry = appendEntry(tx, at)
	}
	if i >= 0 {
		eraseEntry(tx, t.conversation, x.reactions[i].entry)
	}
	switch {
	case i < 0:
		x.reactions = append(x.reactions, now)
	case emoji == "":
		x.reactions = slices.Delete(x.reactions, i, i+1)
	default:
		x.reactions[i] = now
	}
	return m.amended(tx, at, &x, c, t, false)
}

// amended ends a change of a message.
func (m *Machine) amended(tx *engine.Tx, at *engine.Conversation, x *change, c *engine.Command, t *target, link bool) engine.Result {
	row := conversation(tx.Alter(at))
	m.changed(tx, t.conversation, row)
	row.setAmended(row.version())
	x.version, x.kind = row.version(), t.kind
	x.store(tx, link)
	if x.flags&flagDeleted != 0 {
		row = showBlockers(tx, at, t.seq)
	}
	m.tellAmended(tx, t, x, c, row)
	return engine.Result{Version: row.version()}
}
