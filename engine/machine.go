package engine

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// Machine holds the rules. The engine calls it in log order, one command at a
// time, at the first apply. At a replay it calls it from several goroutines, each
// of which has partitions of its own.
type Machine interface {
	// Apply decides a command: it changes rows and links messages through tx,
	// or refuses by a code and changes nothing. It must be a pure function of
	// the command and the rows that tx shows: no clock, no map order, no
	// randomness, no options, no I/O. The command must not be kept.
	//
	// Nor may it depend on the version of the program: what it decides may only change by
	// a logged command that switches it on, or a replay would decide differently from the
	// first time, and undo what was acknowledged.
	Apply(tx *Tx, c *Command) Result

	// Conversation is the one that a command concerns, the only one whose row
	// Apply looks at (but see Companions); ok is false where it concerns none. It follows from the
	// command's kind, version and body. It may be called from any goroutine.
	Conversation(c *Command) (id parley.ConversationID, ok bool)

	// Repeats is how many of the first bytes of a message's body are likely to
	// stand at the beginning of others of its conversation too, such as who
	// wrote it: a segment holds them once. At most 255. It may be called from
	// any goroutine.
	Repeats(c *Command) int

	// Stays is how many of the first bytes of a message's body stay when it is erased (see
	// Tx.Erase): what readers need of it yet, such as who wrote it. It may be called from any
	// goroutine.
	Stays(c *Command) int

	// CheckConversation refuses bytes that are no row of a conversation. They
	// come from a disk, and must not be kept. It may be called from any
	// goroutine.
	CheckConversation(row []byte) error

	// DecodeRow reads what Row.AppendTo wrote. The bytes must not be kept.
	DecodeRow(k Key, b []byte) (Row, error)
}

// Row is a unit of small state of a table other than the conversations'. All of
// them are in memory.
type Row interface {
	// AppendTo appends the row's bytes. Equal rows have equal bytes.
	AppendTo(dst []byte) []byte
}

// Key names a row inside its partition.
type Key struct {
	Table uint8
	A, B  [16]byte
}

// TableConversation is the table of conversations, which are not reached by a
// Key. The other tables are the machine's.
const TableConversation uint8 = 1

// Slot is the place of a row in memory. It is valid while its partition is
// locked: inside Apply and View.
type Slot struct {
	key  Key
	hash uint32 // of key
	next *Slot  // in the same bucket of slots
	row  Row    // nil once removed

	dirty   *head // the head in which the row changed last, if not yet flushed
	dirtyAt int   // where, in dirty.slots
}

// Row is the row, nil where it was removed.
func (s *Slot) Row() Row { return s.row }

// Tx is what a machine sees of one partition while it applies a command.
type Tx struct {
	engine *Engine
	p      *partition
	head   *head
	cmd    Command // being applied
	place  *Conversation
	beside *companions
	offset uint32 // of the record in the head's buffer
	time   int64
	origin uint64
	live   bool

	lsn     wal.LSN
	emitted wal.LSN // of the last command that emitted an event
	events  []Event // emitted during replay and not yet in the outbox
}

// Time is the command's stamp in microseconds, clamped so that it never runs
// backwards in the partition.
func (tx *Tx) Time() int64 { return tx.time }

// Owns reports whether a key belongs to the partition of the command (see
// Engine.Partition). It follows from the number of partitions, which is fixed
// when the store is made.
func (tx *Tx) Owns(tenant parley.TenantID, id [16]byte) bool {
	return tx.engine.Partition(tenant, id) == tx.p.id
}

// Live reports whether the command is applied for the first time. A machine may
// use it for what it tells to the outside, never for what it decides.
func (tx *Tx) Live() bool { return tx.live }

// Origin is that of the command's batch when it is applied for the first time,
// and 0 in a replay. Like Live, it is for what is told, never for what is
// decided.
func (tx *Tx) Origin() uint64 { return tx.origin }

// Conversation is the one of the command, or one of its companions, nil where it was
// not made yet.
func (tx *Tx) Conversation(id parley.ConversationID) *Conversation {
	c := tx.placeOf(id)
	if c.state != present {
		return nil
	}
	return c
}

// ConversationID returns the ID that Machine.Conversation returned for the command, or zero if it returned none.
func (tx *Tx) ConversationID() parley.ConversationID {
	if tx.place == nil {
		return parley.ConversationID{}
	}
	return tx.place.id
}

func (tx *Tx) placeOf(id parley.ConversationID) *Conversation {
	if c := tx.place; c != nil && c.id == id {
		return c
	}
	for _, c := range tx.beside.all() {
		if c.id == id {
			return c
		}
	}
	invariant.Violated("command of kind %d accessed conversation %x, which is not its own", tx.cmd.Kind, id)
	return nil
}

