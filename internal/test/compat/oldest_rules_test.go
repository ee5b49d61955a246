package compat

import (
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/testenv"
)

// No leader ever hears from the third member, and so none learns which rules it knows.
func TestOldClusterEnablesOldestRulesWithAMemberDead(t *testing.T) {
	t.Parallel()
	dir, want := unpack(t, "0.2.0", "cluster")
	reserve(t, want.Peers)
	c := newCluster(t, dir, 0, want.Peers, "--shards", "2", "--events")
	for _, n := range c.Nodes {
		uncopyNode(t, n.Data)
	}
	c.start(t, 0, 1)
	must(t, c.Nodes[:2].AwaitReady())

	s := c.api(0)
	for _, x := range want.Conversations {
		var first struct {
			Rules int `json:"rules_version"`
		}
		s.call(t, want.Key, http.MethodGet, strings.Replace(x.Path, "/conversations/", "/admin/conversations/", 1), "", &first)
		if first.Rules < chat.OldestRules {
			t.Errorf("%s is served under rules version %d", x.Path, first.Rules)
		}
		s.call(t, s.token(t, x.User), http.MethodPost, x.Path+"/messages", `{"text": "with a member dead"}`, &struct{}{})
	}

	c.start(t, 2)
	must(t, c.AwaitShards(t.Context(), 2))
	for _, n := range c.Nodes {
		testenv.Eventually(t, "the rules in every replica of "+n.Name, func() bool {
			version, err := n.Metric("parley_rules_version")
			return err == nil && version >= chat.OldestRules
		})
	}
	must(t, c.Nodes.Stop())
	for _, n := range c.Nodes {
		run(t, dir, "verify", n.Data)
	}
}
