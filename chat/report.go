package chat

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Report is what a user has told the operator of some messages.
type Report struct {
	Seq          parley.Seq // of the reports of its tenant: 1, 2, 3
	At           time.Time
	By           parley.UserID
	Conversation parley.ConversationID
	Messages     []parley.Seq
	Reason       string // empty once the reporter is erased

	// Copies are the reported messages as they were at the time, for ReportKeeps or until
	// their author is erased with their messages. Only Conversation, Seq, From, Kind and Body are set.
	Copies []parley.Message

	refs []copyRef // none, or one for each of Messages
}

// The bounds of a report.
const (
	reportedMax = 20
	reasonMax   = 1000 // characters

	// reportHeaderSize is what stays of a report whose reason is erased.
	reportHeaderSize = 3 * 16
)

// rowReports is the first and only byte of a row: that of the conversation in which the
// reports of a tenant stand. It has no members, so nobody reads it but Reports.
const rowReports = 'r'

func reportsOf(t parley.TenantID) parley.ConversationID {
	var whose [16]byte
	binary.LittleEndian.PutUint32(whose[:], uint32(t))
	return companion(rowReports, parley.ConversationID{}, whose)
}

func checkReports(row []byte) error {
	if len(row) != 1 {
		return fmt.Errorf("%w: invalid reports row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return nil
}

// report writes a report down.
func (m *Machine) report(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id := d.conversation()
	if r, ok := d.report(); !ok || len(r.Reason) > textLimit(tx, reasonMax) || r.refs != nil && !enabled(tx, rules2) || id != reportsOf(c.Tenant) {
		return refuse(parley.BadRequest)
	}
	at := tx.Conversation(id)
	if at == nil {
		at = tx.Create(id, []byte{rowReports})
	}
	return engine.Result{Seq: tx.Link(at, 0)}
}

func appendReport(b []byte, t parley.TenantID, r *Report) []byte {
	b = appendActor(b, reportsOf(t), r.By)
	b = appendLongText(append(b, r.Conversation[:]...), r.Reason)
	b = append(b, byte(len(r.Messages)))
	for _, s := range r.Messages {
		b = appendVarint(b, uint64(s))
	}
	for _, ref := range r.refs {
		b = append(appendVarint(b, uint64(ref.seq)), ref.author[:]...)
	}
	return b
}

// report reads what stands behind the id.
func (d *decoder) report() (r Report, ok bool) {
	r = Report{By: d.user(), Conversation: d.conversation(), Reason: d.longText()}
	n := int(d.u8())
	if n == 0 || n > reportedMax {
		return r, false
	}
	for range n {
		r.Messages = append(r.Messages, parley.Seq(d.varint()))
	}
	if len(d.b) > 0 {
		for range n {
			r.refs = append(r.refs, copyRef{parley.Seq(d.varint()), d.user()})
		}
	}
	return r, d.whole()
}

// Report tells the operator of up to 20 messages that the user can see, and why he does
// so. Nobody else learns of it.
func (s *Service) Report(ctx context.Context, by parley.Identity, c parley.ConversationID, messages []parley.Seq, reason string) error {
	if len(messages) == 0 || len(messages) > reportedMax {
		return fmt.Errorf("%w: report lists %d messages, expected 1 to %d", parley.BadRequest, len(messages), reportedMax)
	}
	if err := s.checkChars("reason", reason, reasonMax); err != nil {
		return err
	}
	reported := make([]parley.Message, len(messages))
	for i, seq := range messages {
		f, err := s.targetOf(ctx, by, c, seq)
		if err != nil {
			return err
		}
		reported[i] = f.Message
	}
	r := Report{By: by.User, Conversation: c, Messages: messages, Reason: reason}
	if s.has(rules2) {
		var err error
		if r.refs, err = storeCopies(ctx, s, by.Tenant, reported); err != nil {
			return err
		}
	}
	return s.storeReport(ctx, by, appendReport(nil, by.Tenant, &r))
}

// storeReport appends a report on the shard that has its tenant's reports.
func (s *Service) storeReport(ctx context.Context, by parley.Identity, body []byte) error {
	id := reportsOf(by.Tenant)
	if p, foreign := s.elsewhere(by.Tenant, id); foreign {
		return forward(ctx, s, callReport, p, reportRequest{by, body})
	}
	if s.shards != nil {
		if users, err := s.shards.exact(ctx, by.User); err != nil {
			return err
		} else if !users[0].Exists() || users[0].Value.Retired {
			return errErased
		}
	}
	return s.pass([]parley.UserID{by.User}, func() error { return s.appendTo(ctx, by, id, kindReport, body) })
}

// Reports are those of a tenant's users from a sequence on, at most so many, for the
// operator. They stay for ever. Large copies end the list early.
func (s *Service) Reports(ctx context.Context, tenant parley.TenantID, from parley.Seq, limit int) (list []Report, err error) {
	if p, foreign := s.elsewhere(tenant, reportsOf(tenant)); foreign {
		list, err = callReports.Call(ctx, s.peers, p, rangeRequest{Tenant: tenant, From: from, Limit: limit})
	} else {
		list, err = readReportsWithCopies(ctx, s, tenant, from, limit)
	}
	if err != nil {
		return list, err
	}
	return list, loadNamed(ctx, s, list, func(users []parley.UserID, r *Report) []parley.UserID {
		for i := range r.Copies {
			users = append(users, r.Copies[i].From)
		}
		return append(users, r.By)
	})
}

func readReportsWithCopies(ctx context.Context, s *Service, tenant parley.TenantID, from parley.Seq, limit int) (list []Report, err error) {
	if list, err = readReports(ctx, s, tenant, from, limit); err != nil {
		return nil, err
	}
	room := reportsBytesMax
	for i := range list {
		size, err := readCopies(ctx, s, tenant, &list[i])
		if room -= size; err != nil || room < 0 {
			return list[:i+1], err
		}
	}
	return list, nil
}

// readReports returns reports without their copies.
func readReports(ctx context.Context, s *Service, tenant parley.TenantID, from parley.Seq, limit int) (list []Report, err error) {
	id := reportsOf(tenant)
	from = max(from, 1)
	want := parley.SeqRange{From: from, To: from + parley.Seq(min(max(limit, 1), PageMax)) - 1}
	for m, err := range s.engine.Read(ctx, s.engine.Partition(tenant, id), id, want) {
		if err != nil {
			return nil, err
		}
		d := decoder{b: m.Body}
		d.conversation()
		r, ok := d.report()
		if !ok && !m.Erased {
			return nil, fmt.Errorf("%w: cannot decode report %d", engine.ErrCorrupt, m.Seq)
		}
		r.Seq, r.At = m.Seq, timeOf(m.Time)
		list = append(list, r)
	}
	if err := loadNamed(ctx, s, list, func(users []parley.UserID, r *Report) []parley.UserID { return append(users, r.By) }); err != nil {
		return nil, err
	}
	for i := range list {
		if _, known := s.Subject(list[i].By); !known {
			list[i].Reason = ""
		}
	}
	return list, nil
}

// reportsBytesMax is the size of copies at which a list of reports ends.
const reportsBytesMax = 4 << 20
