package auth

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestAPIKeys(t *testing.T) {
	dir := t.TempDir()
	keys := OpenAPIKeys(dir)
	if _, err := keys.Check("parley_a_b"); !errors.Is(err, parley.BadToken) {
		t.Errorf("without a file: %v", err)
	}
	var all sync.WaitGroup
	texts := make([]string, 20)
	for i := range texts {
		all.Go(func() {
			var err error
			if texts[i], err = CreateAPIKey(dir, "backend", 3, ScopeRead, ScopeUsers, ScopeRead); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	keys.looked = time.Now().Add(time.Hour) // a new key does not wait for the next look at the file
	for _, text := range texts {
		k, err := keys.Check(text)
		if err != nil || k.Tenant != 3 || len(k.Scopes) != 2 || !k.Allows(ScopeUsers) || k.Allows(ScopeTokens) {
			t.Errorf("%+v, %v", k, err)
		}
	}
	file, err := os.ReadFile(filepath.Join(dir, APIKeyFile))
	if err != nil {
		t.Fatal(err)
	}
	secret := texts[0][strings.LastIndex(texts[0], "_")+1:]
	if strings.Contains(string(file), secret) {
		t.Error("the file holds a key")
	}
	for _, bad := range []string{"", "x", texts[0] + "x", texts[0][:len(texts[0])-1], texts[0][len(apiKeyPrefix):], "parley__", strings.Replace(texts[0], secret, texts[1][len(texts[1])-len(secret):], 1)} {
		if k, err := keys.Check(bad); !errors.Is(err, parley.BadToken) {
			t.Errorf("%q is taken for %+v, %v", bad, k, err)
		}
	}
	k, _ := keys.Check(texts[0])
	if err := RevokeAPIKey(dir, k.ID); err != nil {
		t.Fatal(err)
	}
	keys.looked = time.Time{}
	if _, err := keys.Check(texts[0]); !errors.Is(err, parley.BadToken) {
		t.Errorf("revoked it is let in: %v", err)
	}
	if err := RevokeAPIKey(dir, k.ID); err == nil {
		t.Error("it is revoked twice")
	}
	for _, scopes := range [][]Scope{nil, {"everything"}} {
		if _, err := CreateAPIKey(dir, "backend", 0, scopes...); err == nil {
			t.Errorf("a key for %v", scopes)
		}
	}
}

// Root may make and revoke keys for a server that runs as another user.
func TestAPIKeysBelongToTheFolder(t *testing.T) {
	dir, owner := t.TempDir(), uint32(os.Geteuid())
	if owner == 0 {
		owner = 1000
		if err := os.Chown(dir, 1000, 1000); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := CreateAPIKey(dir, "backend", 0, ScopeRead); err != nil {
		t.Fatal(err)
	}
	keys, err := ListAPIKeys(dir)
	if err != nil || len(keys) != 1 {
		t.Fatal(keys, err)
	}
	if err := RevokeAPIKey(dir, keys[0].ID); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{APIKeyFile, apiKeyLock, revokedKeysFile} {
		i, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if of := i.Sys().(*syscall.Stat_t); of.Uid != owner || i.Mode().Perm() != 0o600 {
			t.Errorf("%s belongs to %d, with mode %v", name, of.Uid, i.Mode())
		}
	}
}

// A link in the folder gets nobody a copy of what only root may read.
func TestRevokedKeysFollowNoLink(t *testing.T) {
	dir, secret := t.TempDir(), filepath.Join(t.TempDir(), "shadow")
	_, err := CreateAPIKey(dir, "backend", 0, ScopeRead)
	if err := errors.Join(err, os.WriteFile(secret, []byte("root:secret"), 0o600), os.Symlink(secret, filepath.Join(dir, revokedKeysFile))); err != nil {
		t.Fatal(err)
	}
	keys, err := ListAPIKeys(dir)
	if err != nil || len(keys) != 1 {
		t.Fatal(keys, err)
	}
	if err := RevokeAPIKey(dir, keys[0].ID); err == nil {
		t.Error("the link was followed")
	}
	if i, err := os.Lstat(filepath.Join(dir, revokedKeysFile)); err != nil || i.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link was replaced by %v, %v", i, err)
	}
}

// A server with gateways locks its folder for as long as it runs.
func TestAPIKeysOfLockedFolder(t *testing.T) {
	dir := t.TempDir()
	folder, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = folder.Close() }()
	if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	made := make(chan error, 1)
	go func() {
		_, err := CreateAPIKey(dir, "backend", 0, ScopeRead)
		made <- err
	}()
	select {
	case err := <-made:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(10 * time.Second):
		_ = syscall.Flock(int(folder.Fd()), syscall.LOCK_UN)
		t.Errorf("the key had to wait for the folder, and then: %v", <-made)
	}
}

// What the server signs for others it believes, whatever tokens must name.
func TestVerifierSigns(t *testing.T) {
	v := open(t, Options{Issuer: "https://login.example", Audience: "chat"})
	want := Claims{7, "ann", testNow.Add(time.Hour), false}
	token, err := v.Sign(want)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := v.Verify(token); err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
}
