package rest

import (
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2"
)

func TestDestinationsFitTheirPaths(t *testing.T) {
	for path, item := range newAPI().huma.OpenAPI().Paths {
		for _, op := range []*huma.Operation{item.Get, item.Post, item.Put, item.Patch, item.Delete} {
			if op == nil {
				continue
			}
			_, admin := op.Security[0]["admin"]
			to, want := destinationOf(op), destination(0)
			switch {
			case strings.Contains(path, "{conversation}"):
				want = toConversation
			case strings.Contains(path, "{code}"):
				want = toInvitation
			case op.OperationID == "list-reports-about":
				want = toReports
			case admin && strings.Contains(path, "{user}"):
				want = toUser
			case strings.HasPrefix(path, "/v1/admin/reports"):
				want = toReports
			case to == anyShard || (to == toCaller && !admin):
				want = to
			}
			if to != want {
				t.Errorf("%s %s (%s): its destination is %d, want %d", op.Method, path, op.OperationID, to, want)
			}
		}
	}
}
