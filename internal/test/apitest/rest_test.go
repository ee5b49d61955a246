package apitest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

type (
	object = map[string]any
	list   = []any
)

var httpClient = &http.Client{Timeout: testenv.Patience, Transport: &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Second}}

// response is a complete HTTP response.
type response struct {
	t       *testing.T
	request string
	status  int
	header  http.Header
	body    []byte
}

// roundTrip sends a request, again while it is rate limited. The body is JSON unless it is
// nil or a []byte. The header has names and values in turn.
func roundTrip(t *testing.T, method, target string, body any, header ...string) (*response, error) {
	payload, raw := body.([]byte)
	if !raw && body != nil {
		var err error
		payload, err = json.Marshal(body)
		if err != nil {
			return nil, err
		}
	}
	for deadline := time.Now().Add(testenv.Patience); ; time.Sleep(100 * time.Millisecond) {
		q, err := http.NewRequestWithContext(t.Context(), method, target, bytes.NewReader(payload))
		if err != nil {
			return nil, err
		}
		q.Header.Set("Content-Type", "application/json")
		for pair := range slices.Chunk(header, 2) {
			q.Header.Set(pair[0], pair[1])
		}
		got, err := httpClient.Do(q)
		if err != nil {
			return nil, fmt.Errorf("%.300w", err)
		}
		r := &response{
			t:       t,
			request: fmt.Sprintf("%s %.200s %.200q", method, q.URL.RequestURI(), payload),
			status:  got.StatusCode,
			header:  got.Header,
		}
		r.body, err = io.ReadAll(got.Body)
		_ = got.Body.Close()
		if err != nil || r.code() != "overloaded" || time.Now().After(deadline) {
			return r, err
		}
	}
}

func fetch(t *testing.T, method, target string, body any, header ...string) *response {
	t.Helper()
	r, err := roundTrip(t, method, target, body, header...)
	check(t, err)
	return r
}

func (r *response) String() string { return fmt.Sprintf("%s: %d %.400s", r.request, r.status, r.body) }

// code returns the name of the error, or "" for a success.
func (r *response) code() string {
	if r.status < 300 {
		return ""
	}
	var problem struct{ Name string }
	if json.Unmarshal(r.body, &problem) != nil || problem.Name == "" {
		return strconv.Itoa(r.status)
	}
	return problem.Name
}

func (r *response) ok() *response {
	r.t.Helper()
	if r.code() != "" {
		r.t.Fatal(r)
	}
	return r
}

// fails expects an error with this name, whose explanation contains the words.
func (r *response) fails(code string, words ...string) {
	r.t.Helper()
	if r.code() != code || !containsAll(string(r.body), words) {
		r.t.Errorf("%v; want %s with %q", r, code, words)
	}
}

func containsAll(text string, words []string) bool {
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}

// get returns the value at a path such as "messages.0.text", or nil. A name that is applied
// to an array is applied to each element, and the elements without it are left out.
func (r *response) get(path string) any {
	r.t.Helper()
	var v any
	d := json.NewDecoder(bytes.NewReader(r.ok().body))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		r.t.Fatalf("%v: %v", r, err)
	}
	for name := range strings.SplitSeq(path, ".") {
		v = descend(v, name)
	}
	return v
}

func descend(v any, name string) any {
	elements, ok := v.(list)
	if !ok {
		members, _ := v.(object)
		return members[name]
	}
	if i, err := strconv.Atoi(name); err == nil && i < len(elements) {
		return elements[i]
	}
	found := list{}
	for _, e := range elements {
		if value := descend(e, name); value != nil {
			found = append(found, value)
		}
	}
	return found
}

func (r *response) text(path string) string {
	r.t.Helper()
	if v := r.get(path); v != nil {
		return fmt.Sprint(v)
	}
	return ""
}

func (r *response) number(path string) uint64 {
	r.t.Helper()
	n, err := strconv.ParseUint(r.text(path), 10, 64)
	check(r.t, err)
	return n
}

// sorted returns the elements of an array as sorted strings.
func (r *response) sorted(path string) (texts []string) {
	r.t.Helper()
	elements, _ := r.get(path).(list)
	for _, e := range elements {
		texts = append(texts, fmt.Sprint(e))
	}
	slices.Sort(texts)
	return texts
}

// caller calls the REST API with a token or an API key.
type caller struct {
	t      *testing.T
	server *instance
	bearer string
}

// try calls a route such as "GET /profile". It may be used from any goroutine.
func (c caller) try(route string, body any, header ...string) (*response, error) {
	method, path, _ := strings.Cut(route, " ")
	bearer, tenant, named := strings.Cut(c.bearer, tenantMark)
	if named {
		header = append([]string{"Parley-Tenant", tenant}, header...)
	}
	return roundTrip(c.t, method, c.server.URL()+"/v1"+path, body, append([]string{"Authorization", "Bearer " + bearer}, header...)...)
}

func (c caller) call(route string, body any, header ...string) *response {
	c.t.Helper()
	r, err := c.try(route, body, header...)
	check(c.t, err)
	return r
}

