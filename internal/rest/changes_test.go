package rest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// scene is a group in which ann and then bob have written. In what it sends and returns, the names of
// its users lack the suffix that makes them unique, and GROUP stands for the group's path.
type scene struct {
	*server
	t      *testing.T
	suffix string
	group  string
}

func newScene(t *testing.T, s *server, n int) scene {
	x := scene{server: s, t: t, suffix: fmt.Sprint("-", n, "x")}
	x.group = s.group("ann"+x.suffix, "bob"+x.suffix, "cem"+x.suffix)
	x.do("ann", "POST GROUP/messages", `{"text":"word of ann"}`) // seq 2
	x.do("bob", "POST GROUP/messages", `{"text":"word of bob"}`) // seq 3
	return x
}

// try sends a request as a user, or as the backend if that is empty.
func (x scene) try(user, what, body string) reply {
	names := strings.NewReplacer(
		"GROUP", "/conversations/"+x.group,
		"channel", "channel", // contains a name
		"ann", "ann"+x.suffix, "bob", "bob"+x.suffix, "cem", "cem"+x.suffix,
	)
	token := x.operator
	if user != "" {
		token = x.as(user + x.suffix)
	}
	r := x.ask(token, names.Replace(what), names.Replace(body))
	r.t = x.t
	return r
}

func (x scene) do(user, what, body string) {
	x.t.Helper()
	x.try(user, what, body).into(nil)
}

// create returns the path of a new conversation of ann.
func (x scene) create(body string) string {
	var c Conversation
	x.try("ann", "POST /conversations", body).into(&c)
	return "/conversations/" + c.ID
}

func (x scene) plain(text string) string { return strings.ReplaceAll(text, x.suffix, "") }

func (x scene) suspend(on bool) {
	bob, _ := x.service.User(parley.DefaultTenant, "bob"+x.suffix)
	x.check(chat.Admin{Service: x.service}.Suspend(x.t.Context(), bob, on))
}

// startReply opens a streamed reply of bob.
func (x scene) startReply() (finish func(text string)) {
	c, err := parley.ParseConversationID(x.group)
	x.check(err)
	bob, err := x.service.Login(x.t.Context(), parley.DefaultTenant, "bob"+x.suffix, chat.Device{})
	x.check(err)
	r, err := x.service.Send(x.t.Context(), bob.Identity, parley.Draft{
		Conversation: c, Stream: bob.Stream, Number: 1, Kind: parley.KindText, Extras: parley.Extras{Streaming: true},
	})
	x.check(err)
	return func(text string) {
		x.check(chat.Streamed{Service: x.service}.Finish(x.t.Context(), bob.Identity, c, r.Seq, []byte(text)))
	}
}

const ofAnn, ofBob = "word of ann", "word of bob"

