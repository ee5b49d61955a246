package rules

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Audit entries are the messages of rows without members. Apply does not read them.
// docs/internals/format/audit.md specifies the rows, the commands and the entries.

const (
	// rowAudit starts the row. The sequence of the last expired entry follows.
	rowAudit     = 'u'
	auditRowSize = 1 + 8

	// auditHeaderSize is what precedes an entry in its command, and remains when it is erased: the row's ID.
	auditHeaderSize = 16

	auditEntryMax = 48 << 10
)

// AuditOf names the row with a tenant's audit records in a partition.
func AuditOf(t parley.TenantID, p parley.PartitionID) parley.ConversationID { return auditID(t, p, 0) }

// AuditIndexOf names the row that lists a partition's audited tenants and API keys. It never expires.
func AuditIndexOf(p parley.PartitionID) parley.ConversationID { return auditID(0, p, 1) }

func auditID(t parley.TenantID, p parley.PartitionID, index byte) parley.ConversationID {
	whose := [16]byte{6: index}
	binary.LittleEndian.PutUint32(whose[:], uint32(t))
	binary.LittleEndian.PutUint16(whose[4:], uint16(p))
	return CompanionID(rowAudit, parley.ConversationID{}, whose)
}

func checkAudit(row []byte) error {
	if len(row) != auditRowSize {
		return fmt.Errorf("%w: invalid audit row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return nil
}

// AuditEntries returns the entries of a row, which may be nil, that have not expired.
func AuditEntries(at *engine.Conversation) parley.SeqRange {
	if at == nil {
		return parley.SeqRange{From: 1}
	}
	return parley.SeqRange{From: parley.Seq(binary.LittleEndian.Uint64(at.Row()[1:])) + 1, To: at.Last()}
}

func (*Machine) audit(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id := d.Conversation()
	otherRow := id != AuditOf(c.Tenant, c.Partition) && id != AuditIndexOf(c.Partition)
	if d.Bad || len(d.Rest) == 0 || len(d.Rest) > auditEntryMax || otherRow {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if at == nil {
		at = tx.Create(id, AppendU64([]byte{rowAudit}, 0))
	}
	return engine.Result{Seq: tx.Link(at, 0)}
}

func (*Machine) expireAudit(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, through := d.Conversation(), parley.Seq(d.U64())
	if !d.Whole() || id != AuditOf(c.Tenant, c.Partition) {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	kept := AuditEntries(at)
	switch {
	case through > kept.To:
		return refuse(parley.BadRequest)
	case through < kept.From:
		return engine.Result{Repeat: true}
	}
	binary.LittleEndian.PutUint64(tx.Alter(at)[1:], uint64(through))
	tx.Erase(at, parley.SeqRange{From: kept.From, To: through})
	return engine.Result{}
}
