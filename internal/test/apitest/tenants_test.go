package apitest

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// tenantMark separates a caller's API key from the value of its header Parley-Tenant.
const tenantMark = "#tenant="

// newKey returns a backend whose key has all scopes, and the flags of "parley key create".
func newKey(t *testing.T, s *instance, flags ...string) backend {
	t.Helper()
	scopes := strings.ReplaceAll(strings.Trim(fmt.Sprint(auth.Scopes), "[]"), " ", ",") + ",holds"
	key, err := server.Run(t.Context(), append([]string{"key", "create", "service", "--data", s.Data, "--scope", scopes}, flags...)...)
	check(t, err)
	b := backend{caller{t, s, key}}
	testenv.Eventually(t, "the server to load the API key", func() bool { return b.call("GET /admin/usage", nil).code() == "" })
	return b
}

// naming returns the backend whose requests have a value in the header Parley-Tenant.
func (b backend) naming(tenant any) backend {
	b.bearer += fmt.Sprint(tenantMark, tenant)
	return b
}

// follower starts three nodes with two shards, and returns one that leads neither.
func follower(t *testing.T, flags []string) *instance {
	flags = slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return flag == "--dev" })
	c := server.StartCluster(t, 3, append(flags, "--dev=false", "--keys", keyFile, "--shards", "2", "--admin-listen", "127.0.0.1:0",
		"--partitions", "8", "--head-size", "8MiB", "--disk-reserve", "1MiB")...)
	check(t, c.AwaitShards(t.Context(), 2))
	var found *instance
	testenv.Eventually(t, "a node that leads no shard", func() bool {
		return slices.ContainsFunc(c.Nodes, func(n *server.Process) bool {
			found = &instance{Process: n, shards: "2"}
			return found.metric(t, "parley_replica_leader") == 0
		})
	})
	return found
}

func TestKeyForAllTenants(t *testing.T) {
	t.Parallel()
	flags := append(slices.Clone(devFlags), "--audit")
	for name, start := range map[string]func(*testing.T) *instance{
		"standalone": func(t *testing.T) *instance { return ownServer(t, flags...) },
		"follower":   func(t *testing.T) *instance { return follower(t, flags) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := newKey(t, start(t), "--all-tenants")
			routes := slices.DeleteFunc(loadRoutes(all), func(r route) bool { return !r.admin() })
			t.Run("many tenants", func(t *testing.T) { createsManyTenants(all.in(t)) })
			t.Run("every route", func(t *testing.T) { staysInTheNamedTenant(all.in(t), routes) })
			t.Run("wrong header", func(t *testing.T) { refusesAWrongHeader(all.in(t), routes) })
			t.Run("idempotency key", func(t *testing.T) { sharesNoIdempotencyKey(all.in(t), routes) })
			t.Run("audit", func(t *testing.T) { auditsEachTenant(all.in(t)) })
		})
	}
}

// createsManyTenants uses the tenants from 1000 on.
func createsManyTenants(all backend) {
	const first, writers = 1000, 20
	t, n := all.t, testenv.Size(40, 100, 2000)
	var writing sync.WaitGroup
	for w := range writers {
		writing.Go(func() {
			for tenant := first + w; tenant < first+n; tenant += writers {
				b := all.naming(tenant)
				r, err := b.try("POST /admin/users", object{"users": list{object{"user": "ann"}, object{"user": "bob"}}})
				if err == nil && r.code() == "" {
					mailing := object{"from": "shop", "users": list{"ann", "bob"}, "text": fmt.Sprint("for ", tenant)}
					r, err = b.try("POST /admin/messages", mailing, "Idempotency-Key", "welcome")
				}
				if err != nil || r.code() != "" {
					t.Errorf("tenant %d: %v, %v", tenant, r, err)
				}
			}
		})
	}
	writing.Wait()
	last := all.naming(first + n - 1)
	ann := last.user("ann")
	equal(t, "ann's messages", ann.get("/conversations").get("conversations.preview.text"), list{fmt.Sprint("for ", first+n-1)})
	ann.connect(wire.Binary)

	row := func(tenant, seen int) object {
		return object{"tenant": tenant, "users": 3, "users_seen": seen, "conversations": 2, "messages": 2}
	}
	var want list
	for tenant := first; tenant < first+n-1; tenant++ {
		want = append(want, row(tenant, 0))
	}
	online := row(first+n-1, 1)
	equal(t, "usage", all.get("/admin/usage").get("tenants"), append(want, online))
	equal(t, "usage of one", last.get("/admin/usage?since="+farFuture).get("tenants"), list{online})
	own := newKey(t, all.server, "--tenant", fmt.Sprint(first))
	equal(t, "usage for an ordinary key", own.get("/admin/usage").get("tenants"), want[:1])
	equal(t, "usage for a key of tenant 0", newKey(t, all.server).get("/admin/usage").get("tenants"), list{})
}

