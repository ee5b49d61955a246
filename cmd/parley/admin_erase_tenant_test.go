package main

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
)

const allScopes = "tokens,users,conversations,messages,read"

// fillTenant gives a tenant all kinds of data, each with a text that starts with mark. It returns the first user.
func fillTenant(all *adminClient, tenant, mark string, size int) string {
	admin := func(args ...string) string { return all.ok(append([]string{"--tenant", tenant}, args...)...) }
	var token struct{ Token string }
	var made struct{ ID, Media, URL string }
	var sent struct{ Seq int }
	ann, object := mark+"-ann", `{"note":"`+mark+`-metadata"}`
	as := func(user string) string {
		all.decode(admin("token", user), &token)
		return token.Token
	}
	admin("profile", ann, "--name", mark+"-name", "--metadata", object)
	for i := range size {
		bob := fmt.Sprint(mark, "-bob", i)
		admin("profile", bob, "--name", mark+"-name")
		admin("send", mark+"-direct", "--from", mark+"-shop", "--to", bob)
		all.decode(admin("create", "--as", ann, "--title", mark+"-title", "--members", bob, "--metadata", object, "--external-id", bob), &made)
		path, author := "/conversations/"+made.ID, as(bob)
		all.request(author, "POST "+path+"/messages", `{"text":"`+mark+`-text","metadata":`+object+`}`, &sent)
		all.request(author, fmt.Sprint("PATCH ", path, "/messages/", sent.Seq), `{"text":"`+mark+`-edit"}`, nil)
		all.request(author, "POST "+path+"/messages", fmt.Sprintf(`{"text":"%s-reply","thread":%d,"thread_only":true}`, mark, sent.Seq), nil)
		if i < 20 { // a user can make 30 reports an hour
			all.request(as(ann), "POST "+path+"/reports", fmt.Sprintf(`{"messages":[%d],"reason":"%s-reason"}`, sent.Seq, mark), nil)
		}
		if i > 0 {
			continue
		}
		file := "%PDF-1.4\n" + mark + "-file"
		all.request(author, "POST "+path+"/media",
			fmt.Sprintf(`{"size":%d,"type":"application/pdf","sha256":"%x"}`, len(file), sha256.Sum256([]byte(file))), &made)
		putFile(all, made.URL, file)
		all.request(author, "POST "+path+"/messages", fmt.Sprintf(`{"kind":"document","data":%q,"media":[%q]}`,
			base64.StdEncoding.EncodeToString([]byte(mark+"-file-name")), made.Media), nil)
		all.request(author, "PUT /blocks/"+ann, "", nil)
		admin("suspend", bob, "--reason", mark+"-suspension")
	}
	all.decode(admin("create", "--room", "--title", mark+"-room"), &made)
	admin("add", made.ID, ann)
	all.request(as(ann), "POST /conversations/"+made.ID+"/messages", `{"text":"`+mark+`-post"}`, nil)
	for _, odd := range []string{"..", "a/b?c %"} {
		all.request(as(odd), "PATCH /profile", `{"name":"`+mark+`-name"}`, nil)
		if out := admin("export", "--", odd); !strings.Contains(string(out), mark+"-name") {
			all.t.Errorf("the export of %q is %s", odd, out)
		}
	}
	return ann
}

func putFile(a *adminClient, path, content string) {
	q, err := http.NewRequestWithContext(a.t.Context(), http.MethodPut, a.url+path, strings.NewReader(content))
	if err != nil {
		a.t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/pdf")
	q.Close = true
	r, err := http.DefaultClient.Do(q)
	if err != nil || r.Body.Close() != nil || r.StatusCode >= 300 {
		a.t.Fatalf("upload: %v, %v", r, err)
	}
}

// killEraser runs the command, and kills it when the server has carried out the third deletion below a path.
func killEraser(all *adminClient, below string) {
	t, reached := all.t, make(chan struct{})
	target, err := url.Parse(all.url)
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.Transport, forward.ErrorLog = &http.Transport{DisableKeepAlives: true}, slog.NewLogLogger(slog.DiscardHandler, 0)
	var deletions atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := int32(0)
		if r.Method == http.MethodDelete && strings.HasPrefix(r.URL.Path, "/v1/admin"+below) {
			n = deletions.Add(1)
		}
		switch {
		case n < 3:
			forward.ServeHTTP(w, r)
			return
		case n == 3:
			forward.ServeHTTP(httptest.NewRecorder(), r)
			close(reached)
		}
		<-r.Context().Done()
	}))
	defer proxy.Close()
	p := &server.Process{Args: []string{"admin", "--url", proxy.URL, "erase-tenant", "7"}, Env: []string{keyVariable + "=" + all.key}}
	cmd, said := p.Command(t.Context()), new(strings.Builder)
	cmd.Stdin, cmd.Stderr = strings.NewReader("7\n"), said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		t.Fatalf("the command ended before it was killed: %v: %s", err, said)
	case <-reached:
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil {
		t.Fatalf("the command succeeded before it was killed: %s", said)
	}
}

