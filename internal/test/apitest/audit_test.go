package apitest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// newAuditor returns a key that can only read the audit log of a server's first tenant.
func newAuditor(t *testing.T, s *instance) backend {
	t.Helper()
	key, err := server.Run(t.Context(), "key", "create", "auditor", "--data", s.Data, "--tenant", "1", "--scope", "audit")
	check(t, err)
	b := backend{caller{t, s, key}}
	testenv.Eventually(t, "the server to load the API key", func() bool { return b.call("GET /admin/audit", nil).code() != "bad_token" })
	return b
}

func TestAuditLog(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t))
	auditor := newAuditor(t, b.server)
	b.call("GET /admin/audit", nil).fails("not_allowed", "audit")
	auditor.call("GET /admin/audit", nil).fails("unsupported", "--audit")
	read := func(query, field string) any { return auditor.get("/admin/audit?" + query).get("records." + field) }

	b.server.restart(t, "--audit", "--events")
	c := b.must("POST /admin/conversations", object{
		"kind": "group", "title": secret, "external_id": "order", "users": list{object{"user": "ann"}, object{"user": "bob"}},
	}).conversation()
	seq := b.must("POST "+c.admin("send"), object{"from": "ann", "text": secret}).text("seq")
	b.get("/admin/search/messages?q=needle&conversation=external:order")
	b.must("DELETE "+c.admin("messages", seq), nil)
	b.call("DELETE "+c.admin("messages", 99), nil).fails("bad_request")
	b.must("PUT /admin/conversations/external:order/bans/bob", nil, "X-Forwarded-For", "192.0.2.1")
	const order = "conversation=external:order"
	equal(t, "operations", read(order, "operation"),
		"[ban delete-any-message delete-any-message admin-search-messages create-conversation-as]")
	equal(t, "statuses", read(order, "status"), "[204 422 204 200 200]")
	equal(t, "items", read(order, "item"), list{"seq 99", "seq " + seq})
	equal(t, "users", read("user=bob", "users"), "[[bob] [ann bob]]")
	equal(t, "addresses", read("user=bob&key=test1", "address"), "[127.0.0.1 127.0.0.1]")
	if all := auditor.get("/admin/audit"); revealsSecret(all.body) || strings.Contains(string(all.body), "needle") {
		t.Errorf("the log has content: %s", all.body)
	}
	auditor.call("GET /admin/audit?cursor=x", nil).fails("bad_request", "cursor")
	auditor.call("GET /admin/audit?user=nobody", nil).fails("unknown_user")

	const polls = 20
	for range polls {
		b.get("/admin/events")
	}
	if n := strings.Count(fmt.Sprint(read("key=test1", "operation")), "list-events"); n == 0 || n > polls/2 {
		t.Errorf("%d reads of the feed have %d records", polls, n)
	}
	b.erase(b.user("bob"), false)
	equal(t, "users after an erasure", read(order, "users"), list{list{""}, list{"ann", ""}})

	b.server.restart(t, "--audit=all", "--gateways", "1")
	b.must("POST "+c.admin("send"), object{"from": "ann", "text": "hello"}, "X-Forwarded-For", "192.0.2.1")
	equal(t, "a send", list{read(order, "0.operation"), read(order, "0.address")}, "[post-message 127.0.0.1]")
	_, err := server.Run(t.Context(), "key", "revoke", fmt.Sprint(read(order, "0.key_id")), "--data", b.server.Data)
	check(t, err)
	testenv.Eventually(t, "the revocation's record", func() bool { return read("key=test1", "0.operation") == "revoke-key" })

	b.server.restart(t)
	equal(t, "records while the log is off", read(order, "0.operation"), "post-message")
}

func TestAuditFailureStopsTheRequest(t *testing.T) {
	t.Parallel()
	b := newBackend(t, newShardedServer(t, "", nil)) // a replica with a full disk would not lead
	t.Cleanup(func() { check(t, b.server.stop()) })
	b.user("ann")
	b.server.restart(t, "--audit", "--disk-reserve", "1000000GiB") // nothing can be written, but a full disk alone stops no read
	b.call("GET /admin/users/ann/export", nil).fails("disk_full", "audit log")
	b.server.restart(t, "--disk-reserve", "1000000GiB")
	b.must("GET /admin/users/ann/export", nil)
}

