package apitest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// shortage is a server on which a few callers of one tenant take all that they can get of one limit.
type shortage struct {
	t      *testing.T
	greedy backend
	quiet  user // of the same tenant
	chat   conversation
	other  backend // of another tenant

	held    []*heldRequest
	mu      sync.Mutex // guards refused
	refused int
}

// Each row has as few callers as could use up its limit without the reserve. It then checks that others
// still get their part of that limit, at the first attempt.
func TestFewCallersCannotUseUpASharedLimit(t *testing.T) {
	t.Parallel()
	site, gateway := newSlowSite(t), []string{"--gateways", "1"}
	for _, row := range []struct {
		name    string
		flags   []string
		exhaust func(*shortage)
		queues  bool // the excess waits, and nobody is refused
	}{
		{name: "REST requests, by 8 users", exhaust: func(x *shortage) { x.requestsOfUsers(false) }},
		{name: "REST requests, by 8 users with many tokens", exhaust: func(x *shortage) { x.requestsOfUsers(true) }},
		{name: "REST requests, by 2 keys", exhaust: (*shortage).requestsOfKeys},
		{name: "appends, by 1 key", exhaust: (*shortage).appends},
		{name: "appends at a gateway, by 1 key", flags: gateway, exhaust: (*shortage).appendsAtGateway, queues: true},
		{name: "connections of a gateway, by 1 key", flags: gateway, exhaust: (*shortage).connections, queues: true},
		{name: "connections of a gateway, by 6 keys", flags: gateway, exhaust: (*shortage).connectionsOfKeys, queues: true},
		{name: "connections of a gateway, by long bodies", flags: gateway, exhaust: (*shortage).longBodies, queues: true},
		{name: "requests for events, by 2 keys", flags: []string{"--events"}, exhaust: (*shortage).longPolls},
		{name: "link previews, by 2 keys", flags: []string{"--link-previews", "--link-proxy", site.URL}, exhaust: site.previews},
		{name: "uploads, by 16 users", exhaust: (*shortage).uploads},
		{name: "uploads, by 1 key", exhaust: (*shortage).uploadsOfKey},
		{name: "watched members, by 21 users", exhaust: (*shortage).watches},
		{name: "streamed text, by 1 key", flags: []string{"--stream-timeout", "1h"}, exhaust: (*shortage).streamedText},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := newShardedServer(t, "", row.flags)
			t.Cleanup(func() { check(t, s.stop()) })
			x := &shortage{t: t, greedy: newBackend(t, s), other: newBackend(t, s)}
			x.quiet = x.greedy.user("quiet")
			x.chat = x.quiet.direct(x.greedy.user("friend"))
			device := x.quiet.connect(wire.Binary)

			row.exhaust(x)
			if x.refusals() == 0 && !row.queues {
				t.Error("the limit was not reached")
			}
			if m := device.once(device.draft(x.chat, "by socket")); m.Error != nil {
				t.Error(m.Error)
			}
			x.quiet.once("POST "+x.chat.path("messages"), object{"text": "by REST"}).ok()
			x.other.once("POST /admin/tokens", object{"user": "ann"}).ok()
			finishAll(x.held) // so the others did not just wait until these had timed out
		})
	}
}

// finishAll sends all bodies before it reads a response, because a gateway may pass the requests on in another order.
func finishAll(held []*heldRequest) {
	for _, q := range held {
		_, err := io.WriteString(q.conn, q.body)
		check(q.t, err)
		q.body = ""
	}
	for _, q := range held {
		q.finish().ok()
	}
}

func TestBurstOfManyUsersWaitsAtAGateway(t *testing.T) {
	t.Parallel()
	s := newShardedServer(t, "", []string{"--gateways", "1"})
	t.Cleanup(func() { check(t, s.stop()) })
	b := newBackend(t, s)
	var held []*heldRequest
	for _, r := range requestAll(t, 400, func(i int) (*response, error) { // more than the API serves at once
		return b.try("POST /admin/tokens", object{"user": fmt.Sprint("u", i)})
	}) {
		c := b.caller
		c.bearer = r.text("token")
		held = append(held, c.begin("PATCH /v1/profile", `{"name":"Ann"}`))
	}
	testenv.Eventually(t, "the gateway's connections to be in use", func() bool { return s.metric(t, "parley_rest_running") >= 80 })
	finishAll(held)
}

