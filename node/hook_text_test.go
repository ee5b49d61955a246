package node

import (
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

// requestsWithText returns each request that shows a text to other users, without sends and edits.
func requestsWithText(room []byte, text string) []*wire.Request {
	return []*wire.Request{
		{React: &wire.React{Conversation: room, Seq: 2, Emoji: text}},
		{Rename: &wire.Rename{Conversation: room, Title: text}},
		{Describe: &wire.Describe{Conversation: room, Description: &text}},
		{Create: &wire.Create{Title: text}},
		{SetProfile: &wire.SetProfile{Name: &text}},
	}
}

// group returns a group of ann's with a message at sequence 2.
func (m *moderator) group(ann *device) []byte {
	room := ann.ask(&wire.Request{Create: &wire.Create{Title: "group", Key: "k"}}).GetState().GetConversation()
	wantCode(m.t, ann.send(room, 7, 1, "hello"), parley.OK)
	return room
}

func TestHookSeesOtherTextOnlyIfItAsks(t *testing.T) {
	t.Parallel()
	m := startModerated(t, nil)
	ann := connect(t, m, "ann", wire.Binary)
	room := m.group(ann)
	for _, q := range requestsWithText(room, "bad") {
		wantCode(t, ann.ask(q), parley.OK)
	}
	askHTTP(t, m.Node, tokenOf(t, m, `{"user":"ann"}`), "PATCH /profile", `{"name":"bad"}`)
	m.saw("hello")
}

func TestHookWithAllText(t *testing.T) {
	t.Parallel()
	var key string
	m := startModerated(t, func(c *Config) {
		var err error
		key, err = auth.CreateAPIKey(c.Data, "test", 0, auth.Scopes...)
		if err != nil {
			t.Fatal(err)
		}
		c.Hook.AllText = true
	})
	ann, bob, _ := m.pair()
	room := m.group(ann)
	m.saw("group", "hello")
	for text, want := range map[string]parley.Code{"bad": parley.Rejected, "good": parley.OK} {
		for _, q := range requestsWithText(room, text) {
			wantCode(t, ann.ask(q), want)
		}
		var got []string
		for i, call := range m.saw(text, text, text, text, text) {
			field := []string{"emoji", "title", "description", "title", "name"}[i]
			got = append(got, strings.Split(call.Type, ".")[2])
			if call.Data[field] != text {
				t.Errorf("%s lacks %s: %v", call.Type, field, call.Data)
			}
		}
		if !reflect.DeepEqual(got, []string{"react", "describe", "describe", "create", "profile"}) {
			t.Errorf("the types are %q", got)
		}
	}

	id := parley.ConversationID(room).String()
	token, path := tokenOf(t, m, `{"user":"ann"}`), "/conversations/"+id
	for what, body := range map[string]string{
		"PUT " + path + "/messages/2/reaction": `{"emoji":"bad"}`,
		"PATCH " + path:                        `{"title":"bad"}`,
		"POST /conversations":                  `{"kind":"channel","title":"bad"}`,
		"PATCH /profile":                       `{"name":"bad"}`,
	} {
		method, below, _ := strings.Cut(what, " ")
		q, err := http.NewRequestWithContext(t.Context(), method, m.URL()+"/v1"+below, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Authorization", "Bearer "+token)
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Body.Close()
		if r.StatusCode != http.StatusForbidden {
			t.Errorf("%s: status %d", what, r.StatusCode)
		}
		m.saw("bad")
	}
	if title := ann.ask(&wire.Request{State: &wire.GetState{Conversation: room}}).GetState().GetTitle(); title != "good" {
		t.Errorf("the title is %q", title)
	}

	m.setDown(true) // none of these needs the endpoint
	wantCode(t, bob.ask(requestsWithText(room, "stranger")[1]), parley.NotMember)
	wantCode(t, ann.ask(requestsWithText(room, "")[0]), parley.OK)
	wantCode(t, ann.ask(&wire.Request{Create: &wire.Create{Title: "group", Key: "k"}}), parley.OK)
	askHTTP(t, m.Node, key, "PATCH /admin"+path, `{"title":"bad, but from the backend"}`)
	m.saw()
	wantCode(t, ann.ask(requestsWithText(room, "new")[1]), parley.Unavailable)
}
