package rest

import (
	"bytes"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

var update = flag.Bool("update", false, "write docs/openapi.json anew")

const committed = "../../docs/openapi.json"

// The specification that people read is that of the code.
func TestSpecificationIsCommitted(t *testing.T) {
	now := Specification()
	if *update {
		if err := os.WriteFile(committed, now, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	was, err := os.ReadFile(committed)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(was, now) {
		t.Error("docs/openapi.json is not that of the code; run: go test ./internal/rest -run Committed -update")
	}
	s := start(t, Options{RequestsMax: 1})
	s.api.ordinary.running.Take(0, s.api.ordinary.limit) // it takes none
	if r := s.ask("", "GET /openapi.json", ""); !bytes.Equal(r.body, now) {
		t.Errorf("the server says something else: %d, %d bytes", r.status, len(r.body))
	}
	s.api.ordinary.running.Release(0)
}

// bodies are such as an operation carries out, for those that want one.
var bodies = map[string]string{
	"create-conversation": `{"kind":"channel","title":"news"}`, "describe-conversation": `{"title":"x"}`, "prefer": `{"pinned":true}`,
	"mark": `{"read":1}`, "add-members": `{"users":["ann"]}`, "set-role": `{"role":"admin"}`, "invite": `{}`, "send-message": `{"text":"x"}`,
	"upload-media": `{"size":1,"type":"image/png","sha256":"` + strings.Repeat("0", 64) + `"}`,
	"report":       `{"messages":[2]}`, "edit-message": `{"text":"x"}`, "react": `{"emoji":"x"}`, "set-profile": `{}`, "create-token": `{"user":"ann"}`, "import-users": `{"users":[{"user":"ann"}]}`,
	"create-conversation-as": `{"as":"ann","kind":"channel"}`, "import-messages": `{"messages":[{"from":"ann","at":"2024-01-01T00:00:00Z"}]}`,
	"send-as": `{"from":"bot","users":["ann"],"text":"x"}`,

	"control": `{"frozen":false}`, "set-controls": `{"frozen":false}`, "post-message": `{"from":"ann","text":"x"}`,
	"silence": `{"until":"2999-01-01T00:00:00Z"}`, "silence-member": `{"until":"2999-01-01T00:00:00Z"}`,
	"import-changes": `{"changes":[{"type":"read","user":"ann","seq":1}]}`,
	"react-as":       `{"emoji":"x"}`, "mark-as": `{"read":1}`, "prefer-as": `{"pinned":true}`,
	"upload-as": `{"from":"ann","size":1,"type":"image/png","sha256":"` + strings.Repeat("0", 64) + `"}`,

	"hide-as": `{"conceal_read":true}`, "set-privacy-as": `{}`, "import-poll-totals": `{"voters":1,"totals":[1,0]}`,

	"preview-link": previewRequest, "admin-preview-link": previewRequest,
	"vote": `{"options":[0]}`, "vote-as": `{"options":[0]}`, "join-room": `{"external_id":"x"}`,

	"update-conversation": `{"title":"x"}`, "admin-add-members": `{"users":["ann"]}`, "admin-set-role": `{"role":"admin"}`,
	"start-reply": `{"from":"ann"}`, "append-reply": `{"offset":0}`, "finish-reply": `{"text":"x"}`, "edit-any-message": `{"text":"x"}`, "show-typing": `{"from":"ann"}`,
	"set-push-address": `{"provider":"fcm","address":"x"}`, "replay-consumer": `{}`, "suspend-user-with": `{}`,
	"forward-media":  `{"source":"00000000-0000-4000-8000-000000000002","media":"00000000-0000-4000-8000-000000000002"}`,
	"upload-picture": `{"size":1,"type":"image/png","sha256":"` + strings.Repeat("0", 64) + `"}`,
}

// bodiless are the operations that change something and want no body.
var bodiless = []string{
	"close-report", "suspend-user", "join", "create-stream", "block", "ban", "ban-from-room",
	"pin-message", "admin-pin-message", "close-poll", "admin-close-poll", "follow-thread", "set-hold",
}

// operations calls f with each operation of the specification, with its path filled in.
func operations(t *testing.T, s *server, conversation string, f func(id, what, body string, admin bool)) {
	t.Helper()
	var spec struct {
		Paths map[string]map[string]struct {
			OperationID string                `json:"operationId"`
			Security    []map[string][]string `json:"security"`
		}
	}
	if err := json.Unmarshal(Specification(), &spec); err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer("/voters", "/voters?option=0", "{conversation}", conversation, "{user}", "ann", "{seq}", "2", "{code}", "x", "{external_id}", "x", "{consumer}", "x", "{report}", "1", "{device}", conversation, "{media}", conversation)
	for _, path := range slices.Sorted(maps.Keys(spec.Paths)) {
		for method, op := range spec.Paths[path] {
			body, ok := bodies[op.OperationID]
			if !ok && method != "get" && method != "delete" && !slices.Contains(bodiless, op.OperationID) {
				t.Errorf("%s is a new operation: say here how it is called", op.OperationID)
			}
			if len(op.Security) != 1 {
				t.Errorf("%s is open to all", op.OperationID)
				continue
			}
			_, admin := op.Security[0]["admin"]
			f(op.OperationID, strings.ToUpper(method)+" "+strings.TrimPrefix(fill.Replace(path), "/v1"), body, admin)
		}
	}
	if s == nil {
		t.Fatal("no server")
	}
}

// Nobody gets into an operation with nothing, with a token that is no good, or with what
// is for the other side.
func TestEveryOperationWantsItsCaller(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group, ann := s.group("ann", "bob"), s.as("ann")
	operations(t, s, group, func(_, what, body string, admin bool) {
		other := s.operator
		if admin {
			other = ann
		}
		for _, token := range []string{"", "x", other, s.operator + "x", ann[:len(ann)-2]} {
			s.ask(token, what, body, "Idempotency-Key", "x").refused(parley.BadToken)
		}
	})
}

// A stranger is told of a conversation what he is told of one that is not there.
func TestStrangersLearnNothing(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group, nowhere, eve := s.group("ann", "bob"), "00000000-0000-4000-8000-000000000001", s.as("eve")
	s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", `{"text":"secret"}`).into(nil)
	said := make(map[string]reply)
	operations(t, s, nowhere, func(id, what, body string, admin bool) {
		if !admin && strings.Contains(what, nowhere) && !strings.Contains(what, "/devices/") {
			said[id] = s.ask(eve, what, body)
		}
	})
	operations(t, s, group, func(id, what, body string, _ bool) {
		was, ok := said[id]
		if !ok {
			return
		}
		now := s.ask(eve, what, body)
		if now.refused(parley.NotMember); now.status != was.status || !bytes.Equal(now.body, was.body) {
			t.Errorf("%s: %s, and where there is none %s", id, now.body, was.body)
		}
	})
	if len(said) < 15 {
		t.Errorf("only %d operations are about conversations", len(said))
	}
}

// What does not fit is refused before it is carried out, with the place where it is wrong.
func TestUnreadableRequests(t *testing.T) {
	s := start(t, Options{})
	group, ann := s.group("ann", "bob"), s.as("ann")
	messages := "POST /conversations/" + group + "/messages"
	for name, c := range map[string]struct {
		what, body string
		status     int
	}{
		"no JSON":             {messages, `{`, 400},
		"an unknown member":   {messages, `{"txt":"x"}`, 422},
		"another type":        {messages, `{"text":7}`, 422},
		"no such kind":        {messages, `{"kind":"system"}`, 422},
		"text and data":       {messages, `{"text":"x","data":"eA=="}`, 422},
		"a number alone":      {messages, `{"text":"x","number":1}`, 422},
		"no id":               {"GET /conversations/x", ``, 422},
		"a cursor of nowhere": {"GET /conversations?cursor=x", ``, 422},
		"too long a page":     {"GET /conversations?limit=101", ``, 422},
		"no such operation":   {"GET /nothing", ``, 404},
		"no such method":      {"PUT /badge", ``, 405},
		"too large":           {messages, `{"text":"` + strings.Repeat("x", bodyMax) + `"}`, 413},
	} {
		r := s.ask(ann, c.what, c.body)
		if r.status != c.status || r.header.Get("Content-Type") != "application/problem+json" || !regexp.MustCompile(`"code":200[34]`).Match(r.body) {
			t.Errorf("%s: %d %.300s; want %d", name, r.status, r.body, c.status)
		}
	}
}