// snapshot returns what a tenant has, and the times of its events since a moment. Earlier ones may reach the feed late.
func (w *world) snapshot(since time.Time) string {
	times, _ := w.feed("", "limit=1000", "time")
	state := fmt.Sprint(slices.DeleteFunc(times, func(text any) bool {
		at, err := time.Parse(time.RFC3339Nano, fmt.Sprint(text))
		check(w.t, err)
		return at.Before(since)
	}))
	for _, path := range []string{
		"/admin/users", "/admin/conversations", "/admin/reports", w.group.admin("bans"), w.group.admin("messages"),
		"/admin/users/" + w.bob.name + "/conversations",
	} {
		state += string(w.get(path).body)
	}
	return state
}

func staysInTheNamedTenant(all backend, routes []route) {
	defer strict.Check(all.t)
	t := all.t
	// Tenant 0 is where a request would go that loses its tenant.
	others := []*world{newWorld(all.naming(0), routes), newWorld(all.naming(1), routes)}
	var before []string
	for _, w := range others {
		w.ann.must("POST "+w.group.path("reports"), object{"messages": list{w.bob.say(w.group, secret)}})
		w.bob.must("PATCH /profile", object{"name": secret})
	}
	others[1].must("PUT "+others[1].group.admin("hold"), nil) // one has a hold to lose, and one has none
	began := time.Now()
	for _, w := range others {
		before = append(before, w.snapshot(began))
	}
	b := all.naming(2)
	own := newWorld(b, routes)
	own.bob.must("POST "+own.group.path("reports"), object{"messages": list{own.seq}})
	reveals := func(r *response, w *world) bool {
		return r.status >= 500 || revealsSecret(r.body) || strings.Contains(string(r.body), string(w.direct))
	}
	hasID := regexp.MustCompile(`\{(conversation|media|consumer)\}`)
	for _, r := range routes {
		// These need tenant 0, or what the server has not: an event consumer and link previews.
		mayFail := slices.Contains([]string{"inspect-cluster", "get-stats", "replay-consumer", "admin-preview-link"}, r.OperationID)
		got := r.send(r.request(own), b, own.ann)
		if (got.code() != "") != mayFail || reveals(got, others[0]) || reveals(got, others[1]) {
			t.Errorf("in its own tenant: %v; a new route needs an example in route.request", got)
		}
		for _, w := range others { // with the IDs of another tenant, and users of the same names
			b.must("POST /admin/users", object{"users": list{object{"user": w.ann.name}, object{"user": w.bob.name}, object{"user": w.cem.name}}})
			for _, group := range []conversation{w.group, conversation("external:" + w.external)} {
				spelled := *w
				spelled.group = group
				got := r.send(r.request(&spelled), b, w.ann)
				refused := got.status == http.StatusNotFound || strings.Contains(string(got.body), `"not_member"`)
				if foreign := hasID.MatchString(r.path) || r.OperationID == "send-as"; reveals(got, w) || (foreign && !refused) {
					t.Errorf("with the IDs of another tenant: %v", got)
				}
				if !strings.Contains(r.path, "{conversation}") {
					break
				}
			}
		}
		if r.OperationID == "set-hold" {
			equal(t, "the hold", b.get(own.group.admin()).get("controls.hold"), true)
			b.must("DELETE "+own.group.admin("hold"), nil)
		}
		if r.effect() == removes {
			own = newWorld(b, routes)
		}
	}
	for i, w := range others {
		equal(t, fmt.Sprint("tenant ", i), w.snapshot(began), before[i])
		w.must("POST "+w.group.admin("replies", w.reply, "append"), object{"offset": 0, "text": "still open and empty"})
	}
}

