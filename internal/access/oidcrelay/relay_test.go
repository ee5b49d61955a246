package oidcrelay

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/auth"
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
	})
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