func TestEraseTenant(t *testing.T) {
	s := &chatServer{t: t, config: node.Config{Dev: true, Listen: "127.0.0.1:0", Data: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}}
	e := &s.config.Chat.Engine
	e.HeadSize, e.ReserveBytes, e.Partitions, e.EraseWithin = 1<<20, 1<<20, 4, 2*time.Second
	s.config.Cluster.ExpireEvery, s.config.Audit.Enabled = 100*time.Millisecond, true
	s.start()
	t.Cleanup(s.end)
	all := connectAllTenants(t, s, allScopes)
	fillTenant(all, "7", "LEAVING", testenv.Size(4, 6, 40))
	others := map[string]string{"0": fillTenant(all, "0", "STAYING", 1), "8": fillTenant(all, "8", "STAYING", 2)}
	s.end() // so that the data is also in a segment
	s.start()
	state := func(tenants map[string]string) (text string) {
		for _, tenant := range []string{"0", "7", "8"} {
			for _, args := range [][]string{{"users"}, {"conversations"}, {"reports"}, {"export", tenants[tenant]}} {
				if tenants[tenant] != "" {
					text += all.ok(append([]string{"--tenant", tenant}, args...)...)
				}
			}
		}
		return text
	}
	search := func(text string) (string, int) {
		return output(t, "tier", "verify", "--deep", text, "--data", s.config.Data)
	}
	leaving := map[string]string{"7": "LEAVING-ann"}
	before, whole := state(others), state(leaving)
	if found, code := search("LEAVING-post"); code != 1 || !strings.Contains(found, ".seg") {
		t.Fatalf("before the erasure: %s", found)
	}

	if out := all.ok("erase-tenant", "7", "--dry-run"); !strings.Contains(out, "Dry run") {
		t.Errorf("the dry run printed %s", out)
	}
	for _, typed := range []string{"", "8\n", "y\n", "77"} {
		if _, _, err := all.run(typed, "erase-tenant", "7"); err == nil || !strings.Contains(err.Error(), "nothing was erased") {
			t.Errorf("after %q: %v", typed, err)
		}
	}
	weak := connectAllTenants(t, s, "read,conversations")
	if _, _, err := weak.run("7", "erase-tenant", "7"); !strings.Contains(fmt.Sprint(err), `"users"`) {
		t.Errorf("without the scope users: %v", err)
	}
	if state(leaving) != whole {
		t.Fatal("a run that was refused has changed the tenant")
	}

	killEraser(all, "/conversations/")
	killEraser(all, "/users/LEAVING")
	if all.ok("--tenant", "7", "conversations") != "" || all.ok("--tenant", "7", "users") == "" {
		t.Fatal("the second run was not killed among the users")
	}
	out, _, err := all.run("7", "erase-tenant", "7")
	if err != nil || !strings.Contains(out, "Tenant 7 has none left") || !strings.Contains(out, "Z (--erase-within 2s)") {
		t.Fatalf("%v: %s", err, out)
	}
	testenv.Await(t, func() error {
		if found, code := search("LEAVING"); code != 0 {
			return fmt.Errorf("the tenant's texts remain: %s", found)
		}
		return nil
	})
	if usage := all.ok("usage"); strings.Contains(usage, `"tenant":7`) {
		t.Errorf("the usage is %s", usage)
	}
	if after := state(others); after != before {
		t.Errorf("the other tenants had\n%s\nand have\n%s", before, after)
	}
}

// holdBefore returns a client whose first deletion below a path is preceded by a call of hold.
func holdBefore(all *adminClient, below string, hold func()) *adminClient {
	target, err := url.Parse(all.url)
	if err != nil {
		all.t.Fatal(err)
	}
	forward, once := httputil.NewSingleHostReverseProxy(target), sync.OnceFunc(hold)
	forward.Transport = &http.Transport{DisableKeepAlives: true}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete && strings.HasPrefix(r.URL.Path, "/v1/admin"+below) {
			once()
		}
		forward.ServeHTTP(w, r)
	}))
	all.t.Cleanup(proxy.Close)
	return &adminClient{t: all.t, url: proxy.URL, key: all.key}
}

