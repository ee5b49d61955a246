package compat

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
)

// tenantHeader is a transport that names a tenant in each request.
type tenantHeader string

func (h tenantHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Parley-Tenant", string(h))
	return server.Web.Transport.RoundTrip(r)
}

// requestAs sends a request as a caller of record-data.mjs: a user such as "ann" or "ann@7", the API key for "",
// or the key for all tenants for a tenant such as "@7".
func (s *api) requestAs(t *testing.T, want *expected, caller, method, path, body string) (status int, response []byte) {
	t.Helper()
	if tenant, ok := strings.CutPrefix(caller, "@"); ok {
		web := &http.Client{Transport: tenantHeader(tenant), Timeout: server.Web.Timeout}
		return requestWith(t, web, want.AllTenantsKey, method, s.URL()+path, body)
	}
	bearer := want.Key
	if caller != "" {
		bearer = s.token(t, caller)
	}
	return request(t, bearer, method, s.URL()+path, body)
}

// checkAllTenantsKey requires that the key acts on the tenant that a request names, also on a new one, and on no other.
func checkAllTenantsKey(t *testing.T, want *expected, s *api) {
	defer strict.Check(t)
	if want.AllTenantsKey == "" {
		return
	}
	const users = "/v1/admin/users"
	for _, c := range []struct {
		caller, method, path, body string
		status                     int
	}{
		{"@8", "POST", users, `{"users": [{"user": "zoe", "name": "Zoe"}]}`, http.StatusOK},
		{"@8", "GET", users + "/zoe", "", http.StatusOK},
		{"@7", "GET", users + "/zoe", "", http.StatusNotFound},
		{"@0", "GET", users + "/pat", "", http.StatusOK},
	} {
		if status, body := s.requestAs(t, want, c.caller, c.method, c.path, c.body); status != c.status {
			t.Errorf("%s %s as %s: status %d, want %d: %s", c.method, c.path, c.caller, status, c.status, body)
		}
	}
	if status, body := request(t, want.AllTenantsKey, "GET", s.URL()+users, ""); status != http.StatusUnprocessableEntity {
		t.Errorf("the key for all tenants lists users without a tenant: status %d: %s", status, body)
	}
}

// export is what the users of the exported tenant saw on the released server.
type export struct {
	Views map[string][]view // by user
	Files map[string]string // the contents, by media ID
}

// view has what a load keeps of a conversation, as one user sees it.
type view struct {
	Conversation struct {
		Kind, Title, Role string
		Members           int
		Pinned, Blocked   bool
		MutedUntil        string `json:"muted_until"`
		Metadata          any
	}
	Messages []struct {
		Seq, Thread             int
		ReplyTo                 int    `json:"reply_to"`
		FromName                string `json:"from_name"`
		ThreadOnly              bool   `json:"thread_only"`
		From, Kind, Text, Data  string
		At, Imported, Edited    string
		Media, Mentions         []string
		Deleted, Notice, Pinned bool
		Card, Reactions         any
		Poll                    struct {
			Voters  int
			Options []struct {
				Count int
				Users []string
			}
		}
	}
}

// normalized returns the view as JSON, a message to a line, without the differences that a load makes: that leaves out system
// messages and deleted ones, numbers the others again, and gives files new IDs.
func (v view) normalized(t *testing.T, contentOf func(media string) string) string {
	var text strings.Builder
	lines := json.NewEncoder(&text)
	must(t, lines.Encode(v.Conversation))
	positions := make(map[int]int)
	for _, m := range v.Messages {
		if m.Kind == "system" || m.Deleted {
			continue
		}
		position := len(positions) + 1
		positions[m.Seq] = position
		m.Seq, m.Thread, m.ReplyTo = position, positions[m.Thread], positions[m.ReplyTo]
		m.At, m.Imported = cmp.Or(m.Imported, m.At), ""
		for i, id := range m.Media {
			m.Media[i] = fmt.Sprintf("%x", sha256.Sum256([]byte(contentOf(id))))
		}
		must(t, lines.Encode(m))
	}
	return text.String()
}

// TestReleasedExport loads the files that a release's export-tenant wrote into an empty server.
// Each user must then see what they saw on the released server.
func TestReleasedExport(t *testing.T) {
	t.Parallel()
	for _, release := range releasesFrom("0.7.0") {
		t.Run(release, func(t *testing.T) {
			fixture, want := unpack(t, release, "data")
			dir := t.TempDir()
			s := serve(t, dir)
			const scopes = "users,conversations,messages,read,tokens,holds"
			key := strings.TrimSpace(run(t, dir, "key", "create", "load", "--data", "data", "--scope", scopes))
			report := run(t, fixture, "admin", "migrate", "--from", "parley", "export", "--url", s.URL(), "--key", key)
			if strings.Contains(report, "ignored") {
				t.Errorf("a part of the released export is ignored:\n%s", report)
			}
			for user, views := range want.Export.Views {
				var released []string
				for _, v := range views {
					released = append(released, v.normalized(t, func(media string) string { return want.Export.Files[media] }))
				}
				slices.Sort(released)
				name, _, _ := strings.Cut(user, "@")
				if got := viewsOf(t, s, name); !slices.Equal(got, released) {
					t.Errorf(strict.Marker+"%s sees\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(released, "\n"))
				}
			}
			checkLoadedRestrictions(t, s, key)
			must(t, s.Stop())
			run(t, dir, "verify", "data")
		})
	}
}

// viewsOf returns the normalized form of each of a user's conversations, sorted.
func viewsOf(t *testing.T, s *api, user string) (views []string) {
	token := s.token(t, user)
	var list struct{ Conversations []struct{ ID string } }
	s.call(t, token, "GET", "/v1/conversations", "", &list)
	for _, c := range list.Conversations {
		var v view
		path := "/v1/conversations/" + c.ID
		s.call(t, token, "GET", path+"/messages?after=0&limit=100", "", &v)
		s.call(t, token, "GET", path, "", &v.Conversation)
		views = append(views, v.normalized(t, func(media string) string { return s.download(t, token, path+"/media/"+media) }))
	}
	slices.Sort(views)
	return views
}

// checkLoadedRestrictions checks what only the backend sees: the suspension of dan, and the hold on the only group.
func checkLoadedRestrictions(t *testing.T, s *api, key string) {
	var dan struct{ Suspended bool }
	if s.call(t, key, "GET", "/v1/admin/users/dan", "", &dan); !dan.Suspended {
		t.Error("dan is not suspended")
	}
	var groups struct{ Conversations []struct{ ID string } }
	s.call(t, key, "GET", "/v1/admin/conversations?kind=group", "", &groups)
	if len(groups.Conversations) != 1 {
		t.Fatalf("the server has %d groups, want one", len(groups.Conversations))
	}
	var group struct{ Controls struct{ Hold bool } }
	if s.call(t, key, "GET", "/v1/admin/conversations/"+groups.Conversations[0].ID, "", &group); !group.Controls.Hold {
		t.Error("the group is not on hold")
	}
}
