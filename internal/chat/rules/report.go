package rules

import (
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Report is the body of a report command.
type Report struct {
	By           parley.UserID
	Conversation parley.ConversationID
	Messages     []parley.Seq
	Reason       string
	Refs         []CopyRef // none, or one for each of Messages
}

// The bounds of a report.
const (
	ReportedMax = 20
	ReasonMax   = 1000 // characters

	// reportHeaderSize is what stays of a report whose reason is erased.
	reportHeaderSize = 3 * 16
)

// rowReports is the first byte of a row: that of the conversation in which the
// reports of a tenant stand. It has no members, so nobody reads it but Reports.
const rowReports = 'r'

// ReportsOf returns the ID of the conversation that stores a tenant's reports.
func ReportsOf(t parley.TenantID) parley.ConversationID {
	var whose [16]byte
	binary.LittleEndian.PutUint32(whose[:], uint32(t))
	return CompanionID(rowReports, parley.ConversationID{}, whose)
}

func checkReports(row []byte) error {
	_, err := DecodeClosedReports(row)
	return err
}

// report writes a report down.
func (m *Machine) report(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id := d.Conversation()
	if r, ok := d.Report(); !ok || len(r.Reason) > textLimit(tx, ReasonMax) ||
		(r.Refs != nil && !enabled(tx, Version2)) || id != ReportsOf(c.Tenant) {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if at == nil {
		at = tx.Create(id, []byte{rowReports})
	}
	return engine.Result{Seq: tx.Link(at, 0)}
}

// AppendReport appends the body of a report command.
func AppendReport(b []byte, t parley.TenantID, r *Report) []byte {
	b = AppendActor(b, ReportsOf(t), r.By)
	b = AppendLongText(append(b, r.Conversation[:]...), r.Reason)
	b = append(b, byte(len(r.Messages)))
	for _, s := range r.Messages {
		b = AppendVarint(b, uint64(s))
	}
	for _, ref := range r.Refs {
		b = append(AppendVarint(b, uint64(ref.Seq)), ref.Author[:]...)
	}
	return b
}

// Report reads what stands behind the id.
func (d *Decoder) Report() (r Report, ok bool) {
	r = Report{By: d.User(), Conversation: d.Conversation(), Reason: d.LongText()}
	n := int(d.U8())
	if n == 0 || n > ReportedMax {
		return r, false
	}
	for range n {
		r.Messages = append(r.Messages, parley.Seq(d.Varint()))
	}
	if len(d.Rest) > 0 {
		for range n {
			r.Refs = append(r.Refs, CopyRef{parley.Seq(d.Varint()), d.User()})
		}
	}
	return r, d.Whole()
}

// HoldsCopies reports whether a conversation is an internal group with copies of reported messages.
func HoldsCopies(c parley.ConversationID) bool { return c[6]>>4 == 5 }

// CopyRef says where the copy of a reported message is. Its sequence is 0 if there is none.
type CopyRef struct {
	Seq    parley.Seq
	Author parley.UserID
}

// CopiesOf returns the group with the copies of an author's messages. Only these groups have UUIDs of version 5.
func CopiesOf(author parley.UserID) parley.ConversationID {
	id := CompanionID('c', parley.ConversationID{}, author)
	id[6] = id[6]&0x0f | 0x50
	return id
}

// Target names the copy for a deletion by the operator.
func (r CopyRef) Target() Target {
	c := CopiesOf(r.Author)
	return Target{Conversation: c, Seq: r.Seq, Author: parley.UserID(c), Kind: parley.KindText}
}
