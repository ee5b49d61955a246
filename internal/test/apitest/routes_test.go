package apitest

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

func TestEveryRouteAcceptsIDsWithoutHyphens(t *testing.T) {
	t.Parallel()
	everyRouteAccepts(t, func(w *world) string { return strings.ReplaceAll(string(w.group), "-", "") })
}

func TestEveryRouteAcceptsExternalIDs(t *testing.T) {
	t.Parallel()
	everyRouteAccepts(t, func(w *world) string { return "external:" + w.external })
}

func everyRouteAccepts(t *testing.T, spelling func(*world) string) {
	b := newBackend(t, sharedServer(t, devFlags...))
	routes := loadRoutes(b)
	w := newWorld(b, routes)
	for _, r := range routes {
		if !strings.Contains(r.path, "{conversation}") && r.OperationID != "send-as" {
			continue
		}
		spelled := *w
		spelled.group = conversation(spelling(w))
		if got := r.send(r.request(&spelled), b, w.ann); got.code() != "" || strings.Contains(string(got.body), string(spelled.group)) {
			t.Errorf("%v; want a success that spells the ID with hyphens", got)
		}
		if r.effect() == removes {
			w = newWorld(b, routes)
		}
	}
}

func TestAPIKeyStaysInItsTenant(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, sharedServer(t, devFlags...))
	routes := loadRoutes(b)
	w := newWorld(b, routes)
	w.ann.must("POST "+w.group.path("reports"), object{"messages": list{w.bob.say(w.group, secret)}})
	w.bob.must("PATCH /profile", object{"name": secret})
	snapshot := func() string {
		return string(b.get("/admin/users/"+w.bob.name+"/export").body) + string(b.get(w.group.admin("bans")).body)
	}
	before := snapshot()

	// The other tenant has users of the same names, and knows all IDs.
	other := newBackend(t, b.server)
	for _, r := range routes {
		other.must("POST /admin/users", object{"users": list{object{"user": w.bob.name}, object{"user": w.cem.name}}})
		got := r.send(r.request(w), other, other.user(w.ann.name))
		foreign := regexp.MustCompile(`\{(conversation|code|media|external_id|consumer)\}`).MatchString(r.path) || r.OperationID == "send-as"
		refused := got.status == http.StatusNotFound || strings.Contains(string(got.body), `"not_member"`)
		if got.status >= 500 || revealsSecret(got.body) || (foreign && !refused) ||
			(!foreign && strings.Contains(string(got.body), string(w.group))) {
			t.Errorf("from another tenant: %v", got)
		}
		if r.admin() {
			w.ann.call(r.line(r.request(w)), r.request(w).body).fails("bad_token")
		}
	}
	equal(t, "the tenant's data", snapshot(), before)
	w.readAll("the other tenant's requests", false, "")
}

func TestMessageID(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	uuid := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	seen := map[string]bool{}
	for _, c := range []conversation{ann.direct(bob), ann.group(bob), ann.channel(bob)} {
		send := func() string {
			return ann.must("POST "+c.path("messages"), object{"text": "hello"}, "Idempotency-Key", "key").text("message_id")
		}
		sent := []string{
			send(), b.must("POST /admin/messages", object{"from": "ann", "conversation": c, "text": "hello"}).text("messages.0.message_id"),
		}
		equal(t, "ID of a repeated send", send(), sent[0])
		ids := bob.get(c.path("messages")).sorted("messages.message_id")
		equal(t, "the operator's IDs", b.get(c.admin("messages")).sorted("messages.message_id"), ids)
		equal(t, "ID of the preview", bob.get("/conversations").get("conversations.0.preview.message_id"), sent[1])
		if !containsAll(fmt.Sprint(ids), sent) || !containsAll(string(b.get("/admin/users/bob/export").body), sent) {
			t.Errorf("the history or the export lacks one of %v", sent)
		}
		for _, id := range ids {
			if !uuid.MatchString(id) || seen[id] {
				t.Errorf("%s is not a new UUID", id)
			}
			seen[id] = true
		}
	}
}

func TestCORS(t *testing.T) {
	t.Parallel()
	const allowOrigin = "Access-Control-Allow-Origin"
	for _, flags := range [][]string{devFlags, gatewayFlags} {
		b := newBackend(t, sharedServer(t, flags...))
		ann := b.user("ann")
		for origin, allowed := range map[string]bool{
			appOrigin:                   true,
			appOrigin + ".evil.example": false,
			"http://app.example.com":    false,
			"null":                      false,
		} {
			var want []string
			if allowed {
				want = []string{origin}
			}
			preflight := fetch(t, "OPTIONS", b.server.URL()+"/v1/profile", nil, "Origin", origin, "Access-Control-Request-Method", "PATCH")
			for _, r := range []*response{
				preflight,
				ann.must("GET /profile", nil, "Origin", origin),
				fetch(t, "GET", b.server.URL()+"/v1/profile", nil, "Origin", origin), // a page must be able to read an error
			} {
				equal(t, fmt.Sprint(flags, " ", origin, " ", r), r.header.Values(allowOrigin), want)
				equal(t, "Vary", r.header.Values("Vary"), list{"Origin"})
				equal(t, "credentials", r.header.Get("Access-Control-Allow-Credentials"), "")
			}
			granted := preflight.header.Get("Access-Control-Allow-Methods") + preflight.header.Get("Access-Control-Allow-Headers")
			needed := []string{"PATCH", "Authorization", "Content-Type", "Idempotency-Key"}
			equal(t, "preflight from "+origin, preflight.code() == "" && containsAll(granted, needed), allowed)
		}
	}
}