// admitted reports whether a response is a success. Otherwise it must be overloaded, with a time to wait.
func (x *shortage) admitted(r *response) bool {
	if r.code() == "" {
		return true
	}
	overloaded := r.code() == "overloaded" || strings.Contains(string(r.body), `"code":"overloaded"`) // as a file's URL answers
	if !overloaded || r.header.Get("Retry-After") == "" {
		x.t.Errorf("%v, Retry-After %q; want overloaded and a time to wait", r, r.header.Get("Retry-After"))
	}
	x.countRefusal()
	return false
}

func (x *shortage) countRefusal() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.refused++
}

func (x *shortage) refusals() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.refused
}

// hold starts a request whose body is late, and reports whether the server has admitted it.
func (x *shortage) hold(c caller, route, body string) bool {
	return x.keep(c.begin(route, body))
}

// holdUntilRefused starts requests in batches. One at a time, a busy machine would reach the
// limit only after the server's timeout for the first body.
func (x *shortage) holdUntilRefused(c caller, route, body string) {
	for admitted := true; admitted; {
		var batch [64]*heldRequest
		for i := range batch {
			batch[i] = c.begin(route, body)
		}
		for _, q := range batch {
			admitted = x.keep(q) && admitted
		}
	}
}

// keep adds a request to those held if the server admits it.
func (x *shortage) keep(q *heldRequest) bool {
	r := q.response()
	if r.status != http.StatusContinue {
		x.admitted(r)
		return false
	}
	x.held = append(x.held, q)
	return true
}

func (x *shortage) requestsOfUsers(manyTokens bool) {
	const each = 33
	var all [8][]caller
	for i := range all {
		u := x.greedy.user(fmt.Sprint("greedy", i))
		for n := range each {
			if manyTokens {
				u.bearer = x.greedy.must("POST /admin/tokens", object{"user": u.name, "ttl": 1000 + 100*n}).text("token")
			}
			all[i] = append(all[i], u.caller)
		}
	}
	for _, tokens := range all {
		for _, c := range tokens {
			x.hold(c, "PATCH /v1/profile", `{"name":"Greedy"}`)
		}
	}
}

func (x *shortage) requestsOfKeys() {
	for _, b := range []backend{x.greedy, newBackend(x.t, x.greedy.server)} {
		x.holdUntilRefused(b.caller, "POST /v1/admin/tokens", `{"user":"greedy"}`)
	}
	if len(x.held) != 256 {
		x.t.Errorf("two keys have %d requests in progress, want 256", len(x.held))
	}
}

// openReply starts a streamed reply in a new group, and returns the path of its appends.
func (b backend) openReply() string {
	c := b.must("POST /admin/conversations", object{"as": "assistant", "kind": "group"}).conversation()
	return c.admin("replies", b.must("POST "+c.admin("replies"), object{"from": "assistant"}).number("seq"), "append")
}

func (x *shortage) appends() {
	own, others := x.greedy.openReply(), x.other.openReply()
	x.holdUntilRefused(x.greedy.caller, "POST /v1"+own, `{"offset":0,"text":"Hello"}`)
	x.greedy.once("POST /admin/tokens", object{"user": "ann"}).ok()
	x.other.once("POST "+others, object{"offset": 0, "text": "Hello"}).ok()
}

func (x *shortage) connections() {
	const route, body = "POST /v1/admin/tokens", `{"user":"greedy"}`
	own := x.greedy.openReply()
	x.backlog(x.greedy.caller, route, body, 64, 64)
	x.greedy.once("POST "+own, object{"offset": 0, "text": "Hello"}).ok()
}

