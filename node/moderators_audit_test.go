package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley/auth"
)

func TestModeratorsCannotSendAsAUserUnrecorded(t *testing.T) {
	m := startWithModerators(t, func(*Config) {})
	m.want(m.key, "POST /admin/conversations", `{"as":"ben","kind":"group","external_id":"order"}`, http.StatusOK, "")
	for _, credential := range []string{m.key, m.signedIn("ann", nil)} {
		m.want(credential, "POST /admin/conversations/external:order/send", `{"from":"ben","text":"I resign"}`, http.StatusOK, "")
	}
	m.want(m.key, "GET /admin/audit?moderator=ann&user=ben", "", http.StatusOK, "post-message")
	if records := m.want(m.key, "GET /admin/audit?key=backend", "", http.StatusOK, ""); strings.Contains(records, "post-message") {
		t.Errorf("the key's send is recorded without --audit=all: %s", records)
	}
}

func TestModeratorClaimCannotBeOneThatUsersEdit(t *testing.T) {
	for _, claim := range []string{"nickname", "phone_number", "profile"} {
		c := Config{Issuer: "https://id.example"}
		c.Moderators = ModeratorConfig{ClientID: "console", Claim: claim, Scopes: map[string][]auth.Scope{"staff": moderatorScopes}}
		if err := c.prepareModerators(); err == nil || !strings.Contains(err.Error(), "users can change") {
			t.Errorf("%s: got %v, want a refusal", claim, err)
		}
	}
}
