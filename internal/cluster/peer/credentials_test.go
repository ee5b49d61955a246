package peer

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newCredentials(t *testing.T) *Credentials {
	dir := filepath.Join(t.TempDir(), "credentials")
	check(t, Create(dir))
	c, err := Load(dir)
	check(t, err)
	return c
}

func TestCreate(t *testing.T) {
	dir := newCredentials(t).dir
	files, err := os.ReadDir(dir)
	check(t, err)
	for _, f := range files {
		if info, err := f.Info(); err != nil || info.Mode().Perm() != 0o600 || len(files) != 4 {
			t.Errorf("%s, one of %d files: %v, %v", f.Name(), len(files), info, err)
		}
	}
	check(t, os.Remove(filepath.Join(dir, caKeyFile)))
	before, err := os.ReadFile(filepath.Join(dir, certFile))
	check(t, err)
	if err := Create(dir); !errors.Is(err, os.ErrExist) {
		t.Errorf("a second Create: %v", err)
	}
	if err := Renew(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Renew without the CA's key: %v", err)
	}
	if after, err := os.ReadFile(filepath.Join(dir, certFile)); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the certificate has changed: %v", err)
	}
	_, err = Load(dir)
	check(t, err)
	if _, err := Load(t.TempDir()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an empty directory: %v", err)
	}
}

func TestRenewalNeedsNoRestart(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		c := newCredentials(t)
		old, err := Load(c.dir)
		check(t, err)
		old.dir = t.TempDir() // another machine, whose files cannot be read at the moment
		s, _ := startServer(t, c)

		check(t, renew(c.dir, time.Now().Add(-time.Hour)))
		if _, err := Load(c.dir); !errors.Is(err, ErrCertificate) {
			t.Errorf("loading an expired certificate: %v", err)
		}
		expires := time.Now().Add(time.Hour).Truncate(time.Second)
		check(t, renew(c.dir, expires))
		testenv.Eventually(t, "the new certificate is in use", func() bool { return c.Expires().Equal(expires) })
		client, _ := startClient(t, s, old)
		_, err = client.Status(t.Context())
		check(t, err)
	})
}