// OnDisk reports whether what a conversation had before this head is in a segment. It
// depends on when heads were flushed: apply must not ask. It is for this module alone,
// where a test proves that asking would be noticed.
func (tx *Tx) OnDisk(c *Conversation) bool {
	newest := c.newest
	if uint64(c.head) == tx.head.number && newest == tx.head.number {
		newest = tx.head.changes.at(c.change).previous
	}
	return newest != 0 && newest < tx.engine.oldest.Load()
}

// Create makes the command's conversation or a companion, of which there must be none. The row
// is copied. It stays for ever: made anew it would give its sequences again, or
// not, depending on what is flushed.
func (tx *Tx) Create(id parley.ConversationID, row []byte) *Conversation {
	if tx.Conversation(id) != nil {
		invariant.Violated("conversation %x created twice", id)
	}
	c := tx.placeOf(id)
	c.state = present
	copy(tx.Resize(c, len(row)), row)
	tx.engine.stats.conversations.Add(1)
	return c
}

// Alter returns the row, which may be changed in place until Apply returns.
func (tx *Tx) Alter(c *Conversation) []byte {
	tx.changed(c)
	return c.Row()
}

// RowMax bounds the row of a conversation: a machine must refuse what would make it
// longer.
const RowMax = segment.RowMax - imageHeaderSize

// Resize is Alter with another length, at most RowMax: the bytes up to the lesser
// length stay, the rest are zero.
func (tx *Tx) Resize(c *Conversation, n int) []byte {
	if n > RowMax {
		invariant.Violated("row is %d bytes, the limit is %d", n, RowMax)
	}
	tx.changed(c)
	tx.head.share(tx.p.id).rowBytes += n - int(c.size)
	return tx.p.conversations.setRow(c, n)
}

// Link gives the command's record the next sequence of the conversation or companion.
// A record is linked once.
func (tx *Tx) Link(c *Conversation, ordinal parley.Ordinal) parley.Seq {
	ch := tx.changed(c)
	if !mutant.On(mutant.SequenceReused) || ch.last > 0 || c.last == 0 {
		c.last++
	}
	tx.head.link(c, ch, tx.offset, ordinal)
	return c.last
}

// changed puts the conversation into the head's changes. If a closed head still
// waits to write its row, that is copied first, as of that closing.
func (tx *Tx) changed(c *Conversation) *change {
	if h := uint64(c.head); h != tx.head.number && h != 0 && h >= tx.engine.oldest.Load() && !mutant.On(mutant.LateCapture) &&
		(c == tx.place || !mutant.On(mutant.CompanionUncaptured)) {
		tx.engine.capture(tx.p, h, c)
	}
	return tx.head.changed(tx.p, c)
}

// Find is the slot of a row, nil where there is none.
func (tx *Tx) Find(k Key) *Slot {
	s := tx.p.slots.find(&k)
	if s == nil || s.row == nil {
		return nil
	}
	return s
}

// Singleton returns the row with the key Key{Table: table}, or nil. It is faster than Find.
func (tx *Tx) Singleton(table uint8) Row { return tx.p.slots.singleton(table) }

// Change returns the row, which may be changed until Apply returns.
func (tx *Tx) Change(s *Slot) Row {
	tx.touch(s)
	return s.row
}

// Insert makes a row. There must be none of its key.
func (tx *Tx) Insert(k Key, r Row) *Slot {
	if k.Table == TableConversation {
		invariant.Violated("insert into the conversation table is not allowed")
	}
	s := tx.p.slots.find(&k)
	if s == nil {
		s = &Slot{key: k}
		tx.p.slots.put(s)
		tx.engine.rowCount.Add(1)
	} else if s.row != nil {
		invariant.Violated("row %x inserted twice", k.A)
	}
	tx.touch(s)
	s.row = r
	return s
}

// Remove takes a row away. Its bytes leave the disk within Options.EraseWithin.
func (tx *Tx) Remove(s *Slot) {
	tx.touch(s)
	tx.head.erases(tx.time)
	s.row = nil
}

// touch puts the row into the head's changes, like changed.
func (tx *Tx) touch(s *Slot) {
	if s.dirty == tx.head {
		return
	}
	if s.dirty != nil {
		s.dirty.slots[s.dirtyAt].capture()
	}
	s.dirty, s.dirtyAt = tx.head, tx.head.addSlot(slotChange{slot: s, partition: tx.p.id})
}

// Touch says that a user's list shows something new of a conversation. It is
// kept by the hour, with a note of the machine's own, at most NoteMax.
func (tx *Tx) Touch(u parley.UserID, c parley.ConversationID, note uint8) {
	if note > NoteMax {
		invariant.Violated("invalid note %d for a list entry", note)
	}
	tx.head.share(tx.p.id).touches.add(u, c, tx.placed(stamp{hour: hourOf(tx.time), note: note}))
}

// NoteMax is the highest note of a line.
const NoteMax = 127

// Leave says that a conversation left a user's list.
func (tx *Tx) Leave(u parley.UserID, c parley.ConversationID) {
	tx.head.share(tx.p.id).touches.add(u, c, tx.placed(stamp{hour: hourOf(tx.time), left: true}))
}