func TestAuditHasEveryChangeAfterAKill(t *testing.T) {
	t.Parallel()
	const rounds, writers, perRound = 3, 8, 100
	b := newBackend(t, ownServer(t, "--audit"))
	auditor := newAuditor(t, b.server)
	var users list
	for i := range rounds * perRound {
		users = append(users, object{"user": fmt.Sprint("u", i)})
	}
	b.must("POST /admin/users", object{"users": users})
	for round := range rounds {
		var next atomic.Int32
		var running sync.WaitGroup
		for range writers {
			running.Go(func() {
				for i := int(next.Add(1)); i < perRound; i = int(next.Add(1)) {
					if i == 2*writers+3*round { // the other writers are in the middle of their requests
						equal(t, "kill", b.server.Signal(os.Kill), nil)
					}
					if _, err := b.try(fmt.Sprintf("PUT /admin/users/u%d/suspension", round*perRound+i), nil); err != nil {
						return
					}
				}
			})
		}
		running.Wait()
		<-b.server.Ended()
		b.server.start(t)
	}
	recorded, suspended := auditor.pages("/admin/audit", "records.users", 20), 0
	for _, listed := range b.pages("/admin/users", "users", 200) {
		_, name, found := strings.Cut(listed, "suspended:true user:")
		if !found {
			continue
		}
		suspended++
		if name := strings.TrimSuffix(name, "]"); !slices.Contains(recorded, "["+name+"]") {
			t.Errorf("%s is suspended without a record", name)
		}
	}
	if suspended < rounds*writers {
		t.Errorf("only %d users are suspended", suspended)
	}
}

func TestAuditRecordsReturnedConversations(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, "--audit", "--events"))
	auditor := newAuditor(t, b.server)
	ann, bob, cem := b.trio()
	pinned, direct, other := ann.group(bob), ann.direct(bob), cem.group()
	ann.must("PATCH "+pinned.path("preferences"), object{"pinned": true})
	b.feed("", "types=message.*", "id") // the later request shares this one's record
	for _, c := range []conversation{pinned, direct} {
		bob.must("POST "+c.path("reports"), object{"messages": list{ann.say(c, "needle")}})
	}
	// The reads that have no conversation in their path. Those without a request return none.
	reads := map[string]string{
		"admin-search-messages":  "/admin/search/messages?q=needle",
		"export-user":            "/admin/users/ann/export",
		"search-user-messages":   "/admin/users/ann/search/messages?q=needle",
		"list-reports-about":     "/admin/users/ann/reports",
		"inspect-list":           "/admin/users/ann/conversations",
		"list-all-conversations": "/admin/conversations?member=ann",
		"list-reports":           "/admin/reports",
		"list-events":            "/admin/events?types=message.*",

		"admin-download-picture": "", "admin-list-profiles": "", "admin-search-users": "", "get-stats": "", "inspect-cluster": "",
		"inspect-user": "", "list-audit": "", "list-consumers": "", "list-users": "", "get-usage": "", "export-users": "",
	}
	for _, r := range loadRoutes(b) {
		path, listed := reads[r.OperationID]
		if !listed && r.admin() && r.method == "GET" && !strings.Contains(r.path, "{conversation}") {
			t.Errorf("%s is not in the table", r.OperationID)
		}
		if path == "" {
			continue
		}
		testenv.Eventually(t, path, func() bool { return containsAll(string(b.get(path).body), []string{string(pinned), string(direct)}) })
		for c, want := range map[conversation]bool{pinned: true, direct: true, other: false} {
			page := auditor.get("/admin/audit?conversation=" + string(c))
			recorded := slices.Contains(page.sorted("records.operation"), r.OperationID)
			equal(t, "a record of "+r.OperationID, recorded && strings.Contains(page.text("records.returned"), string(c)), want)
		}
	}
}

func TestAuditNamesTheConversationOfAReport(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, "--audit"))
	auditor := newAuditor(t, b.server)
	ann, bob := b.user("ann"), b.user("bob")
	other, c := ann.direct(bob), ann.group(bob)
	for _, in := range []conversation{other, c} {
		bob.must("POST "+in.path("reports"), object{"messages": list{ann.say(in, "spam")}})
	}
	for _, method := range []string{"PUT", "DELETE"} {
		b.must(method+" /admin/reports/2/closure", nil)
		equal(t, "an unknown report", b.call(method+" /admin/reports/3/closure", nil).status, 404)
	}
	for in, want := range map[conversation]string{c: "[close-report reopen-report]", other: "[]"} {
		equal(t, "the records", auditor.get("/admin/audit?conversation="+string(in)).sorted("records.operation"), want)
	}
}
