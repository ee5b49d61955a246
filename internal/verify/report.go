package verify

import (
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// Reported tells the operator of messages. The reports of a tenant stand in a row of their
// own, in their order.
type Reported struct {
	Reports      parley.ConversationID
	By           parley.UserID
	Conversation parley.ConversationID
	Reason       string
	Messages     []parley.Seq
	Copies       []Copy // none, or one for each of Messages

	retracted bool // only the three ids are left
}

// Copy says where a reported message was copied to.
type Copy struct {
	Seq    parley.Seq // in the author's group of copies; 0: there is no copy
	Author parley.UserID
}

// reportsID is where the reports of a tenant stand.
func reportsID(t parley.TenantID) parley.ConversationID {
	var whose [16]byte
	binary.LittleEndian.PutUint32(whose[:], uint32(t))
	return companionID(isReports, parley.ConversationID{}, whose)
}

func (f *fields) report() *Reported {
	r := &Reported{Reports: f.conv(), By: f.user(), Conversation: f.conv(), Reason: f.longText()}
	for range f.num(1) {
		r.Messages = append(r.Messages, parley.Seq(f.varint()))
	}
	if len(f.b) > 0 {
		for range r.Messages {
			r.Copies = append(r.Copies, Copy{parley.Seq(f.varint()), f.user()})
		}
	}
	return r
}

// retractedReport decodes what is left of a report whose body was erased.
func (f *fields) retractedReport() any {
	r := &Reported{Reports: f.conv(), By: f.user(), Conversation: f.conv(), retracted: true}
	if f.short || len(f.b) > 0 {
		return nil
	}
	return r
}

func (r *Reported) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if r.Reports != reportsID(c.Tenant) || len(r.Messages) == 0 && !r.retracted || len(r.Messages) > 20 || len(r.Reason) > m.textMax(c, 1000) ||
		(r.Copies != nil || r.retracted) && !m.allows(c, rules2) {
		return 0, parley.BadRequest
	}
	m.reports[c.Tenant]++
	return m.reports[c.Tenant], parley.OK
}

// foldReport decides a stored report anew, and keeps it for the row.
func (f *folder) foldReport(n int, m *segment.Placed, c *Command) {
	x := f.companion(m.Conversation, m.Partition)
	x.judged = true
	x.edits = append(x.edits, edit{})
	seq, code := f.report.Model.Apply(c)
	if code != parley.OK || seq != m.Seq || m.Ordinal != 0 {
		f.report.flaw("%v: report %d in %s should be %d according to replay (%v), with ordinal 0 (its ordinal is %d)", m.Conversation, m.Seq, f.name(n), seq, code, m.Ordinal)
	}
}
