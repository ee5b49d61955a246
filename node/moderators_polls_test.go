package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

func TestModeratorsLearnNoAnonymousVote(t *testing.T) {
	strict.Test(t)
	m := startWithModerators(t, func(*Config) {})
	moderator := m.signedIn("mod", nil)
	for _, c := range []struct {
		kind, field string
		anonymous   bool
		hidden      string
	}{
		{"group", `"members":[%q]`, true, `"mine"`},
		{"channel", `"title":%q`, false, `"mine"`},
		{"direct", `"peer":%q`, true, `"count"`}, // the voter blocks the peer, and so sees only their own vote
	} {
		voter := c.kind + "-voter"
		token := m.signedIn(voter, nil)
		var made struct {
			ID  string
			Seq int
		}
		post := func(path, body string) {
			m.check(json.Unmarshal([]byte(m.want(m.key, "POST "+path, body, http.StatusOK, "")), &made))
		}
		post("/admin/conversations", fmt.Sprintf(`{"as":"ann","kind":%q,`+c.field+"}", c.kind, voter))
		chat := "/admin/conversations/" + made.ID
		if c.kind == "channel" {
			m.want(m.key, "POST "+chat+"/members", `{"users":["`+voter+`"]}`, http.StatusNoContent, "")
		}
		card := fmt.Sprintf(`{"type":"poll","question":"Strike?","options":["Yes","No"],"anonymous":%t}`, c.anonymous)
		post(chat+"/send", `{"from":"ann","text":"Strike?","card":`+card+"}")
		poll, user := fmt.Sprint(chat, "/messages/", made.Seq), "/admin/users/"+voter
		m.want(m.key, "PUT "+poll+"/votes/"+voter, `{"options":[0]}`, http.StatusNoContent, "")
		if c.kind == "direct" {
			m.want(token, "PUT /blocks/ann", "", http.StatusNoContent, "")
		}
		m.want(m.key, "PUT "+poll+"/votes/ann", `{"options":[1]}`, http.StatusNoContent, "")

		m.want(m.key, "GET "+user+"/export", "", http.StatusOK, `"mine":true`)
		m.want(moderator, "GET "+poll+"/voters?option=0", "", http.StatusForbidden, "hides")
		for _, read := range []struct{ path, has, lacks string }{
			{user + "/export", "Strike?", c.hidden},
			{user + "/conversations", "Strike?", c.hidden},
			{user + "/search/messages?q=strike", "Strike?", c.hidden},
			{"/admin/search/messages?q=strike&user=" + voter, "Strike?", c.hidden},
			{chat + "/messages", `"options":[{"count":1},{"count":1}]`, `"mine"`},
			{"/admin/audit?user=" + voter, "export-user", "vote-as"},
		} {
			if response := m.want(moderator, "GET "+read.path, "", http.StatusOK, read.has); strings.Contains(response, read.lacks) {
				t.Errorf("%s: %s has %s: %s", c.kind, read.path, read.lacks, response)
			}
		}
	}
}