func refusesAWrongHeader(all backend, routes []route) {
	t, ordinary := all.t, newKey(all.t, all.server, "--tenant", "3")
	w := newWorld(ordinary.naming(3), routes)
	began := time.Now()
	before, tenants := w.snapshot(began), all.get("/admin/usage").get("tenants")
	for i, r := range routes {
		spelled := *w
		if i%2 == 0 {
			spelled.group = conversation("external:" + w.external)
		}
		q := r.request(&spelled)
		if r.OperationID != "get-usage" {
			r.send(q, all, w.ann).fails("bad_request", "needs the header Parley-Tenant")
		}
		for _, value := range []string{"", "acme", "-3", "+3", "03", "3.0", "3,4", "4294967299"} {
			r.send(q, all.naming(value), w.ann).fails("bad_request", "Parley-Tenant must be one integer")
		}
		r.send(q, ordinary.naming(""), w.ann).fails("bad_request", "Parley-Tenant must be one integer")
		r.send(q, ordinary.naming(4), w.ann).fails("not_allowed", "names tenant 4", "belongs to tenant 3")
	}
	equal(t, "the tenant", w.snapshot(began), before)
	equal(t, "usage", all.get("/admin/usage").get("tenants"), tenants)
}

// sharesNoIdempotencyKey makes the same requests, with the same names, external ID and keys, in two tenants.
func sharesNoIdempotencyKey(all backend, routes []route) {
	routes = slices.DeleteFunc(slices.Clone(routes), func(r route) bool {
		return !slices.ContainsFunc(r.Parameters, func(p parameter) bool { return p.Name == "Idempotency-Key" })
	})
	seen := map[string]bool{}
	for _, b := range []backend{all.naming(5), all.naming(6)} {
		w := &world{backend: b, ann: b.user("ann"), bob: b.user("bob"), group: "external:order"}
		b.must("POST /admin/conversations", object{"as": "ann", "kind": "group", "members": names(w.bob), "external_id": "order"})
		stored := func() string {
			return fmt.Sprint(b.get("/admin/conversations").get("conversations.last"))
		}
		try := func(r route, q restRequest) {
			q.params["Idempotency-Key"] = "the same " + fmt.Sprint(len(spell(q.body)))
			before := stored()
			first := r.send(q, b, w.ann).ok()
			after := stored()
			equal(b.t, "the repeat of "+first.request, string(r.send(q, b, w.ann).ok().body), string(first.body))
			if after == before || stored() != after || seen[string(first.body)] {
				b.t.Errorf("%v: the last sequences were %s, then %s, and after the repeat %s", first, before, after, stored())
			}
			seen[string(first.body)] = true
		}
		for _, r := range routes {
			try(r, r.request(w))
			switch r.OperationID {
			case "send-as":
				try(r, restRequest{object{}, object{"from": "shop", "users": list{"ann"}, "text": "to a user"}})
			case "create-conversation-as":
				try(r, restRequest{object{}, object{"kind": "group", "title": "The backend's own"}})
			}
		}
	}
	if len(seen) < 2*7 {
		all.t.Errorf("only %d requests had an idempotency key", len(seen))
	}
}

// auditsEachTenant reads two feeds in a row, which one tenant's requests would share a record for.
func auditsEachTenant(all backend) {
	groups := map[int]conversation{}
	for _, tenant := range []int{7, 8} {
		b := all.naming(tenant)
		groups[tenant] = b.user("ann").group()
		testenv.Eventually(b.t, "the event", func() bool {
			subjects, _ := b.feed("", "limit=1000", "subject")
			return slices.Contains(subjects, any(string(groups[tenant])))
		})
	}
	for tenant, group := range groups {
		log := all.naming(tenant).get("/admin/audit")
		equal(all.t, "operations", slices.Compact(log.sorted("records.operation")), list{"create-token", "list-events"})
		equal(all.t, "returned", slices.Compact(log.sorted("records.returned")), list{list{group}})
	}
}
