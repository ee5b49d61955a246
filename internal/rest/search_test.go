package rest

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/strict"
)

// found returns the searched texts of all pages, sorted.
func (s *server) found(token, path string) (texts []string) {
	s.t.Helper()
	for cursor := ""; ; {
		var page SearchPage
		s.ask(token, "GET "+path+"&limit=1&cursor="+cursor, "").into(&page)
		for _, m := range page.Messages {
			texts = append(texts, m.Match.Text)
		}
		cursor = page.Cursor
		if cursor == "" {
			slices.Sort(texts)
			return texts
		}
	}
}

func TestSearchMessages(t *testing.T) {
	s := start(t, Options{})
	ours, theirs := s.group("ann", "bob"), s.group("bob", "cem")
	photo := base64.StdEncoding.EncodeToString([]byte(`{"caption":"Lake","files":[{"name":"cafe.jpg","thumbnail":"abcd"}]}`))
	s.ask(s.as("ann"), "POST /conversations/"+ours+"/messages", `{"text":"😀 Café"}`).into(nil)
	s.ask(s.as("bob"), "POST /conversations/"+ours+"/messages", `{"kind":"image","data":"`+photo+`"}`).into(nil)
	s.ask(s.as("bob"), "POST /conversations/"+theirs+"/messages", `{"text":"no cafe"}`).into(nil)

	var page SearchPage
	s.ask(s.as("bob"), "GET /search/messages?q=CAFE&sender=ann", "").into(&page)
	if m := page.Messages[0]; m.Conversation != ours || m.Seq != 2 || m.From != "ann" ||
		m.Text != "😀 Café" || !slices.Equal(m.Match.Ranges, []uint32{3, 7}) {
		t.Errorf("got %+v", m)
	}
	const text, attached, other = "😀 Café", "Lake\ncafe.jpg", "no cafe"
	for path, want := range map[string][]string{
		"/search/messages?q=cafe":                                   {attached, text},
		"/search/messages?q=cafe+lake":                              {attached},
		"/search/messages?q=abcd":                                   nil,
		"/search/messages?q=caption":                                nil,
		"/search/messages?q=cafe&kind=text":                         {text},
		"/search/messages?q=cafe&since=2000-01-01T00:00:00%2B02:00": {attached, text},
		"/search/messages?q=cafe&since=2200-01-01T00:00:00Z":        nil,
		"/search/messages?q=cafe&until=2000-01-01T00:00:00Z":        nil,
		"/admin/search/messages?q=cafe":                             {attached, other, text},
		"/admin/search/messages?q=cafe&user=cem":                    {other},
		"/admin/users/cem/search/messages?q=cafe":                   {other},
		"/admin/search/messages?q=cafe&sender=bob":                  {attached, other},
		"/admin/search/messages?q=cafe&conversation=" + ours:        {attached, text},
	} {
		token := s.as("ann")
		if strings.HasPrefix(path, "/admin") {
			token = s.operator
		}
		if got := s.found(token, path); !slices.Equal(got, want) {
			t.Errorf("%s: found %q, want %q", path, got, want)
		}
	}
	s.ask(s.as("ann"), "GET /search/messages?q=cafe&conversation="+theirs, "").refused(parley.NotMember)
	s.ask(s.operator, "GET /admin/search/messages?q=cafe&user=ann&conversation="+theirs, "").refused(parley.NotMember)
	s.ask(s.operator, "GET /admin/search/messages?q=cafe&user=nobody", "").refused(parley.UnknownUser)
	s.ask(s.operator, "GET /admin/users/nobody/search/messages?q=cafe", "").refused(parley.UnknownUser)
	s.ask(s.as("ann"), "GET /admin/search/messages?q=cafe", "").refused(parley.BadToken)
}

func TestSearchRefusesBadInput(t *testing.T) {
	s := start(t, Options{})
	for _, query := range []string{
		"", "q=", "q=+", "q=%22%22", "q=private%ff",
		"q=" + strings.Repeat("private", 147), "q=" + strings.Repeat("private", 10_000),
		"q=private&cursor=AAAA", "q=private&cursor=!", "q=private&kind=system",
		"q=private&limit=101", "q=private&since=yesterday", "q=private&conversation=7",
	} {
		r := s.ask(s.as("ann"), "GET /search/messages?"+query, "")
		if r.refused(parley.BadRequest); strings.Contains(string(r.body), "private") {
			t.Errorf("the error repeats the query: %.200s", r.body)
		}
	}
}

func TestAdminSearchNeedsTheReadScope(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{})
	key, err := auth.CreateAPIKey(s.dir, "writer", parley.DefaultTenant, auth.ScopeMessages, auth.ScopeConversations)
	s.check(err)
	s.restart()
	s.ask(key, "GET /admin/search/messages?q=a", "").refused(parley.NotAllowed)
}
