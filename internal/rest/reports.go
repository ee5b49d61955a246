package rest

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

func (a *API) registerReports() {
	forUsers(a, toConversation.post("/conversations/{conversation}/reports", "report", "Report messages to the operator"), a.report)
	forOperators(a, toReports.get("/admin/reports", "list-reports", "List user reports, oldest first"), auth.ScopeRead, a.reports)
	a.registerReportClosure()
	a.registerReportsAbout()
}

type reportInput struct {
	OfConversation
	Body struct {
		Messages []uint64 `json:"messages" minItems:"1" maxItems:"20" doc:"Sequence numbers of the messages to report."`
		Reason   string   `json:"reason,omitempty" maxLength:"1000"`
		Quotes   []string `json:"quotes,omitempty" maxItems:"20" doc:"For each message, its decrypted text if it is encrypted, and otherwise an empty string. A quote is kept as the message's copy."`
	}
}

func (a *API) report(ctx context.Context, who parley.Identity, in *reportInput) (*nothing, error) {
	messages := make([]parley.Seq, len(in.Body.Messages))
	for i, seq := range in.Body.Messages {
		messages[i] = parley.Seq(seq)
	}
	complaint := chat.Complaint{Conversation: in.id(), Messages: messages, Reason: in.Body.Reason, Quotes: in.Body.Quotes}
	return done(chat.SubmitReport(ctx, a.service, who, complaint))
}

type reportsInput struct {
	After uint64 `query:"after" doc:"Return the reports after this one."`
	Limit int    `query:"limit" minimum:"1" maximum:"200" default:"100"`

	Status string `query:"status" enum:"open,closed" doc:"Return only the reports with this status."`
	Order  string `query:"order" enum:"oldest,newest" doc:"With newest, the newest report comes first, and after continues with older ones."`
}

// Reports are what users have told the operator.
type Reports struct {
	Reports []Report `json:"reports"`
	Open    uint64   `json:"open" doc:"The number of open reports in the tenant."`
}

// Report is one of them.
type Report struct {
	Seq          uint64    `json:"seq"`
	At           time.Time `json:"at"`
	By           string    `json:"by" doc:"Empty if the word list made the report, or the reporter is erased."`
	Conversation string    `json:"conversation" format:"uuid"`
	Messages     []uint64  `json:"messages" doc:"Sequence numbers of the reported messages."`
	Reason       string    `json:"reason,omitempty" doc:"Absent once the reporter is erased."`
	Copies       []Copy    `json:"copies,omitempty" doc:"The messages as they were when reported, even if edited or deleted since. Kept for 30 days."`
	Closed       bool      `json:"closed,omitempty" doc:"A moderator has closed the report."`
}

// Copy is a reported message.
type Copy struct {
	Seq  uint64 `json:"seq"`
	From string `json:"from"`
	Kind string `json:"kind" enum:"text,image,video,audio,document,ciphertext"`
	Text string `json:"text,omitempty" doc:"The first 8 KiB of a text message."`
	Data []byte `json:"data,omitempty" doc:"Any other kind of message, shortened to 8 KiB, in base64."`

	Quoted bool `json:"quoted,omitempty" doc:"The text is the reporter's quote of an encrypted message. The server cannot verify it."`
	Card   Card `json:"card,omitempty"`

	Media []string `json:"media,omitempty" doc:"IDs of the attachments. While the report is open, the admin API can download them even if the message is deleted."`
	Attached

	Title   bool             `json:"title,omitempty" doc:"The text is the title that a system message gave the conversation."`
	Earlier []EarlierVersion `json:"earlier,omitempty" doc:"The versions that edits had replaced, oldest first."`
}

// EarlierVersion is what a reported message said before an edit.
type EarlierVersion struct {
	Text string `json:"text,omitempty" doc:"The first 8 KiB of a text message."`
	Data []byte `json:"data,omitempty" doc:"Any other kind of message, shortened to 8 KiB, in base64."`
	Attached
}

func earlierVersions(r *chat.Report, seq parley.Seq) (list []EarlierVersion) {
	for i := range r.Earlier {
		if m := &r.Earlier[i]; m.Seq == seq {
			text, data := textOrData(m.Kind, m.Body)
			list = append(list, EarlierVersion{text, data, attachedOf(m.Kind, m.Body)})
		}
	}
	return list
}

func (a *API) reports(ctx context.Context, tenant parley.TenantID, in *reportsInput) (*content[Reports], error) {
	closed, last, err := a.admin(tenant).ClosedReports(ctx)
	if err != nil {
		return nil, err
	}
	queue := reportQueue{closed, last}
	list, err := a.readReports(ctx, tenant, queue.page(in))
	return answer(a.reportList(list, queue), err)
}

func (a *API) reportList(list []chat.Report, queue reportQueue) Reports {
	out := Reports{make([]Report, len(list)), queue.open()}
	for i, r := range list {
		out.Reports[i] = Report{Seq: uint64(r.Seq), At: r.At, By: a.subject(r.By), Conversation: r.Conversation.String(), Reason: r.Reason, Messages: []uint64{}}
		out.Reports[i].Closed = queue.isClosed(r.Seq)
		for _, seq := range r.Messages {
			out.Reports[i].Messages = append(out.Reports[i].Messages, uint64(seq))
		}
		for _, m := range r.Copies {
			var files []string
			for _, id := range m.Media {
				files = append(files, id.String())
			}
			text, data := textOrData(m.Kind, m.Body)
			out.Reports[i].Copies = append(out.Reports[i].Copies, Copy{
				uint64(m.Seq), a.subject(m.From), m.Kind.String(), text, data, m.Forwarded, Card(m.Card), files, attachedOf(m.Kind, m.Body),
				m.Event != nil, earlierVersions(&r, m.Seq),
			})
		}
	}
	return out
}
