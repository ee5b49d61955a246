package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

func (a *API) registerReportClosure() {
	const path = "/admin/reports/{report}/closure"
	closure := toReports.put(path, "close-report", "Close a report")
	closure.Description = "Marks the report as handled. It stays in the list, and its messages are not changed."
	forOperators(a, closure, auth.ScopeMessages, a.closeReport(true))
	forOperators(a, toReports.delete(path, "reopen-report", "Reopen a closed report"), auth.ScopeMessages, a.closeReport(false))
}

type closureInput struct {
	Report uint64 `path:"report" minimum:"1" doc:"The report's seq." example:"1"`
}

func (a *API) closeReport(closed bool) func(context.Context, parley.TenantID, *closureInput) (*nothing, error) {
	return func(ctx context.Context, tenant parley.TenantID, in *closureInput) (*nothing, error) {
		_, last, err := a.admin(tenant).ClosedReports(ctx)
		if err != nil {
			return nil, err
		} else if parley.Seq(in.Report) > last {
			return nil, unreadable(http.StatusNotFound, fmt.Sprintf("there is no report %d", in.Report), nil)
		}
		return done(a.admin(tenant).CloseReport(ctx, parley.Seq(in.Report), closed))
	}
}

// reportQueue says which of a tenant's reports are closed.
type reportQueue struct {
	closed []parley.SeqRange
	last   parley.Seq
}

// ranges returns the reports that have a status, or all for "", in ascending order.
func (q reportQueue) ranges(status string) (list []parley.SeqRange) {
	if status == "closed" {
		return slices.Clone(q.closed)
	}
	from := parley.Seq(1)
	if status == "open" {
		for _, r := range q.closed {
			list, from = append(list, parley.SeqRange{From: from, To: r.From - 1}), r.To+1
		}
	}
	return slices.DeleteFunc(append(list, parley.SeqRange{From: from, To: q.last}), parley.SeqRange.Empty)
}

func (q reportQueue) isClosed(seq parley.Seq) bool {
	return slices.ContainsFunc(q.closed, func(r parley.SeqRange) bool { return r.From <= seq && seq <= r.To })
}

func (q reportQueue) open() uint64 {
	n := q.last
	for _, r := range q.closed {
		n -= r.To - r.From + 1
	}
	return uint64(n)
}

// page returns the sequences of the reports that a request selects, in its order.
func (q reportQueue) page(in *reportsInput) (seqs []parley.Seq) {
	ranges, after := q.ranges(in.Status), min(parley.Seq(in.After), q.last+1)
	if in.Order != "newest" {
		for _, r := range ranges {
			for seq := max(r.From, after+1); seq <= r.To && len(seqs) < in.Limit; seq++ {
				seqs = append(seqs, seq)
			}
		}
		return seqs
	}
	if after == 0 {
		after = q.last + 1
	}
	for _, r := range slices.Backward(ranges) {
		for seq := min(r.To, after-1); seq >= r.From && len(seqs) < in.Limit; seq-- {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// reportPageBytes is the size of copies at which a page ends early, as in chat.Service.Reports.
const reportPageBytes = 4 << 20

func (a *API) readReports(ctx context.Context, tenant parley.TenantID, seqs []parley.Seq) (list []chat.Report, _ error) {
	if n := len(seqs); n > 0 && seqs[0]+parley.Seq(n-1) == seqs[n-1] { // one read has them all
		return a.service.Reports(ctx, tenant, seqs[0], n)
	}
	size := 0
	for _, seq := range seqs {
		one, err := a.service.Reports(ctx, tenant, seq, 1)
		if err != nil {
			return nil, err
		}
		for i := range one {
			for j := range one[i].Copies {
				size += len(one[i].Copies[j].Body)
			}
			for j := range one[i].Earlier {
				size += len(one[i].Earlier[j].Body)
			}
		}
		list = append(list, one...)
		if size > reportPageBytes {
			break
		}
	}
	return list, nil
}
