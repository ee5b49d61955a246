package push_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestWebPushDecryptsWithHTTPECE(t *testing.T) {
	testenv.Require(t, "node", "internal/events/push/node_modules")
	r := newRig(t)
	a := r.web.Subscribe()
	n := message(a, "Grüße <b>\"👋\"</b>")
	r.send(n)
	m := r.web.Next(a.Address)
	request, err := json.Marshal(map[string]any{
		"authorization": m.Header.Get("Authorization"),
		"body":          m.Body,
		"auth":          a.Auth,
		"privateKey":    r.web.PrivateKey(a.Address),
	})
	must(t, err)
	node := exec.CommandContext(t.Context(), "node", "decrypt_test.mjs")
	node.Stdin, node.Stderr = bytes.NewReader(request), t.Output()
	out, err := node.Output()
	must(t, err)
	var got struct {
		Aud, Sub string
		Key      []byte
		Content  push.Content
	}
	must(t, json.Unmarshal(out, &got))
	equal(t, "content", got.Content, n.Content)
	equal(t, "aud", got.Aud, r.web.URL)
	equal(t, "sub", got.Sub, "mailto:ops@example.com")
	equal(t, "key", string(got.Key), string(r.WebKey()))
}

func TestWebPushHeaders(t *testing.T) {
	r := newRig(t)
	a, b, c := r.web.Subscribe(), r.web.Subscribe(), pushtest.NewWeb(t)
	elsewhere := c.Subscribe()
	r.send(message(a, "one"), message(b, "one"), message(elsewhere, "one"))
	first, other := r.web.Next(a.Address).Header, r.web.Next(b.Address).Header
	equal(t, "another origin", c.Next(elsewhere.Address).Content.Body, "one") // it checks the token's audience
	r.send(clearing(a))
	second := r.web.Next(a.Address).Header
	equal(t, "token for the same origin", other.Get("Authorization"), first.Get("Authorization"))
	equal(t, "topic of the conversation", second.Get("Topic"), first.Get("Topic"))
	equal(t, "topic shared by two subscriptions", other.Get("Topic") == first.Get("Topic"), false)
	equal(t, "urgency", first.Get("Urgency")+" "+second.Get("Urgency"), "high normal")
	if ttl, _ := strconv.Atoi(first.Get("TTL")); ttl < 3000 || ttl > 3600 {
		t.Errorf("TTL %d for a notification that expires in an hour", ttl)
	}
}

// Every size around the padding steps must leave room for the header and the tag.
func TestWebPushPadding(t *testing.T) {
	r := newRig(t)
	a := r.web.Subscribe()
	for size := range 258 {
		n := message(a, strings.Repeat("x", size))
		result, _ := r.Attempt(n)
		if result != push.Sent {
			t.Fatalf("a body of %d bytes was %v", size, result)
		}
		m := r.web.Next(a.Address)
		equal(t, "content", m.Content, n.Content)
		equal(t, "bytes past a padding step", len(m.Body)%256, 0)
	}
}

func TestBrowsersGetNoClear(t *testing.T) {
	r := newRig(t)
	r.InterceptHTTPS(func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("intercepted") })
	for host, want := range map[string]push.Result{
		"web.push.apple.com": push.Skipped, "WEB.push.apple.com:443": push.Skipped, "fcm.googleapis.com": push.Skipped,
		"updates.push.services.mozilla.com": push.Skipped, "wns2-par02p.notify.windows.com": push.Skipped,
		"ntfy.example": push.Retried, "push.apple.com.example": push.Retried,
	} {
		a := r.web.Subscribe()
		a.Address = "https://" + host + "/x"
		got, _ := r.Attempt(clearing(a))
		equal(t, "clear to "+host, got, want)
		got, _ = r.Attempt(message(a, "hi"))
		equal(t, "message to "+host, got, push.Retried)
	}
}

func TestMisbehavingEndpoints(t *testing.T) {
	for name, test := range map[string]struct {
		answer func(w http.ResponseWriter, r *http.Request, elsewhere string)
		want   push.Result
	}{
		"redirect": {func(w http.ResponseWriter, r *http.Request, elsewhere string) {
			http.Redirect(w, r, elsewhere, http.StatusTemporaryRedirect)
		}, push.Rejected},
		"endless body": {func(w http.ResponseWriter, _ *http.Request, _ string) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		}, push.Sent},
		"huge headers": {func(w http.ResponseWriter, _ *http.Request, _ string) {
			w.Header().Set("X", strings.Repeat("x", 64<<10))
		}, push.Retried},
		"echo": {func(w http.ResponseWriter, r *http.Request, _ string) {
			if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = fmt.Fprintf(c, "%s\r\n", r.URL.Path)
				c.Close()
			}
		}, push.Retried},
		"silence": {func(_ http.ResponseWriter, r *http.Request, _ string) { <-r.Context().Done() }, push.Retried},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			if name == "silence" {
				r.SetDeadline(20 * time.Millisecond)
			}
			a := r.web.Subscribe()
			elsewhere := a.Address
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, err := io.Copy(io.Discard, r.Body); err == nil {
					test.answer(w, r, elsewhere)
				}
			}))
			t.Cleanup(s.Close)
			a.Address = s.URL + "/capability"
			r.send(message(a, "hi"))
			r.await(test.want.String(), func(s push.Stats) bool { return s.Total(test.want) > 0 })
			must(t, r.Close())
			equal(t, "requests that followed a redirect", len(r.web.Messages(elsewhere)), 0)
			r.logged(a)
		})
	}
}
