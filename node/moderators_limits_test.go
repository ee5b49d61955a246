package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/access/auth"
)

func TestModeratorsCannotWriteAsAUser(t *testing.T) {
	const order = "/admin/conversations/external:order"
	m := startWithModerators(t, func(*Config) {})
	m.want(m.key, "POST /admin/conversations", `{"as":"ben","kind":"group","external_id":"order"}`, http.StatusOK, "")
	var sent struct{ Seq int }
	m.check(json.Unmarshal([]byte(m.want(m.key, "POST "+order+"/send", `{"from":"ben","text":"I stay"}`, http.StatusOK, "")), &sent))
	message := fmt.Sprint(order, "/messages/", sent.Seq)

	ann := m.signedIn("ann", nil)
	for route, body := range map[string]string{
		"POST /admin/conversations":         `{"as":"ben","kind":"group","title":"I resign"}`,
		"POST " + order + "/send":           `{"from":"ben","text":"I resign"}`,
		"POST " + order + "/replies":        `{"from":"ben"}`,
		"PATCH " + message:                  `{"text":"I resign"}`,
		"PUT " + message + "/reactions/ben": `{"emoji":"👍"}`,
	} {
		m.want(ann, route, body, http.StatusForbidden, "needs an API key")
	}
	if history := m.want(ann, "GET "+order+"/messages", "", http.StatusOK, "I stay"); strings.Contains(history, "I resign") {
		t.Errorf("the moderator's text is stored: %s", history)
	}
	for _, route := range []string{"PUT " + message + "/pin", "DELETE " + message + "/pin", "DELETE " + message} {
		m.want(ann, route, "", http.StatusNoContent, "")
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
