package rest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/strict"
)

// keyOf creates an API key, and waits until the server knows it.
func (s *server) keyOf(tenant parley.TenantID, scopes ...auth.Scope) string {
	key, err := auth.CreateAPIKey(s.dir, "test", tenant, scopes...)
	s.check(err)
	s.until("the key is known", func() bool { return s.ask(key, "GET /admin/reports", "").status != http.StatusUnauthorized })
	return key
}

func TestClosingReports(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", `{"text":"spam"}`).into(nil)
	for range 6 {
		s.ask(s.as("bob"), "POST /conversations/"+group+"/reports", `{"messages":[2]}`).into(nil)
	}
	for _, change := range []string{"PUT 1", "PUT 2", "PUT 3", "PUT 3", "PUT 5", "DELETE 2", "DELETE 4"} {
		s.ask(s.operator, strings.Replace(change, " ", " /admin/reports/", 1)+"/closure", "").into(nil)
	}
	s.restart()
	for query, want := range map[string]string{
		"":                                     "1x 2 3x 4 5x 6",
		"after=4&limit=1":                      "5x",
		"after=18446744073709551615":           "",
		"status=open":                          "2 4 6",
		"status=open&after=2&limit=1":          "4",
		"status=closed":                        "1x 3x 5x",
		"order=newest&limit=3":                 "6 5x 4",
		"order=newest&after=1":                 "",
		"order=newest&after=99&limit=1":        "6",
		"status=closed&order=newest&after=5":   "3x 1x",
		"status=open&order=newest&limit=2":     "6 4",
		"status=open&order=oldest&after=6":     "",
		"status=closed&order=oldest&limit=200": "1x 3x 5x",
	} {
		var page Reports
		s.ask(s.operator, "GET /admin/reports?"+query, "").into(&page)
		var got []string
		for _, r := range page.Reports {
			got = append(got, fmt.Sprint(r.Seq, map[bool]string{true: "x"}[r.Closed]))
		}
		if strings.Join(got, " ") != want || page.Open != 3 {
			t.Errorf("%s: %v and %d open, want %s and 3", query, got, page.Open, want)
		}
	}
	if r := s.ask(s.operator, "PUT /admin/reports/7/closure", ""); r.status != http.StatusNotFound {
		t.Errorf("closing a report that does not exist: %d %s", r.status, r.body)
	}
	if r := s.ask(s.keyOf(7, auth.Scopes...), "PUT /admin/reports/2/closure", ""); r.status != http.StatusNotFound {
		t.Errorf(strict.Marker+"closing another tenant's report: %d %s", r.status, r.body)
	}
	r := s.ask(s.keyOf(0, auth.ScopeRead), "PUT /admin/reports/2/closure", "")
	if r.refused(parley.NotAllowed); !strings.Contains(string(r.body), `lacks the scope \"messages\"`) {
		t.Errorf("the refusal does not name the scope: %s", r.body)
	}
}

func TestServerStateBelongsToTheOperator(t *testing.T) {
	s := start(t, Options{})
	other, blind := s.keyOf(7, auth.Scopes...), s.keyOf(0, auth.ScopeUsers, auth.ScopeConversations, auth.ScopeMessages, auth.ScopeTokens)
	for _, route := range []string{"GET /admin/cluster", "GET /admin/stats"} {
		s.ask(other, route, "").refused(parley.NotAllowed)
		s.ask(blind, route, "").refused(parley.NotAllowed)
		s.ask(s.operator, route, "").refused(parley.Unsupported) // there is no Options.Overview
	}
}
