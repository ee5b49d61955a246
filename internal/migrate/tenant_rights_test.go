package migrate_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// withGap is a direct conversation in which Bob has blocked Ann during one of three messages.
func withGap(seq int) tree {
	return tree{
		"format.json": `{"version":1}`,
		"users.jsonl": `{"id":"ann"}` + "\n" + `{"id":"bob"}`,
		"conversations.jsonl": fmt.Sprintf(
			`{"id":"c","kind":"direct","messages":"m.jsonl","members":["ann",{"user":"bob","gaps":[{"from":%d,"to":%[1]d}]}]}`, seq),
		"m.jsonl": `{"seq":1,"from":"ann","at":1700000001,"text":"1"}
			{"seq":2,"from":"ann","at":1700000002,"text":"2"}
			{"seq":3,"from":"ann","at":1700000003,"text":"3"}`,
	}
}

func (s *target) blocks(t *testing.T) (pairs string) {
	for _, u := range admin.Must(s.api.ExportUsers(t.Context(), admin.ExportUsersQuery{})).Users {
		for _, other := range u.Blocked {
			pairs += u.User + " blocks " + other
		}
	}
	return pairs
}

func TestLaterLoadKeepsUsersBlock(t *testing.T) {
	t.Parallel()
	server := start(t, 0)
	for seq := 1; seq <= 3; seq++ {
		s := server.withKey(t, seq)
		s.migrate(t, withGap(seq))
		equal(t, s.blocks(t), "")
		newWorld(t, s, 1, "bob").must("bob", "PUT /blocks/ann", nil)
		s.migrate(t, withGap(seq))
		equal(t, s.blocks(t), "bob blocks ann")
	}
}

func TestResumedLoadLiftsItsOwnBlock(t *testing.T) {
	t.Parallel()
	server := start(t, 0)
	for writes := 1; writes <= 10; writes++ {
		s, files := server.withKey(t, writes), withGap(2+writes%2)
		s.loadPartly(t, files.write(t), int64(writes))
		s.migrate(t, files)
		equal(t, s.blocks(t), "")
		id := admin.Must(s.api.ListAllConversations(t.Context(), admin.ListAllConversationsQuery{})).Conversations[0].ID
		equal(t, len(s.visible(t, "bob", id)), 2)
	}
}

func TestOnlyScopeTokensLiftsBlocks(t *testing.T) {
	t.Parallel()
	s := start(t, 0)
	newWorld(t, s, 1, "ann", "bob").must("bob", "PUT /blocks/ann", nil)
	key := s.newKey(t, "users,conversations,messages,read")
	request := admin.SetPrivacyAsRequest{Unblock: []string{"ann"}, LastSeenTo: "everybody"}
	err := admin.New(s.URL(), key).SetPrivacyAs(t.Context(), "bob", request)
	contains(t, fmt.Sprint(err), `lacks the scope "tokens"`)
	equal(t, s.blocks(t), "bob blocks ann")

	o := s.options(withGap(1).with("users.jsonl", `{"id":"ann","blocked":["bob"]}`+"\n"+`{"id":"bob"}`).write(t))
	o.Key = key
	_, err = run(t, o)
	contains(t, fmt.Sprint(err), "privacy settings", `lacks the scope "tokens"`) // before any conversation
}

func TestLoadPromotesNoFollower(t *testing.T) {
	t.Parallel()
	s := start(t, 0)
	var promoted atomic.Bool
	p := proxy(s, func(_ int64, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/bob/role") {
			promoted.Store(true)
		}
		return false
	})
	defer p.Close()
	room := `{"id":"c","kind":"room","messages":"m.jsonl","members":["ann",{"user":"bob","hidden":[{"from":1,"to":1}]}]}`
	o := s.options(withGap(1).with("conversations.jsonl", room).write(t))
	o.URL = p.URL
	_, err := run(t, o)
	check(t, err)
	equal(t, promoted.Load(), false)
	var hidden []string
	for _, m := range readLines[export.Conversation](t, s.exportTenant(t), "conversations.jsonl")[0].Members {
		if len(m.Hidden) > 0 {
			hidden = append(hidden, m.User)
		}
	}
	equal(t, strings.Join(hidden, ","), "bob")
}

func TestRefusedRestrictionKeepsTheOthers(t *testing.T) {
	t.Parallel()
	s := start(t, 0)
	forward := httputil.NewSingleHostReverseProxy(admin.Must(url.Parse(s.URL())))
	p := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/hidden") {
			forward.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusRequestEntityTooLarge) // as for a member with more than 10,000 ranges
		_, _ = fmt.Fprint(w, jsonLines(object{"status": http.StatusRequestEntityTooLarge, "code": uint16(parley.TooLarge), "name": "too_large"}))
	}))
	defer p.Close()
	group := `{"id":"c","kind":"group","messages":"m.jsonl","frozen":true,"members":["ann",{"user":"bob","hidden":[{"from":1,"to":1}]}]}`
	o := s.options(withGap(1).with("conversations.jsonl", group).write(t))
	o.URL = p.URL
	report, err := run(t, o)
	check(t, err)
	contains(t, report.String(), "failed")
	controls := admin.Must(s.api.InspectConversation(t.Context(), "external:c")).Controls
	equal(t, controls != nil && controls.Frozen, true)
}