// must calls a route that has to succeed.
func (c caller) must(route string, body any, header ...string) *response {
	c.t.Helper()
	return c.call(route, body, header...).ok()
}

func (c caller) get(path string) *response {
	c.t.Helper()
	return c.must("GET "+path, nil)
}

// backend is an application's backend: an API key with all scopes, in a tenant of its own.
type backend struct{ caller }

func newBackend(t *testing.T, s *instance) backend {
	t.Helper()
	tenant := strconv.Itoa(int(s.tenants.Add(1)))
	key, err := server.Run(t.Context(), "key", "create", "test"+tenant, "--data", s.Data, "--tenant", tenant,
		"--scope", "tokens,users,conversations,messages,read,holds")
	check(t, err)
	b := backend{caller{t, s, key}}
	testenv.Eventually(t, "the server to load the API key", func() bool { return b.call("GET /admin/reports", nil).code() == "" })
	return b
}

// in returns the backend for use in a subtest.
func (b backend) in(t *testing.T) backend {
	b.t = t
	return b
}

// user creates a user, or signs one in again.
func (b backend) user(name string) user {
	b.t.Helper()
	u := user{caller{b.t, b.server, b.must("POST /admin/tokens", object{"user": name}).text("token")}, name}
	u.get("/profile")
	return u
}

func (b backend) trio() (ann, bob, cem user) {
	b.t.Helper()
	return b.user("ann"), b.user("bob"), b.user("cem")
}

// erase erases a user and returns how many messages were kept.
func (b backend) erase(u user, messages bool) (kept uint64) {
	b.t.Helper()
	for cursor := ""; ; {
		r := b.must(fmt.Sprintf("DELETE /admin/users/%s?messages=%t&cursor=%s", url.PathEscape(u.name), messages, cursor), nil)
		kept += r.number("kept")
		cursor = r.text("cursor")
		if cursor == "" {
			return kept
		}
	}
}

// roles returns the members of a conversation as sorted "user:role".
func (b backend) roles(c conversation) (roles []string) {
	b.t.Helper()
	members, _ := b.get(c.admin()).get("members").(list)
	for _, m := range members {
		roles = append(roles, fmt.Sprint(descend(m, "user"), ":", descend(m, "role")))
	}
	slices.Sort(roles)
	return roles
}

// conversation is an ID as the REST API spells it.
type conversation string

func (c conversation) path(parts ...any) string {
	path := "/conversations/" + string(c)
	for _, p := range parts {
		path += "/" + fmt.Sprint(p)
	}
	return path
}

func (c conversation) admin(parts ...any) string { return "/admin" + c.path(parts...) }

func (c conversation) bytes() []byte { return idBytes(string(c)) }

func idBytes(uuid string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(uuid, "-", ""))
	if err != nil {
		panic(err)
	}
	return b
}

func (r *response) conversation() conversation {
	r.t.Helper()
	return conversation(r.text("id"))
}

type user struct {
	caller
	name string
}

func names(users ...user) []string {
	out := []string{}
	for _, u := range users {
		out = append(out, u.name)
	}
	return out
}

func (u user) direct(peer user) conversation {
	u.t.Helper()
	return u.must("POST /conversations", object{"kind": "direct", "peer": peer.name}).conversation()
}

func (u user) group(members ...user) conversation {
	u.t.Helper()
	return u.must("POST /conversations", object{"kind": "group", "title": "Group", "members": names(members...)}).conversation()
}

func (u user) channel(followers ...user) conversation {
	u.t.Helper()
	c := u.must("POST /conversations", object{"kind": "channel", "title": "Channel"}).conversation()
	u.must("POST "+c.path("members"), object{"users": names(followers...)})
	return c
}

// say sends a text and returns its sequence number.
func (u user) say(c conversation, text string) uint64 {
	u.t.Helper()
	return u.must("POST "+c.path("messages"), object{"text": text}).number("seq")
}

// png is the start of an image, which is all that the server checks.
const png = "\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR"

func describeFile(content string) object {
	sum := sha256.Sum256([]byte(content))
	return object{"size": len(content), "type": "image/png", "sha256": hex.EncodeToString(sum[:])}
}

// upload stores an image through the route that issues its ticket, and returns its ID.
func (u user) upload(path, content string) string {
	u.t.Helper()
	ticket := u.must("POST "+path, describeFile(png+content))
	fetch(u.t, "PUT", u.server.URL()+ticket.text("url"), []byte(png+content), "Content-Type", "image/png").ok()
	return ticket.text("media")
}

// attach sends an image and returns its ID.
func (u user) attach(c conversation, content string) string {
	u.t.Helper()
	id := u.upload(c.path("media"), content)
	u.must("POST "+c.path("messages"), object{"kind": "image", "data": []byte(content), "media": list{id}})
	return id
}

// downloadURL returns a ticket that has been seen to work.
func (u user) downloadURL(path string) string {
	u.t.Helper()
	target := u.server.URL() + u.get(path).text("url")
	fetch(u.t, "GET", target, nil).ok()
	return target
}
