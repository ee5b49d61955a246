package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A note is an MLS message between devices. It is an entry of the group log, and nothing else
// refers to it. docs/internals/format/encryption.md specifies the commands and the row.

// NoteMax limits the ciphertext of a note. It is part of the rules, so it never changes.
const NoteMax = 32 << 10

// noteHeaderSize is what remains of an erased note: its conversation and its sender.
const noteHeaderSize = 16 + 16

// Note is the body of a note command.
type Note struct {
	Conversation parley.ConversationID
	From         parley.UserID
	Delivered    parley.Seq // the sender's watermark, which the proposer has looked up
	Data         []byte
}

// AppendTo appends the body of a note command.
func (n *Note) AppendTo(b []byte) []byte {
	return append(append40(AppendActor(b, n.Conversation, n.From), uint64(n.Delivered)), n.Data...)
}

// Note reads one whose data aliases the decoder's bytes.
func (d *Decoder) Note() Note {
	return Note{Conversation: d.Conversation(), From: d.User(), Delivered: parley.Seq(d.u40()), Data: d.take(len(d.Rest))}
}

// NoteCursor is where the next sweep of a group log begins.
type NoteCursor struct {
	Entry parley.Seq // the notes before it are erased; 0 if the log never had one
	At    int64      // when that entry was stored
}

// NoteIndex is the row of a group log. It says which notes are erased, because their bodies
// leave the disk only later.
type NoteIndex struct {
	NoteCursor
	Erased []parley.UserID // the users whose notes are all erased
}

func (x *NoteIndex) encode() []byte {
	b := AppendU64(append40([]byte{rowGroupLog}, uint64(x.Entry)), uint64(x.At))
	for _, u := range x.Erased {
		b = append(b, u[:]...)
	}
	return b
}

func (x *NoteIndex) store(tx *engine.Tx, log *engine.Conversation) {
	b := x.encode()
	copy(tx.Resize(log, len(b)), b)
}

func (d *Decoder) noteCursor() NoteCursor { return NoteCursor{parley.Seq(d.u40()), int64(d.U64())} }

func decodeNoteIndex(row []byte) (x NoteIndex, ok bool) {
	d := Decoder{Rest: row[1:]}
	if len(d.Rest) == 0 {
		return x, true
	}
	x.NoteCursor = d.noteCursor()
	for len(d.Rest) > 0 && !d.Bad {
		x.Erased = append(x.Erased, d.User())
	}
	return x, !d.Bad && x.Entry != 0
}

// NoteIndexIn returns a copy of the row of a group log, which may be nil.
func NoteIndexIn(log *engine.Conversation) (x NoteIndex) {
	if log != nil {
		x, _ = decodeNoteIndex(log.Row()) // CheckConversation has read it
	}
	return x
}

// note appends a note to the group log. Like a handshake, it needs no right to send, and a block
// by the peer does not prevent it.
func (m *Machine) note(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	n := d.Note()
	switch {
	case d.Bad:
		return refuse(parley.BadRequest)
	case len(n.Data) > NoteMax:
		return refuse(parley.TooLarge)
	}
	at, by := conversationOf(tx, c, n.Conversation, n.From)
	if code := by.Commits(); code != parley.OK {
		return refuse(code)
	}
	if code := by.Row.Group().checkCiphertext(n.Conversation, n.Data); code != parley.OK {
		return refuse(code)
	}
	entry := appendEntry(tx, at)
	if log := tx.Conversation(GroupLogOf(n.Conversation)); len(log.Row()) == 1 {
		(&NoteIndex{NoteCursor: NoteCursor{entry, tx.Time()}}).store(tx, log)
	}
	row := Conversation(tx.Alter(at))
	m.changed(tx, n.Conversation, row)
	m.tell(tx, Told{Conversation: n.Conversation, Version: row.Version(), command: c}, row)
	return engine.Result{Version: row.Version()}
}

// NoteErasure is the body of an erase-notes command. The proposer has checked that the entries are notes.
type NoteErasure struct {
	Conversation parley.ConversationID
	User         parley.UserID // who is being erased; zero in a sweep
	Next         NoteCursor    // zero unless it is a sweep
	Entries      []parley.SeqRange
}

// Add includes an entry that follows all that were added before.
func (e *NoteErasure) Add(entry parley.Seq) {
	if n := len(e.Entries); n > 0 && e.Entries[n-1].To+1 == entry {
		e.Entries[n-1].To = entry
	} else {
		e.Entries = append(e.Entries, parley.SeqRange{From: entry, To: entry})
	}
}

// AppendTo appends the body of an erase-notes command.
func (e *NoteErasure) AppendTo(b []byte) []byte {
	b = AppendU64(append40(AppendActor(b, e.Conversation, e.User), uint64(e.Next.Entry)), uint64(e.Next.At))
	b = AppendU16(b, uint16(len(e.Entries)))
	for _, r := range e.Entries {
		b = append40(append40(b, uint64(r.From)), uint64(r.To))
	}
	return b
}

// eraseNotes has notes erased from the disk. Devices are not notified.
func (*Machine) eraseNotes(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	e := NoteErasure{Conversation: d.Conversation(), User: d.User(), Next: d.noteCursor()}
	e.Entries = listOf(&d, 10, func() parley.SeqRange { return parley.SeqRange{From: parley.Seq(d.u40()), To: parley.Seq(d.u40())} })
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	if at, _ := conversationIn(tx, c, e.Conversation); at == nil {
		return refuse(parley.NotMember)
	}
	log := tx.Conversation(GroupLogOf(e.Conversation))
	x := NoteIndexIn(log)
	if x.Entry == 0 || e.Next.Entry > log.Last() {
		return refuse(parley.BadRequest)
	}
	for _, r := range e.Entries {
		tx.Erase(log, r)
	}
	if e.Next.Entry > x.Entry {
		x.NoteCursor = e.Next
	}
	if !e.User.IsZero() && !slices.Contains(x.Erased, e.User) {
		x.Erased = append(x.Erased, e.User)
	}
	x.store(tx, log)
	return engine.Result{}
}
