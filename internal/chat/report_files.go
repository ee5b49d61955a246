package chat

import (
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// The files of a reported message stay in its conversation's shard. Their records name the report, and before one is
// deleted, the shard of the tenant's reports is asked whether that report still needs it.

// reportedMessage names one message of a report.
type reportedMessage struct {
	Tenant       parley.TenantID
	Report       parley.Seq
	Conversation parley.ConversationID
	Message      parley.Seq
}

var (
	callNumberedReport = shard.Method[reportRequest, parley.Seq]{Name: "chat.numbered-report", Once: true}
	callAwaitsReview   = shard.Method[reportedMessage, bool]{Name: "chat.awaits-review"}
)

// OnReportedFiles has hold called for each message with attachments in a new report, of which only Seq and By are set.
// The calls end when it returns false.
func (s *Service) OnReportedFiles(hold func(*Report, *parley.Message) bool) { s.holdFiles.Store(&hold) }

// storeReportWithFiles is storeReport that also has the files of the reported messages kept.
func (s *Service) storeReportWithFiles(ctx context.Context, by parley.Identity, r *rules.Report, reported []parley.Message) error {
	var withFiles []*parley.Message
	for i := range reported {
		if m := &reported[i]; len(m.Media) > 0 && slices.Index(r.Messages, m.Seq) == i {
			withFiles = append(withFiles, m)
		}
	}
	body, hold := rules.AppendReport(nil, by.Tenant, r), s.holdFiles.Load()
	if len(withFiles) == 0 || hold == nil {
		return s.storeReport(ctx, by, body)
	}
	seq, err := s.storeNumberedReport(ctx, reportRequest{by, body})
	if err != nil {
		return err
	}
	for _, m := range withFiles {
		if !(*hold)(&Report{Seq: seq, By: r.By}, m) {
			break
		}
	}
	return nil
}

// storeNumberedReport appends a report on the shard that has its tenant's reports, and returns its sequence.
func (s *Service) storeNumberedReport(ctx context.Context, q reportRequest) (seq parley.Seq, err error) {
	p := Admin{s, q.By.Tenant}.ReportsPartition()
	if !s.owns(p) {
		return callNumberedReport.Call(ctx, s.peers, p, q)
	}
	if s.shards != nil {
		if users, err := s.shards.exact(ctx, q.By.User); err != nil {
			return 0, err
		} else if !users[0].Exists() || users[0].Value.Retired {
			return 0, errErased
		}
	}
	err = s.pass([]parley.UserID{q.By.User}, func() error {
		results, err := s.engine.AppendWait(ctx, engine.Command{
			Partition: p, Kind: rules.KindReport, Version: rules.CommandVersion, Tenant: q.By.Tenant, Body: q.Body,
		})
		if err != nil {
			return err
		}
		seq = results[0].Seq
		return explain(ctx, rules.KindReport, results[0].Code)
	})
	return seq, err
}

// ReportKeepsFiles reports whether a report keeps the files of a message of this shard, which was stored at sent.
// It does while it is open and has its copy of the message, within Options.Retention.
func (a Admin) ReportKeepsFiles(
	ctx context.Context, report parley.Seq, c parley.ConversationID, message parley.Seq, sent time.Time,
) (bool, error) {
	s := a.Service
	if s.retention != 0 && s.now().Sub(sent) >= time.Duration(s.retention)*time.Second {
		return false, nil
	}
	var floor parley.Seq
	if err := s.lookStored(ctx, a.Tenant, c, func(row rules.Conversation) { floor = row.Floor() }); err != nil || message <= floor {
		return false, err
	}
	return s.awaitsReview(ctx, reportedMessage{a.Tenant, report, c, message})
}

func (s *Service) awaitsReview(ctx context.Context, q reportedMessage) (bool, error) {
	if p, foreign := s.elsewhere(q.Tenant, rules.ReportsOf(q.Tenant)); foreign {
		return callAwaitsReview.Call(ctx, s.peers, p, q)
	}
	if q.Report == 0 { // a shard of 0.7.0 asks so whether the call is known
		return false, nil
	}
	closed, _, err := Admin{s, q.Tenant}.ClosedReports(ctx)
	if err != nil || slices.ContainsFunc(closed, func(r parley.SeqRange) bool { return r.Contains(q.Report) }) {
		return false, err
	}
	list, err := readReportsWithCopies(ctx, s, q.Tenant, q.Report, 1)
	if err != nil || len(list) == 0 || list[0].Conversation != q.Conversation { // after a restore, the sequence can be another report's
		return false, err
	}
	return slices.ContainsFunc(list[0].Copies, func(m parley.Message) bool { return m.Seq == q.Message }), nil
}
