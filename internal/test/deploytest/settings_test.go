package deploytest

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley/internal/test/server"
)

// serveIn starts a small server in a working directory. Its home directory is home in there.
func serveIn(t *testing.T, dir string, env []string, flags ...string) *server.Process {
	t.Helper()
	return server.Start(t, &server.Process{
		Name: "server", Args: append([]string{"serve", "--listen=127.0.0.1:0", "--head-size=1MiB", "--disk-reserve=1MiB"}, flags...),
		Env: append(env, "HOME="+filepath.Join(dir, "home")), Prepare: func(c *exec.Cmd) { c.Dir = dir },
	})
}

func TestDataPathIsExpanded(t *testing.T) {
	dir := t.TempDir()
	s := serveIn(t, dir, []string{`PARLEY_DATA="~/${CHAT_DIR}"`, "CHAT_DIR=chat", "PARLEY_DATA_DIR=x"}, "--dev")
	if _, err := os.Stat(filepath.Join(dir, "home", "chat", "wal")); err != nil {
		t.Fatal(err)
	}
	if _, err := s.AwaitLog("variable=PARLEY_DATA_DIR nearest=PARLEY_DATA\n"); err != nil {
		t.Error(err)
	}
}

// Earlier releases took a path literally, so that is where the data is.
func TestExistingLiteralPathStaysInUse(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "~", "chat"), 0o700); err != nil {
		t.Fatal(err)
	}
	s := serveIn(t, dir, nil, "--dev", "--data=~/chat")
	if _, err := os.Stat(filepath.Join(dir, "~", "chat", "wal")); err != nil {
		t.Fatal(err)
	}
	if _, err := s.AwaitLog("exists as written"); err != nil {
		t.Error(err)
	}
}

func TestPEMFilesFromWindows(t *testing.T) {
	c, err := server.NewCluster(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	file := func(name string) string { return filepath.Join(c.Credentials, name) }
	for _, name := range []string{"ca.crt", "tls.crt", "tls.key"} {
		writeFile(t, file(name), "\ufeff"+strings.ReplaceAll(readFile(t, file(name)), "\n", "\r\n"), 0o600)
	}
	node := c.AddNodes(1, "--tls-cert", file("tls.crt"), "--tls-key", file("tls.key"))[0]
	if err := node.Launch(); err != nil {
		t.Fatal(err)
	}
	if _, err := node.AwaitLog("listening on https://"); err != nil {
		t.Fatal(err, node.Log.String())
	}
	conn, err := tls.Dial("tcp", node.Address, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

// The store of a server with gateways gets the settings from the supervisor.
func TestAudiencesAndSubjectClaim(t *testing.T) {
	dir, secret := t.TempDir(), []byte(strings.Repeat("k", 32))
	writeFile(t, filepath.Join(dir, "keys.json"), fmt.Sprintf(`{"kty":"oct","k":%q}`, base64.RawURLEncoding.EncodeToString(secret)), 0o600)
	s := serveIn(t, dir, []string{"PARLEY_SUBJECT_CLAIM=oid"},
		"--keys=keys.json", "--keys", "keys.json", "--gateways=1", "--audience=web", "--audience=ios, android")
	user := func(token string) string {
		var profile struct{ User string }
		if err := server.Request(t.Context(), server.Web, http.MethodGet, s.URL()+"/v1/profile", token, "", &profile); err != nil {
			return err.Error()
		}
		return profile.User
	}
	for _, c := range []struct {
		claims jwt.MapClaims
		want   string
	}{
		{jwt.MapClaims{"aud": "web", "oid": "ann"}, "ann"},
		{jwt.MapClaims{"aud": []string{"tv", "ios"}, "oid": "bob"}, "bob"},
		{jwt.MapClaims{"client_id": "android", "token_use": "access", "oid": "cem"}, "cem"},
		{jwt.MapClaims{"aud": "ios, android", "oid": "eve"}, "eve"}, // as earlier releases read the flag
		{jwt.MapClaims{"aud": "tv", "oid": "ann"}, "bad_token"},
		{jwt.MapClaims{"aud": "", "oid": "ann"}, "bad_token"},
		{jwt.MapClaims{"aud": "web"}, "bad_token"},
	} {
		c.claims["sub"], c.claims["exp"] = "pairwise", time.Now().Add(time.Hour).Unix()
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, c.claims).SignedString(secret)
		if got := user(token); err != nil || (got != c.want && (c.want != "bad_token" || !strings.Contains(got, c.want))) {
			t.Errorf("%v: got %s, %v", c.claims, got, err)
		}
	}

	key, err := server.Run(t.Context(), "key", "create", "backend", "--scope=tokens", "--data", filepath.Join(dir, "data"))
	if err != nil {
		t.Fatal(err)
	}
	var issued struct{ Token string }
	err = server.Request(t.Context(), server.Web, http.MethodPost, s.URL()+"/v1/admin/tokens", key, `{"user":"dora"}`, &issued)
	if got := user(issued.Token); err != nil || got != "dora" {
		t.Errorf("a token that the server signed: got %s, %v", got, err)
	}
	if !strings.Contains(s.Log.String(), "ignoring all but the last flag=--keys") {
		t.Error("no warning about the repeated flag")
	}
}
