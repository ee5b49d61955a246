package audit

import (
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Record describes one request, or one change of an API key.
type Record struct {
	Seq parley.Seq // in its row; set by a read
	At  time.Time  // likewise

	KeyID, KeyName string
	Moderator      parley.UserID // in place of a key
	Address        string
	Operation      string
	Conversation   parley.ConversationID
	Users          []parley.UserID
	Item           string // another target, such as "report 3"
	Status         uint16 // 0 if it is unknown

	Returned []parley.ConversationID // set by a read; see Log.Returned
}

// The types of entry. Types 1, 2 and 6 are in a tenant's row, and the others in an index.
const (
	typeRecord     = 1
	typeOutcome    = 2
	typeTenant     = 3
	typeKeyCreated = 4
	typeKeyRevoked = 5
	typeReturned   = 6
)

// entry is a message of an audit row:
//
//	type (1)  of (varint)  status (2)  key ID, key name, address, operation, item (text each)  conversation (16)  users  [moderator (16)]
//
// One of typeReturned ends with conversations (16 each) in place of the moderator.
type entry struct {
	Record
	typ    uint8
	of     parley.Seq      // the record that the entry adds to
	tenant parley.TenantID // in the command's header
}

// command returns the body of the command that adds the entry to a row.
func (e *entry) command(row parley.ConversationID) []byte {
	b := rules.AppendU16(rules.AppendVarint(append(row[:], e.typ), uint64(e.of)), e.Status)
	for _, text := range []string{e.KeyID, e.KeyName, e.Address, e.Operation, e.Item} {
		b = rules.AppendText(b, text)
	}
	b = rules.AppendU16(append(b, e.Conversation[:]...), uint16(len(e.Users)))
	for _, u := range e.Users {
		b = append(b, u[:]...)
	}
	if !e.Moderator.IsZero() {
		b = append(b, e.Moderator[:]...)
	}
	for _, c := range e.Returned {
		b = append(b, c[:]...)
	}
	return b
}

// decode reads an entry. An erased one has the type 0.
func decode(m *engine.Message) (entry, error) {
	e := entry{Record: Record{Seq: m.Seq, At: rules.TimeOf(m.Time)}, tenant: m.Tenant}
	if m.Erased {
		return e, nil
	}
	d := rules.Decoder{Rest: m.Body}
	d.Conversation()
	e.typ, e.of, e.Status = d.U8(), parley.Seq(d.Varint()), d.U16()
	e.KeyID, e.KeyName, e.Address, e.Operation, e.Item = d.Text(), d.Text(), d.Text(), d.Text(), d.Text()
	e.Conversation, e.Users = d.Conversation(), d.Users()
	for e.typ == typeReturned && len(d.Rest) > 0 && !d.Bad {
		e.Returned = append(e.Returned, d.Conversation())
	}
	if len(d.Rest) >= len(e.Moderator) {
		e.Moderator = d.User()
	}
	if d.Bad {
		return e, fmt.Errorf("%w: cannot decode audit entry %d", engine.ErrCorrupt, m.Seq)
	}
	return e, nil
}