func TestEraseTenantAtARealHold(t *testing.T) {
	all := connectAllTenants(t, newChatServer(t), allScopes+",holds")
	admin := func(args ...string) string { return all.ok(append([]string{"--tenant", "7"}, args...)...) }
	create := func() string {
		var made struct{ ID string }
		all.decode(admin("create", "--as", "ann", "--title", "Order"), &made)
		return made.ID
	}
	stops := func(a *adminClient, want string) {
		t.Helper()
		if _, _, err := a.run("7", "erase-tenant", "7"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	create()
	held := create()
	admin("hold", held)
	before := admin("users") + admin("conversations")
	stops(all, "nothing was erased, because these conversations are on hold; release them first:\n  "+held)
	if after := admin("users") + admin("conversations"); after != before {
		t.Errorf("the tenant had\n%s\nand has\n%s", before, after)
	}

	admin("hold", held, "--release")
	stops(holdBefore(all, "/conversations/", func() { admin("hold", held) }), held+": 409 Conflict: held")
	admin("profile", "ann", "--name", "Ann") // no user is locked out yet

	admin("hold", held, "--release")
	late := make(chan string, 1)
	stops(holdBefore(all, "/users/ann", func() { // she has no message in it, so none is kept
		c := create()
		admin("hold", c)
		late <- c
	}), `user "ann": held`)

	admin("hold", <-late, "--release")
	if out, _, err := all.run("7", "erase-tenant", "7"); err != nil || !strings.Contains(out, "Tenant 7 has none left") {
		t.Errorf("after the release: %v: %s", err, out)
	}
}

// stubTenant serves a tenant with the conversations a and b, on two pages, and the user ann.
type stubTenant struct {
	held     bool              // b is listed with a hold
	refusals map[string]string // by the last segment of a deletion's path; a problem, or the result of an erasure
	once     bool              // each refusal comes only once
	returns  bool              // ann comes back
	slash    bool              // a user is named "/"

	mu      sync.Mutex
	deleted map[string]bool
}

func (s *stubTenant) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name, body := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:], "{}"
	switch first := r.URL.Query().Get("cursor") == ""; {
	case s.refusals[name] != "":
		body = s.refusals[name]
		if strings.Contains(body, `"code"`) {
			w.WriteHeader(http.StatusConflict)
		}
		if s.once {
			delete(s.refusals, name)
		}
	case r.Method == http.MethodDelete && !strings.HasPrefix(name, "nobody-"):
		s.deleted[name] = true
	case name == "users" && s.slash && first:
		body = `{"users":[{"user":"/"}],"cursor":"next"}`
	case name == "users" && (!s.deleted["ann"] || s.returns):
		body = `{"users":[{"user":"ann"}]}`
	case name == "conversations" && first && !s.deleted["a"]:
		body = `{"conversations":[{"id":"a"}],"cursor":"next"}`
	case name == "conversations" && !s.deleted["b"]:
		body = fmt.Sprintf(`{"conversations":[{"id":"b","controls":{"hold":%t}}]}`, s.held)
	}
	_, _ = io.WriteString(w, body)
}

func TestEraseTenantStops(t *testing.T) {
	for name, c := range map[string]struct {
		stub          *stubTenant
		want, deleted string
	}{
		"at a hold":      {&stubTenant{held: true}, "on hold; release them first:\n  b", "map[]"},
		"at a later one": {&stubTenant{refusals: map[string]string{"b": `{"code":2999,"name":"held"}`}}, "b: 409 Conflict: held", "map[a:true]"},
		"at kept messages": {
			&stubTenant{refusals: map[string]string{"ann": `{"kept":2}`}}, `"ann": 2 of their messages were kept`, "map[a:true b:true]",
		},
		"if a user returns": {&stubTenant{returns: true}, "tokens have expired", "map[a:true ann:true b:true]"},
		"last at a slash":   {&stubTenant{slash: true}, `"/" remains`, "map[a:true ann:true b:true]"},
		"not at overload": {
			&stubTenant{refusals: map[string]string{"b": `{"code":1001,"name":"overloaded"}`}, once: true}, "<nil>", "map[a:true ann:true b:true]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.stub.deleted = map[string]bool{}
			stub := httptest.NewServer(c.stub)
			_, _, err := (&adminClient{t: t, url: stub.URL, key: "parley_all_a_b"}).run("7\n", "erase-tenant", "7")
			stub.Close()
			if !strings.Contains(fmt.Sprint(err), c.want) || fmt.Sprint(c.stub.deleted) != c.deleted {
				t.Errorf("got %v and deleted %v, want %q and %s", err, c.stub.deleted, c.want, c.deleted)
			}
		})
	}
}
