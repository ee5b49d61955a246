package oidcrelay

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/access/auth"
)

func TestRelayPassesOnlyAPagesGrantsAndHidesTheSecret(t *testing.T) {
	received := make(chan string, 10)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := r.PostFormValue("refresh_token")
		received <- r.PostForm.Encode()
		switch token {
		case "echo":
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = fmt.Fprintf(w, `{"error":"invalid_client","error_description":%[1]q,"request":%[1]q}`, r.PostForm.Encode())
		case "moved":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		case "large":
			_, _ = w.Write(make([]byte, responseMax+1))
		}
	}))
	defer provider.Close()
	relay := New("chat", "hidden+", func() auth.TokenEndpoints {
		return auth.TokenEndpoints{Token: provider.URL, Revocation: provider.URL, SecretInBody: true}
	}, false)
	const client, refresh = "client_id=chat&client_secret=hidden%2B&", "grant_type=refresh_token&refresh_token="
	const code = "code=c&code_verifier=v&grant_type=authorization_code&redirect_uri=r"
	for _, c := range []struct {
		serve        http.HandlerFunc
		body, passed string
		status       int
	}{
		{relay.Token, code, client + code, 200},
		{relay.Token, refresh + "r&scope=admin&client_id=other&grant_type=password", client + refresh + "r", 200},
		{relay.Revoke, "token=r", client + "token=r", 200},
		{relay.Token, refresh + "echo", client + refresh + "echo", 401},
		{relay.Token, refresh + "moved", client + refresh + "moved", 307},
		{relay.Token, refresh + "large", client + refresh + "large", 503},
		{relay.Token, "grant_type=client_credentials", "", 400},
		{relay.Token, strings.Replace(code, "verifier=v", "verifier=", 1), "", 400},
		{relay.Token, refresh + strings.Repeat("x", requestMax), "", 400},
	} {
		w, q := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(c.body))
		q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		c.serve(w, q)
		var passed []string
		for len(received) > 0 {
			passed = append(passed, <-received)
		}
		if w.Code != c.status || strings.Join(passed, " ") != c.passed || strings.Contains(w.Body.String(), "hidden") {
			t.Errorf("%.80s: passed on %q, and responded %d %.200s", c.body, passed, w.Code, w.Body)
		}
	}
}

func TestOneAddressLeavesPlacesToOthers(t *testing.T) {
	for _, c := range []struct {
		peer, forwarded string // N stands for the number of the request
		behindGateway   bool
	}{
		{"192.0.2.1:N", "192.0.2.N", false},
		{"[2001:db8::N]:1", "", false},
		{"198.51.100.1:1", "192.0.2.1", true},
	} {
		settled, end := make(chan bool, 2*inFlightMax), make(chan bool)
		provider := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.PostFormValue("token") == "slow" {
				settled <- true
				<-end
			}
		}))
		relay := New("chat", "secret", func() auth.TokenEndpoints { return auth.TokenEndpoints{Revocation: provider.URL} }, c.behindGateway)
		post := func(peer, forwarded, token string) int {
			w, q := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader("token="+token))
			q.RemoteAddr, q.Header = peer, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "X-Forwarded-For": {forwarded}}
			relay.Revoke(w, q)
			return w.Code
		}
		var requests sync.WaitGroup
		for i := range inFlightMax {
			numbered := strings.NewReplacer("N", strconv.Itoa(i+1)).Replace
			requests.Go(func() {
				post(numbered(c.peer), numbered(c.forwarded), "slow")
				settled <- true
			})
			<-settled
		}
		status := post("198.51.100.1:1", "198.51.100.1", "quick")
		close(end)
		requests.Wait()
		provider.Close()
		if status != http.StatusOK || len(relay.inFlight.taken) != 0 {
			t.Errorf("%+v: another address got %d, and %v stays taken", c, status, relay.inFlight.taken)
		}
	}
}

func TestSecretFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	for content, want := range map[string]string{
		"x~7": "", "\ufeff x~7\r\n\r\n": "", "\xff\xfex\x00~\x007\x00": "", `"x~7"`: "",

		`{"web": {"client_id": "chat", "client_secret": "x~7"}}`:  "",
		`{"web": {"client_id": "other", "client_secret": "x~7"}}`: `"other"`,
		`{"installed": {"client_secret": "x~7"}}`:                 "web.client_secret",

		"": "only the secret", "chat\nx~7": "only the secret", "CLIENT_SECRET=x~7": "only the secret",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		secret, err := ReadSecret(path, "chat")
		if text := fmt.Sprint(err); (secret == "x~7") != (want == "") || !strings.Contains(text, want) || strings.Contains(text, "x~7") {
			t.Errorf("%q: got %q, %v", content, secret, err)
		}
	}
}
