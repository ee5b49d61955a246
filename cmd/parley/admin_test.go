package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

// adminClient runs "parley admin" commands against a server.
type adminClient struct {
	t        *testing.T
	url, key string
}

func newAdminClient(t *testing.T) *adminClient {
	t.Helper()
	server := newChatServer(t)
	return connectAdmin(t, "http://"+server.config.Listen, server.config.Data)
}

// connectAdmin creates a key with every scope, and the users ann, bob and u55.
func connectAdmin(t *testing.T, url, data string) *adminClient {
	t.Helper()
	key, err := auth.CreateAPIKey(data, "test", parley.DefaultTenant, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	a := &adminClient{t: t, url: url, key: key}
	a.request(key, "POST /admin/users", `{"users":[{"user":"ann"},{"user":"bob"},{"user":"u55"}]}`, nil)
	return a
}

func (a *adminClient) run(stdin string, args ...string) (stdout, stderr string, err error) {
	var out, notices strings.Builder
	root := rootCommand()
	root.SetArgs(append([]string{"admin", "--url", a.url, "--key", a.key}, args...))
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&out)
	root.SetErr(&notices)
	err = root.ExecuteContext(a.t.Context())
	return out.String(), notices.String(), err
}

// ok runs a command that must succeed, and returns its output.
func (a *adminClient) ok(args ...string) string {
	a.t.Helper()
	out, _, err := a.run("", args...)
	if err != nil {
		a.t.Fatalf("%q: %v", args, err)
	}
	return out
}

// fails runs a command that must exit with status 1 and an error that contains want.
func (a *adminClient) fails(want string, args ...string) string {
	a.t.Helper()
	out, _, err := a.run("", args...)
	if err == nil || errors.Is(err, errUsage) || !strings.Contains(err.Error(), want) {
		a.t.Errorf("%q: got %v, want %q", args, err, want)
	}
	return out
}

func (a *adminClient) decode(text string, into any) {
	a.t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		a.t.Fatalf("%v in %q", err, text)
	}
}

// request makes a REST request, such as "GET /badge", that must succeed.
func (a *adminClient) request(credential, what, body string, response any) {
	a.t.Helper()
	method, path, _ := strings.Cut(what, " ")
	q, err := http.NewRequestWithContext(a.t.Context(), method, a.url+"/v1"+path, strings.NewReader(body))
	if err != nil {
		a.t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+credential)
	q.Header.Set("Content-Type", "application/json")
	q.Close = true
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		a.t.Fatal(err)
	}
	text, err := io.ReadAll(r.Body)
	if err := errors.Join(err, r.Body.Close()); err != nil || r.StatusCode >= 300 {
		a.t.Fatalf("%s: %s %s %v", what, r.Status, text, err)
	}
	if response != nil {
		a.decode(string(text), response)
	}
}

func (a *adminClient) token(user string) string {
	a.t.Helper()
	var response struct{ Token string }
	a.decode(a.ok("token", user), &response)
	return response.Token
}

// group creates a group of ann, bob and u55.
func (a *adminClient) group() string {
	a.t.Helper()
	var c struct{ ID string }
	a.decode(a.ok("create", "--as", "ann", "--title", "Lunch", "--members", "bob,u55"), &c)
	return c.ID
}

func TestAdminReportsFailedItems(t *testing.T) {
	a := newAdminClient(t)
	group := a.group()
	if out := a.fails("not_member", "send", "hi", "--from", "shop", "--conversation", group); !strings.Contains(out, `"not_member"`) {
		t.Errorf("the response is not printed: %q", out)
	}
	a.fails(`not sent to "bob": too_large: message body is 70000 bytes`, "send", strings.Repeat("x", 70000), "--from", "shop", "--to", "bob")
	a.fails("body.ttl: expected number <=", "token", "ann", "--ttl", "9000h")
	a.ok("send", "hi", "--from", "shop", "--to", "ann,bob")
	a.key = "wrong"
	a.fails("unknown or revoked API key", "user", "ann")
}

func TestAdminReportsUnfinishedWork(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path + "?" + r.URL.Query().Get("cursor") {
		case "/v1/admin/users/ann?":
			_, _ = fmt.Fprint(w, `{"deleted":2,"kept":3}`)
		case "/v1/admin/users/ann/export?":
			_, _ = fmt.Fprintln(w, `{"problem":{"code":1003,"name":"unavailable","detail":"the archive is offline"}}`)
		case "/v1/admin/users?":
			_, _ = fmt.Fprint(w, `{"users":[],"cursor":"a"}`)
		case "/v1/admin/users?a":
			_, _ = fmt.Fprint(w, `{"users":[{"user":"ann"}],"cursor":"b"}`)
		default:
			http.Error(w, "<html>", http.StatusBadGateway)
		}
	}))
	defer server.Close()
	a := &adminClient{t: t, url: server.URL, key: "key"}
	a.fails("3 of their messages could not be deleted", "erase", "ann", "--messages")
	a.fails("unavailable: the archive is offline", "export", "ann")
	if out := a.fails("502 Bad Gateway", "users"); out != "{\"user\":\"ann\"}\n" {
		t.Errorf("the pages before the failure: %q", out)
	}
}

func TestAdminRefusesArgumentsThatChangeThePath(t *testing.T) {
	a := newAdminClient(t)
	for _, args := range [][]string{{"list", ""}, {"user", ""}, {"erase", ""}, {"export", ""}, {"revoke", "ann", "."}, {"list", ".."}} {
		if _, _, err := a.run("", args...); !errors.Is(err, errUsage) {
			t.Errorf("%q: got %v, want a usage error", args, err)
		}
	}
}