// backlog starts requests that a gateway must pass on, and then some that wait there.
func (x *shortage) backlog(c caller, route, body string, running, waiting int) {
	for range running {
		if !x.hold(c, route, body) {
			x.t.FailNow()
		}
	}
	for range waiting {
		x.held = append(x.held, c.begin(route, body))
	}
}

func (x *shortage) connectionsOfKeys() {
	var keys [6]backend
	for i := range keys {
		keys[i] = newBackend(x.t, x.greedy.server)
	}
	for _, b := range keys {
		x.backlog(b.caller, "POST /v1/admin/tokens", `{"user":"greedy"}`, 1, 63)
	}
}

func (x *shortage) longBodies() {
	x.backlog(x.greedy.caller, "POST /v1/admin/tokens", `{"user":"greedy"`+strings.Repeat(" ", 16<<10)+"}", 48, 32)
	x.greedy.once("POST /admin/tokens", object{"user": "ann"}).ok()
}

func (x *shortage) appendsAtGateway() {
	own, others := x.greedy.openReply(), x.other.openReply()
	x.backlog(x.greedy.caller, "POST /v1"+own, `{"offset":0,"text":"Hello"}`, 256, 64)
	x.greedy.once("POST /admin/tokens", object{"user": "ann"}).ok()
	x.other.once("POST "+others, object{"offset": 0, "text": "Hello"}).ok()
}

// inBackground makes a request that is to wait at the server, and returns once it does, or has been answered.
func (x *shortage) inBackground(c caller, route string, body any, waiting func() int) {
	before, answered := waiting(), make(chan struct{})
	x.t.Cleanup(func() { <-answered })
	go func() {
		defer close(answered)
		if r, err := c.tryOnce(route, body); err == nil && r.status == http.StatusTooManyRequests {
			x.admitted(r)
		}
	}()
	testenv.Eventually(x.t, "the request to wait or be answered", func() bool {
		select {
		case <-answered:
			return true
		default:
			return waiting() > before
		}
	})
}

func (x *shortage) longPolls() {
	s := x.greedy.server
	for _, b := range []backend{x.greedy, newBackend(x.t, s)} {
		for range 17 {
			x.inBackground(b.caller, "GET /admin/events?cursor=now&wait=15", nil, func() int { return int(s.metric(x.t, "parley_rest_running")) })
		}
	}
	testenv.Eventually(x.t, "a refusal", func() bool { return x.refusals() > 0 })
	x.other.once("GET /admin/events?cursor=now&wait=1", nil).ok()
}

// slowSite is the server's proxy, so the server resolves no name and connects nowhere else. It answers only for quick.example.
type slowSite struct {
	*httptest.Server
	fetches atomic.Int32
}

func newSlowSite(t *testing.T) *slowSite {
	s := &slowSite{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.fetches.Add(1)
		if r.Host != "quick.example" {
			<-r.Context().Done()
			return
		}
		w.Header().Set("Content-Type", "text/html")
		_, _ = io.WriteString(w, "<title>News</title>")
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *slowSite) previews(x *shortage) {
	for key, b := range []backend{x.greedy, newBackend(x.t, x.greedy.server)} {
		for i := range 9 {
			link := object{"url": fmt.Sprintf("http://slow-%d-%d.example/", key, i)}
			x.inBackground(b.caller, "POST /admin/link-previews", link, func() int { return int(s.fetches.Load()) })
		}
	}
	x.quiet.once("POST /link-previews", object{"url": "http://quick.example/"}).ok()
	x.other.once("POST /admin/link-previews", object{"url": "http://quick.example/"}).ok()
}

func (x *shortage) uploads() {
	const file = png + "file"
	var routes []string
	for i := range 16 {
		u := x.greedy.user(fmt.Sprint("greedy", i))
		c := u.group()
		for range 5 {
			routes = append(routes, "PUT "+u.must("POST "+c.path("media"), describeFile(file)).text("url"))
		}
	}
	own := "PUT " + x.quiet.must("POST "+x.chat.path("media"), describeFile(file)).text("url")
	for _, route := range routes {
		x.hold(x.greedy.caller, route, file)
	}
	if !x.hold(x.quiet.caller, own, file) {
		x.t.Error("the quiet user's upload was refused")
	}
}

func (x *shortage) uploadsOfKey() {
	const file = png + "file"
	ticket := func(b backend, author string) string {
		c := b.must("POST /admin/conversations", object{"as": author, "kind": "group"}).conversation()
		upload := describeFile(file)
		upload["from"] = author
		return "PUT " + b.must("POST "+c.admin("media"), upload).text("url")
	}
	var routes []string
	for i := range 81 { // each author has one upload, as a quiet user has
		routes = append(routes, ticket(x.greedy, fmt.Sprint("author", i)))
	}
	others := []string{"PUT " + x.quiet.must("POST "+x.chat.path("media"), describeFile(file)).text("url"), ticket(x.other, "ann")}
	for _, route := range routes {
		x.hold(x.greedy.caller, route, file)
	}
	for i, route := range others {
		if !x.hold(x.quiet.caller, route, file) {
			x.t.Errorf("upload %d of the others was refused", i)
		}
	}
}

// requestAll calls f for each number below n, from several goroutines.
func requestAll(t *testing.T, n int, f func(i int) (*response, error)) []*response {
	t.Helper()
	responses, errs := make([]*response, n), make([]error, n)
	var next atomic.Int32
	var running sync.WaitGroup
	for range 32 {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				responses[i], errs[i] = f(i)
			}
		})
	}
	running.Wait()
	for _, err := range errs {
		check(t, err)
	}
	return responses
}

