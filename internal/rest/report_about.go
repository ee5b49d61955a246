package rest

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

// reportsScanned is how many reports one request looks through.
const reportsScanned = 10_000

func (a *API) registerReportsAbout() {
	list := toReports.get("/admin/users/{user}/reports", "list-reports-about", "List the reports about a user's messages, newest first")
	list.Description = "Each request looks through a part of the tenant's reports, so a page can be short or empty before the end."
	forOperators(a, list, auth.ScopeRead, a.reportsAbout)
}

type reportsAboutInput struct {
	OfUser
	Cursor string `query:"cursor" doc:"Cursor from the previous page. Omit it for the first page."`
	Limit  int    `query:"limit" minimum:"1" maximum:"200" default:"25"`
}

// ReportPage is a page of the reports about a user.
type ReportPage struct {
	Reports []Report `json:"reports"`
	Cursor  string   `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last page."`
}

func (a *API) reportsAbout(ctx context.Context, tenant parley.TenantID, in *reportsAboutInput) (*content[ReportPage], error) {
	who, err := a.known(tenant, in.User)
	if err != nil {
		return nil, err
	}
	closed, last, err := a.admin(tenant).ClosedReports(ctx)
	if err != nil {
		return nil, err
	}
	newest := last
	if in.Cursor != "" {
		at, err := strconv.ParseUint(in.Cursor, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%w: invalid cursor", parley.BadRequest)
		}
		newest = min(last, parley.Seq(at))
	}
	next := newest - min(newest, reportsScanned)
	found, err := a.admin(tenant).ReportsAbout(ctx, who.User, parley.SeqRange{From: next + 1, To: newest})
	if err != nil {
		return nil, err
	}
	slices.Reverse(found)
	list, err := a.readReports(ctx, tenant, found[:min(len(found), in.Limit)])
	if len(list) < len(found) {
		next = found[len(list)]
	}
	page := ReportPage{Reports: a.reportList(list, reportQueue{closed, last}).Reports}
	if next > 0 {
		page.Cursor = strconv.FormatUint(uint64(next), 10)
	}
	return answer(page, err)
}
