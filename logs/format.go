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

	commandVersion = 1
)

// hashName returns the ID under which the engine stores a log.
func hashName(name []byte) parley.ConversationID {
	sum := sha256.Sum256(name)
	return parley.ConversationID(sum[:16])
}

// command is a change to one log. Its body is:
//
//	length of the name (1) | name | seq (8, if the kind has one) | data
type command struct {
	kind uint8
	name string
	seq  uint64
	data []byte
}

func hasSeq(kind uint8) bool { return kind == kindAppendIf || kind == kindTrim }

func (c *command) appendBody(b []byte) []byte {
	b = append(append(b, byte(len(c.name))), c.name...)
	if hasSeq(c.kind) {
		b = binary.LittleEndian.AppendUint64(b, c.seq)
	}
	return append(b, c.data...)
}

// parseBody returns the fields of a command, which point into its body.
func parseBody(c *engine.Command) (name []byte, seq uint64, data []byte, ok bool) {
	b := c.Body
	if c.Kind < kindAppend || c.Kind > kindDelete || c.Version != commandVersion || len(b) == 0 || b[0] == 0 || len(b) <= int(b[0]) {
		return nil, 0, nil, false
	}
	name, data = b[1:1+int(b[0])], b[1+int(b[0]):]
	if !hasSeq(c.Kind) {
		return name, 0, data, true
	}
	if len(data) < 8 {
		return nil, 0, nil, false
	}
	return name, binary.LittleEndian.Uint64(data), data[8:], true
}

// row is the state of a log, apart from its last sequence, which the engine keeps:
//
//	highest trimmed sequence (8) | deleted (1) | name
type row []byte

const rowHeaderSize = 9

func (r row) trimmed() uint64 { return binary.LittleEndian.Uint64(r) }
func (r row) deleted() bool   { return r[8] == 1 }
func (r row) name() []byte    { return r[rowHeaderSize:] }

func (r row) valid() bool {
	return len(r) > rowHeaderSize && len(r.name()) <= MaxNameSize && r[8] <= 1
}

func (r row) setTrimmed(seq uint64) { binary.LittleEndian.PutUint64(r, seq) }

func (r row) setDeleted(deleted bool) {
	r[8] = 0
	if deleted {
		r[8] = 1
	}
}
