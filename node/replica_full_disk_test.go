package node

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// No node can take over, so the leader stays, and its followers store what it accepts.
func TestClusterWithFullDisksDeletesAndRevokes(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startTrio(t, nil)
	first := w.nodes[w.leader()]
	ann := connect(t, first, "ann", wire.Binary)
	connect(t, first, "bob", wire.Binary)
	room := ann.direct("bob")
	ann.persist(ann.text(room, 1, "hello"))
	stored, key, err := auth.NewAPIKey("tool", parley.DefaultTenant, auth.ScopeUsers, auth.ScopeConversations, auth.ScopeMessages)
	w.check(err)
	encoded, err := json.Marshal(stored)
	w.check(err)
	if status, text := w.tool(http.MethodPost, "/cluster/keys", string(encoded)); status != http.StatusOK {
		t.Fatal(status, text)
	}
	usage, err := vfs.Default.GetDiskUsage(w.configs[0].Data)
	w.check(err)
	for i := range w.nodes {
		w.stop(i)
	}
	for i := range w.nodes {
		w.configs[i].Chat.Engine.ReserveBytes = usage.AvailBytes / 3 * 4
		w.start(i)
	}
	testenv.Eventually(t, "full disks", func() bool {
		for _, r := range w.nodes {
			if e := r.engine(); e == nil || !e.Health().ReadOnly {
				return false
			}
		}
		return true
	})
	expect := func(method, path, body string, want int) {
		t.Helper()
		testenv.Eventually(t, method+" "+path, func() bool {
			q, err := http.NewRequestWithContext(t.Context(), method, w.nodes[w.leader()].URL()+"/v1/admin"+path, strings.NewReader(body))
			w.check(err)
			q.Header.Set("Authorization", "Bearer "+key)
			q.Header.Set("Content-Type", "application/json")
			r, err := http.DefaultClient.Do(q)
			w.check(err)
			w.check(r.Body.Close())
			return r.StatusCode == want
		})
	}
	expect("POST", "/users", `{"users":[{"user":"cem"}]}`, http.StatusServiceUnavailable)
	expect("DELETE", "/conversations/"+parley.ConversationID(room).String(), "", http.StatusNoContent)
	expect("DELETE", "/users/bob?messages=true", "", http.StatusOK)
	if status, text := w.tool(http.MethodDelete, "/cluster/keys?id="+stored.ID, ""); status != http.StatusOK {
		t.Fatal(status, text)
	}
	expect("DELETE", "/users/ann", "", http.StatusUnauthorized)
	testenv.Eventually(t, "every node to rewrite its segment", func() bool {
		for _, r := range w.nodes {
			if r.engine().Stats().ErasedBytes == 0 {
				return false
			}
		}
		return true
	})
}