func (x *shortage) watches() {
	const watchers, sessions, each, size = 21, 16, 8, 200
	var members []string
	var users []object
	for i := range size {
		members = append(members, fmt.Sprint("u", i))
		users = append(users, object{"user": members[i]})
	}
	x.greedy.must("POST /admin/users", object{"users": users})
	groups := requestAll(x.t, watchers*sessions*each, func(int) (*response, error) {
		return x.greedy.try("POST /admin/conversations", object{"as": members[0], "kind": "group", "members": members[1:]})
	})
	for _, name := range members[:watchers] {
		u := x.greedy.user(name)
		for range sessions {
			q := &wire.Watch{}
			for _, r := range groups[:each] {
				q.Conversations = append(q.Conversations, r.conversation().bytes())
			}
			groups = groups[each:]
			if e := u.open().once(&wire.Request{Watch: q}).Error; e.GetName() == "overloaded" && e.RetryAfterMs > 0 {
				x.countRefusal()
			} else if e != nil {
				x.t.Fatal(e)
			}
		}
	}
	if m := x.quiet.open().once(&wire.Request{Watch: &wire.Watch{Conversations: [][]byte{x.chat.bytes()}}}); m.Error != nil {
		x.t.Errorf("the quiet user's watch: %v", m.Error)
	}
}

func (x *shortage) streamedText() {
	const authors, each, size = 5, 8, 60 << 10
	const replies = (128<<20)/size/each*each + each
	author := func(reply int) string { return fmt.Sprint("assistant", reply/each%authors) }
	groups := requestAll(x.t, replies/each, func(i int) (*response, error) {
		return x.greedy.try("POST /admin/conversations", object{"as": author(i * each), "kind": "group"})
	})
	var paths []conversation
	for _, r := range groups {
		paths = append(paths, r.conversation())
	}
	var routes []string
	for i, r := range requestAll(x.t, replies, func(i int) (*response, error) {
		return x.greedy.try("POST "+paths[i/each].admin("replies"), object{"from": author(i)})
	}) {
		routes = append(routes, "POST "+paths[i/each].admin("replies", r.number("seq"), "append"))
	}
	part := object{"offset": 0, "text": strings.Repeat("x", size)}
	for _, route := range routes {
		var r *response
		testenv.Eventually(x.t, "an answer within the key's rate", func() bool {
			r = x.greedy.once(route, part)
			return r.code() != "overloaded" || strings.Contains(string(r.body), "streamed text")
		})
		if !x.admitted(r) {
			break
		}
	}
	x.other.once("POST "+x.other.openReply(), part).ok()
}