// sceneChanges are what can happen in a scene, with what bob's search for "word" finds afterwards, and
// what their export has and lacks.
var sceneChanges = map[string]struct {
	act        func(x scene)
	found      []string
	has, lacks string
}{
	"message.created": {act: func(scene) {}, found: []string{ofAnn, ofBob}, has: ofAnn},
	"message.edited": {
		act:   func(x scene) { x.do("bob", "PATCH GROUP/messages/3", `{"text":"word, edited by bob"}`) },
		found: []string{ofAnn, "word, edited by bob"}, has: "edited by bob", lacks: ofBob,
	},
	"message.deleted": {
		act:   func(x scene) { x.do("ann", "DELETE GROUP/messages/2?everyone=true", "") },
		found: []string{ofBob}, has: `"deleted":true`, lacks: ofAnn,
	},
	"message.expired": {
		act: func(x scene) {
			x.do("ann", "PATCH GROUP", `{"timer":3600}`)
			x.do("bob", "POST GROUP/messages", `{"text":"expired word of bob"}`)
			x.ahead.Add(int64(2 * time.Hour))
		},
		found: []string{ofAnn, ofBob}, lacks: "expired word",
	},
	"reaction.added": {
		act:   func(x scene) { x.do("bob", "PUT GROUP/messages/2/reaction", `{"emoji":"🦊"}`) },
		found: []string{ofAnn, ofBob}, has: "🦊",
	},
	"reaction.removed": {
		act: func(x scene) {
			x.do("bob", "PUT GROUP/messages/2/reaction", `{"emoji":"🦊"}`)
			x.do("bob", "DELETE GROUP/messages/2/reaction", "")
		},
		found: []string{ofAnn, ofBob}, lacks: "🦊",
	},
	"message.pinned": {
		act:   func(x scene) { x.do("ann", "PUT GROUP/messages/3/pin", "") },
		found: []string{ofAnn, ofBob}, has: `"pinned_messages":[3]`,
	},
	"message.unpinned": {
		act: func(x scene) {
			x.do("ann", "PUT GROUP/messages/3/pin", "")
			x.do("ann", "DELETE GROUP/messages/3/pin", "")
		},
		found: []string{ofAnn, ofBob}, has: `"type":"unpinned"`, lacks: `"pinned":true`,
	},
	"poll.voted": {
		act: func(x scene) {
			x.do("ann", "POST GROUP/messages", pollWith(""))
			x.do("bob", "PUT GROUP/messages/4/vote", `{"options":[1]}`)
		},
		found: []string{ofAnn, ofBob}, has: `{"count":1,"mine":true,"users":["bob"]}`,
	},
	"call.ended": {
		act: func(x scene) {
			x.do("bob", "POST GROUP/messages", `{"text":"Voice call","card":{"type":"call"}}`)
			bob, err := chat.FindUser(x.service, parley.DefaultTenant, "bob"+x.suffix)
			c, _ := parley.ParseConversationID(x.group)
			ctx, ringing := x.t.Context(), rules.Call{Phase: rules.PhaseRinging}.AppendTo(nil)
			err = errors.Join(err, x.service.AnnotateCall(ctx, bob, c, 4, parley.AnnotationCall, ringing),
				x.service.AnnotateCall(ctx, bob, c, 4, parley.AnnotationCallAnswer, []byte{1, 0}))
			if err != nil {
				x.t.Fatal(err)
			}
			x.do("", "DELETE /adminGROUP/call", "")
		},
		found: []string{ofAnn, ofBob}, has: `"phase":"missed"`,
	},
	"poll.closed": {
		act: func(x scene) {
			x.do("ann", "POST GROUP/messages", pollWith(""))
			x.do("bob", "PUT GROUP/messages/4/vote", `{"options":[1]}`)
			x.do("ann", "POST GROUP/messages/4/close-poll", "")
		},
		found: []string{ofAnn, ofBob}, has: `"closed":true`,
	},
	"conversation.created": {
		act: func(x scene) {
			direct := x.create(`{"kind":"direct","peer":"bob"}`)
			x.do("bob", "POST "+direct+"/messages", `{"text":"direct word of bob"}`)
		},
		found: []string{"direct word of bob", ofAnn, ofBob}, has: `"kind":"direct"`,
	},
	"conversation.updated": {
		act: func(x scene) {
			x.do("ann", "PATCH GROUP", `{"title":"word in the title","description":"a description"}`)
		},
		found: []string{ofAnn, ofBob}, has: `"title":"word in the title","description":"a description"`,
	},
	"conversation.read": {
		act: func(x scene) {
			x.do("ann", "POST GROUP/messages", `{"text":"more"}`)
			x.do("bob", "PUT GROUP/marks", `{"read":4}`)
		},
		found: []string{ofAnn, ofBob}, has: `"read":4,"unread":0`,
	},
	"conversation.deleted": {act: func(x scene) { x.do("", "DELETE /adminGROUP", "") }, lacks: "word"},
	"member.added": {
		act:   func(x scene) { addLate(x, `{"users":["bob"]}`) },
		found: []string{"later word", ofAnn, ofBob}, has: "later word", lacks: "earlier word",
	},
	"shared history": {
		act:   func(x scene) { addLate(x, `{"users":["bob"],"share_history":true}`) },
		found: []string{"earlier word", "later word", ofAnn, ofBob}, has: "earlier word",
	},
	"member.removed": {
		act: func(x scene) {
			x.do("ann", "DELETE GROUP/members/bob", "")
			x.do("ann", "POST GROUP/messages", `{"text":"later word"}`)
		},
		found: []string{ofAnn, ofBob}, has: ofAnn, lacks: "later word",
	},
	"member.role_changed": {
		act:   func(x scene) { x.do("ann", "PUT GROUP/members/bob/role", `{"role":"admin"}`) },
		found: []string{ofAnn, ofBob}, has: `"role":"admin","last"`,
	},
	"member.banned": {
		act: func(x scene) {
			x.do("", "PUT /adminGROUP/bans/bob", "")
			x.do("ann", "POST GROUP/messages", `{"text":"later word"}`)
		},
		found: []string{ofAnn, ofBob}, has: ofAnn, lacks: "later word",
	},
	"report.created": {
		act: func(x scene) {
			x.do("bob", "POST GROUP/reports", `{"messages":[2],"reason":"reason of bob"}`)
			x.do("ann", "POST GROUP/reports", `{"messages":[3],"reason":"rude"}`)
			x.do("ann", "DELETE GROUP/messages/2?everyone=true", "")
		},
		found: []string{ofBob}, lacks: ofAnn, // the copy in the report is for the operator
	},
	"conversation.frozen": {
		act:   func(x scene) { x.do("", "PATCH /adminGROUP/controls", `{"frozen":true}`) },
		found: []string{ofAnn, ofBob}, has: ofBob,
	},
	"conversation.controls_changed": {
		act: func(x scene) {
			x.do("bob", "PUT GROUP/messages/2/reaction", `{"emoji":"🦊"}`)
			x.do("", "PATCH /adminGROUP/controls", `{"permissions":{"leave":"nobody","delete":"nobody","react":"nobody"}}`)
		},
		found: []string{ofAnn, ofBob}, has: ofBob,
	},
	"member.silenced": {
		act: func(x scene) {
			x.do("bob", "PUT GROUP/messages/2/reaction", `{"emoji":"🦊"}`)
			x.do("ann", "PUT GROUP/members/bob/silence", `{"until":"2100-01-01T00:00:00Z"}`)
		},
		found: []string{ofAnn, ofBob}, has: ofBob,
	},
	"user.updated": {
		act:   func(x scene) { x.do("bob", "PATCH /profile", `{"name":"name of bob"}`) },
		found: []string{ofAnn, ofBob}, has: "name of bob",
	},
	"user.suspended": {
		act:   func(x scene) { x.suspend(true) },
		found: []string{ofAnn, ofBob}, has: `"suspended":true`,
	},
	"user.reinstated": {
		act: func(x scene) {
			x.suspend(true)
			x.suspend(false)
		},
		found: []string{ofAnn, ofBob}, lacks: "suspended",
	},
	"user.erased": {
		act: func(x scene) {
			x.do("cem", "POST GROUP/messages", `{"text":"word of cem"}`)
			x.do("", "DELETE /admin/users/cem?messages=true", "")
		},
		found: []string{ofAnn, ofBob}, lacks: "cem",
	},
	"muted or archived": {
		act: func(x scene) {
			x.do("bob", "PATCH GROUP/preferences", `{"archived":true,"muted_until":"2100-01-01T00:00:00Z"}`)
		},
		found: []string{ofAnn, ofBob}, has: `"archived":true,"muted_until"`,
	},
	"blocked": {
		act: func(x scene) {
			direct := x.create(`{"kind":"direct","peer":"bob"}`)
			x.do("bob", "POST "+direct+"/messages", `{"text":"direct word of bob"}`)
			x.do("bob", "PUT /blocks/ann", "")
			x.do("ann", "POST "+direct+"/messages", `{"text":"blocked word"}`)
		},
		found: []string{"direct word of bob", ofAnn, ofBob}, has: `"blocked":true`, lacks: "blocked word",
	},
	"blocked stranger": {
		act:   func(x scene) { x.do("bob", "PUT /blocks/cem", "") },
		found: []string{ofAnn, ofBob}, has: `"blocked":true`,
	},
	"hidden message": {
		act: func(x scene) {
			x.do("bob", "PUT GROUP/marks", `{"read":3}`)
			x.do("bob", "DELETE GROUP/messages/3", "")
		},
		found: []string{ofAnn}, lacks: ofBob,
	},
	"imported message": {
		act: func(x scene) {
			x.do("", "POST /adminGROUP/messages",
				`{"after":3,"messages":[{"from":"bob","at":"2019-05-01T12:00:00Z","text":"old word of bob"}]}`)
		},
		found: []string{"old word of bob", ofAnn, ofBob}, has: `"imported":"2019-05-01T12:00:00Z"`,
	},
	"thread-only reply": {
		act: func(x scene) {
			x.do("bob", "POST GROUP/messages", `{"text":"threaded word of bob","thread":2,"thread_only":true}`)
		},
		found: []string{"threaded word of bob", ofAnn, ofBob}, has: `"thread":2,"thread_only":true`,
	},
	"open reply": {act: func(x scene) { x.startReply() }, found: []string{ofAnn, ofBob}, has: `"streaming":true`},
	"finished reply": {
		act:   func(x scene) { x.startReply()("streamed word of bob" + x.suffix) },
		found: []string{"streamed word of bob", ofAnn, ofBob}, has: "streamed word", lacks: `"streaming"`,
	},
	"failed reply": {act: func(x scene) { x.startReply()("") }, found: []string{ofAnn, ofBob}, lacks: `"streaming"`},
	"follower": {
		act: func(x scene) {
			channel := x.create(`{"kind":"channel","title":"news"}`)
			x.do("ann", "POST "+channel+"/messages", `{"text":"word in the news"}`)
			x.do("ann", "POST "+channel+"/members", `{"users":["bob"]}`)
			x.do("bob", "PUT "+channel+"/messages/2/reaction", `{"emoji":"🦊"}`)
		},
		found: []string{"word in the news", ofAnn, ofBob}, has: "word in the news",
	},
	"removed device": {
		act: func(x scene) {
			phone := chat.Device{ID: parley.DeviceID{1}, Name: "lost phone"}
			_, err := x.service.Login(x.t.Context(), parley.DefaultTenant, "bob"+x.suffix, phone)
			x.check(err)
			x.do("", "DELETE /admin/users/bob/devices", "")
		},
		found: []string{ofAnn, ofBob}, lacks: "lost phone",
	},
}

