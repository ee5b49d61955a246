package logs

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The kinds of command. docs/internals/format/logs.md specifies them.
const (
	kindAppend   = 1
	kindAppendIf = 2
	kindTrim     = 3
	kindDelete   = 4

	// A chain is the conditional appends of one batch to one log, if there are several. Their tags count up from a
	// random number, and the row keeps the last one that succeeded.
	kindChainFirst = 5
	kindChainNext  = 6

	commandVersion = 1
)

// hashName returns the ID under which the engine stores a log.
func hashName(name []byte) parley.ConversationID {
	sum := sha256.Sum256(name)
	return parley.ConversationID(sum[:16])
}

// command is a change to one log. Its body is:
//
//	length of the name (1) | name | seq (8, if the kind has one) | tag (8, in a chain) | data
type command struct {
	kind uint8
	name string
	seq  uint64
	data []byte
	tag  uint64
}

func hasSeq(kind uint8) bool { return kind == kindAppendIf || kind == kindTrim || hasTag(kind) }
func hasTag(kind uint8) bool { return kind == kindChainFirst || kind == kindChainNext }

// tagOf returns the tag of a command that parseBody accepts, or 0 if it has none.
func tagOf(c *engine.Command) uint64 {
	if !hasTag(c.Kind) {
		return 0
	}
	return binary.LittleEndian.Uint64(c.Body[1+int(c.Body[0])+8:])
}

func (c *command) appendBody(b []byte) []byte {
	b = append(append(b, byte(len(c.name))), c.name...)
	if hasSeq(c.kind) {
		b = binary.LittleEndian.AppendUint64(b, c.seq)
		if hasTag(c.kind) {
			b = binary.LittleEndian.AppendUint64(b, c.tag)
		}
	}
	return append(b, c.data...)
}

// parseBody returns the fields of a command, which point into its body.
func parseBody(c *engine.Command) (name []byte, seq uint64, data []byte, ok bool) {
	b := c.Body
	if c.Kind < kindAppend || c.Kind > kindChainNext || c.Version != commandVersion || len(b) == 0 || b[0] == 0 || len(b) <= int(b[0]) {
		return nil, 0, nil, false
	}
	name, data = b[1:1+int(b[0])], b[1+int(b[0]):]
	if !hasSeq(c.Kind) {
		return name, 0, data, true
	}
	fixed := 8
	if hasTag(c.Kind) {
		fixed += tagSize
	}
	if len(data) < fixed {
		return nil, 0, nil, false
	}
	return name, binary.LittleEndian.Uint64(data), data[fixed:], true
}

// row is the state of a log, apart from its last sequence, which the engine keeps:
//
//	highest trimmed sequence (8) | flags (1) | name | tag (8, with flagTagged)
type row []byte

const (
	rowHeaderSize = 9
	tagSize       = 8

	flagDeleted = 1
	flagTagged  = 2
)

func (r row) trimmed() uint64 { return binary.LittleEndian.Uint64(r) }
func (r row) deleted() bool   { return r[8]&flagDeleted != 0 }
func (r row) name() []byte    { return r[rowHeaderSize:r.nameEnd()] }
func (r row) tagged() bool    { return r[8]&flagTagged != 0 }

func (r row) nameEnd() int {
	if r.tagged() {
		return len(r) - tagSize
	}
	return len(r)
}

func (r row) tagIs(tag uint64) bool {
	return r.tagged() && binary.LittleEndian.Uint64(r[r.nameEnd():]) == tag
}

// setTag needs a row with room for the tag after its name.
func (r row) setTag(tag uint64) {
	r[8] |= flagTagged
	binary.LittleEndian.PutUint64(r[r.nameEnd():], tag)
}

func (r row) valid() bool {
	return len(r) > rowHeaderSize && r.nameEnd() > rowHeaderSize && len(r.name()) <= MaxNameSize && r[8] <= flagDeleted|flagTagged
}

func (r row) setTrimmed(seq uint64) { binary.LittleEndian.PutUint64(r, seq) }

func (r row) setDeleted(deleted bool) {
	r[8] &^= flagDeleted
	if deleted {
		r[8] |= flagDeleted
	}
}
