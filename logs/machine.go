package logs

import (
	"bytes"
	"fmt"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The codes with which the machine refuses a command.
const (
	codeConflict  = parley.RetryInOrder  // Result.Seq is the log's last sequence
	codeCollision = parley.AlreadyExists // the ID belongs to another name
)

// machine is the engine.Machine of a store. Each log is one of the engine's conversations.
type machine struct {
	id func(name []byte) parley.ConversationID

	// These inform readers. No result depends on them.
	followers followers
	trims     atomic.Uint64
}

// ExclusiveStoreName makes the engine keep this machine's stores apart from all others.
func (*machine) ExclusiveStoreName() string { return "logs" }

// Apply implements engine.Machine.
func (m *machine) Apply(tx *engine.Tx, c *engine.Command) engine.Result {
	name, seq, _, ok := parseBody(c)
	if !ok {
		return engine.Result{Code: parley.Unsupported}
	}
	id := tx.ConversationID()
	log := tx.Conversation(id)
	var last parley.Seq
	if log != nil {
		if !bytes.Equal(row(log.Row()).name(), name) {
			return engine.Result{Code: codeCollision}
		}
		last = log.Last()
	}
	conditional := c.Kind == kindAppendIf || hasTag(c.Kind)
	switch {
	case conditional && parley.Seq(seq) != last,
		c.Kind == kindChainNext && (log == nil || !row(log.Row()).tagIs(tagOf(c)-1)):
		return engine.Result{Code: codeConflict, Seq: last}
	case c.Kind == kindAppend || conditional:
		if log == nil {
			var empty [rowHeaderSize + MaxNameSize]byte
			log = tx.Create(id, append(empty[:rowHeaderSize], name...))
		} else if row(log.Row()).deleted() {
			row(tx.Alter(log)).setDeleted(false)
		}
		if hasTag(c.Kind) {
			row(tx.Resize(log, rowHeaderSize+len(name)+tagSize)).setTag(tagOf(c))
		}
		m.followers.wake(name) // they cannot read the log before Apply returns
		return engine.Result{Seq: tx.Link(log, parley.Ordinal(last+1))}
	case log == nil:
	case c.Kind == kindTrim:
		m.trim(tx, log, min(parley.Seq(seq), last))
	case c.Kind == kindDelete:
		m.trim(tx, log, last)
		row(tx.Alter(log)).setDeleted(true)
	}
	return engine.Result{}
}

func (m *machine) trim(tx *engine.Tx, log *engine.Conversation, through parley.Seq) {
	if trimmed := parley.Seq(row(log.Row()).trimmed()); through > trimmed {
		row(tx.Alter(log)).setTrimmed(uint64(through))
		tx.Erase(log, parley.SeqRange{From: trimmed + 1, To: through})
		m.trims.Add(1)
	}
}

// Conversation implements engine.Machine.
func (m *machine) Conversation(c *engine.Command) (parley.ConversationID, bool) {
	name, _, _, ok := parseBody(c)
	return m.id(name), ok
}

// Repeats implements engine.Machine: all records of a log begin with its name.
func (*machine) Repeats(c *engine.Command) int {
	name, _, _, ok := parseBody(c)
	if !ok {
		return 0
	}
	return min(1+len(name), 255)
}

// Stays implements engine.Machine: nothing of an erased body is needed.
func (*machine) Stays(*engine.Command) int { return 0 }

// CheckConversation implements engine.Machine.
func (*machine) CheckConversation(b []byte) error {
	if !row(b).valid() {
		return fmt.Errorf("%w: invalid row of a log (%d bytes)", engine.ErrCorrupt, len(b))
	}
	return nil
}

// DecodeRow implements engine.Machine. There are no other tables.
func (*machine) DecodeRow(k engine.Key, _ []byte) (engine.Row, error) {
	return nil, fmt.Errorf("%w: row belongs to unknown table %d", engine.ErrCorrupt, k.Table)
}