// addLate adds bob to another group between two messages.
func addLate(x scene, body string) {
	other := x.create(`{"kind":"group","title":"other"}`)
	x.do("ann", "POST "+other+"/messages", `{"text":"earlier word"}`)
	x.do("ann", "POST "+other+"/members", body)
	x.do("ann", "POST "+other+"/messages", `{"text":"later word"}`)
}

func TestSearchExportAndErasureAfterEachChange(t *testing.T) {
	s, n := start(t, Options{Rate: 10_000, Burst: 10_000}), 0
	for name, c := range sceneChanges {
		n++
		t.Run(name, func(t *testing.T) {
			x := newScene(t, s, n)
			c.act(x)

			found := x.found(x.operator, "/admin/search/messages?q=word&user=bob"+x.suffix)
			for i := range found {
				found[i] = x.plain(found[i])
			}
			if !slices.Equal(found, c.found) {
				t.Errorf("the search finds %q, want %q", found, c.found)
			}

			export := x.plain(string(x.try("", "GET /admin/users/bob/export", "").body))
			complete := strings.Contains(export, `"complete":true`)
			if !complete || !strings.Contains(export, c.has) || (c.lacks != "" && strings.Contains(export, c.lacks)) {
				t.Errorf("want an export with %q and without %q:\n%s", c.has, c.lacks, export)
			}

			x.do("", "DELETE /admin/users/bob?messages=true", "")
			traces := []string{"bob" + x.suffix, "🦊", `"streaming"`, `"pinned":true`, `"voters":1`, `"count":1`}
			for _, path := range []string{
				"/adminGROUP", "/adminGROUP/messages", "/adminGROUP/bans", "/adminGROUP/pins",
				"/admin/users/ann/export", "/admin/reports", "/admin/search/messages?q=bob",
			} {
				r := x.try("", "GET "+path, "")
				remains := func(trace string) bool { return strings.Contains(string(r.body), trace) }
				if r.status >= 500 || slices.ContainsFunc(traces, remains) {
					t.Errorf("after the erasure, %s gives %d %s", path, r.status, r.body)
				}
			}
		})
	}
}
