package chat

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Report is what a user has told the operator of some messages.
type Report struct {
	Seq          parley.Seq // of the reports of its tenant: 1, 2, 3
	At           time.Time
	By           parley.UserID // zero for ReportAutomatically
	Conversation parley.ConversationID
	Messages     []parley.Seq
	Reason       string // empty once the reporter is erased

	// Copies are the reported messages as they were at the time, for ReportKeeps or until
	// their author is erased with their messages. Only Conversation, Seq, From, Kind, Body, Card and Media are set,
	// and Forwarded if the body is the reporter's quote of an encrypted message, which nobody has verified.
	// The copy of a system message that set a title is that text, and has an Event with only the Title.
	Copies []parley.Message

	// Earlier are copies of the versions that edits had replaced. Those of one message are in their order.
	Earlier []parley.Message

	refs    []rules.CopyRef // none, or one for each of entries
	entries []parley.Seq    // Messages, and then the message of each earlier version
}

// Report tells the operator of up to 20 messages that the user can see, and why he does
// so. Nobody else learns of it.
func (s *Service) Report(ctx context.Context, by parley.Identity, c parley.ConversationID, messages []parley.Seq, reason string) error {
	return SubmitReport(ctx, s, by, Complaint{Conversation: c, Messages: messages, Reason: reason})
}

// DefaultReportRate is the default of Options.ReportRate.
const DefaultReportRate = 30

// SubmitReport is Service.Report for a report that may quote encrypted messages.
func SubmitReport(ctx context.Context, s *Service, by parley.Identity, q Complaint) error {
	if len(q.Messages) == 0 || len(q.Messages) > rules.ReportedMax {
		return fmt.Errorf("%w: report lists %d messages, expected 1 to %d", parley.BadRequest, len(q.Messages), rules.ReportedMax)
	}
	if err := s.checkChars("reason", q.Reason, rules.ReasonMax); err != nil {
		return err
	}
	reported, err := q.reportedMessages(ctx, s, by)
	if err != nil {
		return err
	}
	if err := s.countReport(by.User); err != nil {
		return err
	}
	earlier, err := s.earlierVersions(ctx, by, reported)
	if err != nil {
		return err
	}
	reported = append(reported, earlier...)
	return s.fileReport(ctx, by, rules.Report{By: by.User, Conversation: q.Conversation, Messages: q.Messages, Reason: q.Reason}, reported)
}

// fileReport stores a report with copies of reported: its messages, and then any earlier versions of them.
func (s *Service) fileReport(ctx context.Context, by parley.Identity, r rules.Report, reported []parley.Message) (err error) {
	refs, err := storeCopies(ctx, s, by.Tenant, reported)
	if err != nil {
		return err
	}
	named := len(r.Messages)
	r.Messages = nil
	for i, ref := range refs {
		if i < named || ref.Seq != 0 {
			r.Messages, r.Refs = append(r.Messages, reported[i].Seq), append(r.Refs, ref)
		}
	}
	err = s.storeReportWithFiles(ctx, by, &r, reported)
	return cmp.Or(err, s.dropLateCopies(ctx, by.Tenant, &r))
}

// countReport applies Options.ReportRate.
func (s *Service) countReport(by parley.UserID) error {
	if s.reports == nil {
		return nil
	}
	if within := s.reports.Take(by, 1, s.now()); within {
		return nil
	}
	return fmt.Errorf("%w: rate limit of %d reports per hour reached; retry later",
		parley.Overloaded, cmp.Or(s.opts.ReportRate, DefaultReportRate))
}

// storeReport appends a report on the shard that has its tenant's reports.
func (s *Service) storeReport(ctx context.Context, by parley.Identity, body []byte) error {
	id := rules.ReportsOf(by.Tenant)
	if p, foreign := s.elsewhere(by.Tenant, id); foreign {
		return forward(ctx, s, callReport, p, reportRequest{by, body})
	}
	_, err := s.storeNumberedReport(ctx, reportRequest{by, body})
	return err
}

// Reports are those of a tenant's users from a sequence on, at most so many, for the
// operator. They stay for ever. Large copies end the list early.
func (s *Service) Reports(ctx context.Context, tenant parley.TenantID, from parley.Seq, limit int) (list []Report, err error) {
	if p, foreign := s.elsewhere(tenant, rules.ReportsOf(tenant)); foreign {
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
	id := rules.ReportsOf(tenant)
	from = max(from, 1)
	want := parley.SeqRange{From: from, To: from + parley.Seq(min(max(limit, 1), PageMax)) - 1}
	for m, err := range s.engine.Read(ctx, s.engine.Partition(tenant, id), id, want) {
		if err != nil {
			return nil, err
		}
		d := rules.Decoder{Rest: m.Body}
		d.Conversation()
		r, ok := d.Report()
		if !ok && !m.Erased {
			return nil, fmt.Errorf("%w: cannot decode report %d", engine.ErrCorrupt, m.Seq)
		}
		list = append(list, Report{m.Seq, rules.TimeOf(m.Time), r.By, r.Conversation, namedMessages(&r), r.Reason, nil, nil, r.Refs, r.Messages})
	}
	if err := loadNamed(ctx, s, list, func(users []parley.UserID, r *Report) []parley.UserID { return append(users, r.By) }); err != nil {
		return nil, err
	}
	for i := range list {
		if _, known := s.Subject(list[i].By); !known && !list[i].By.IsZero() {
			list[i].Reason = ""
		}
	}
	return list, nil
}

// reportsBytesMax is the size of copies at which a list of reports ends.
const reportsBytesMax = 4 << 20
