package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// dataWithOneFile returns a directory that tier verify accepts as a data directory.
func dataWithOneFile(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), []byte("other"), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// denyingBucket returns the URL of a bucket with one empty object. It denies the requests that deny
// selects.
func denyingBucket(t *testing.T, deny func(*http.Request) bool) string {
	t.Helper()
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if deny(r) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = fmt.Fprint(w, "<ListBucketResult><Contents><Key>a</Key><Size>0</Size></Contents></ListBucketResult>")
	}))
	t.Cleanup(server.Close)
	return "s3://bucket?style=path&endpoint=" + server.URL
}

func TestVerifySearchesOldVersions(t *testing.T) {
	testenv.Require(t, "versitygw")
	server, err := s3test.StartVersioned(t.TempDir()+"/data", s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	store, err := object.Open(server.URL("p"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for _, o := range [][2]string{{"deleted", "a secret text"}, {"replaced", "a secret text"}, {"replaced", "harmless"}} {
		if _, err := store.Put(t.Context(), o[0], strings.NewReader(o[1]), int64(len(o[1])), object.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Delete(t.Context(), "deleted"); err != nil {
		t.Fatal(err)
	}
	data := dataWithOneFile(t)
	for _, flag := range []string{"--archive", "--backups", "--media-store"} {
		out, code := output(t, "tier", "verify", "--deep", "secret", "--data", data, flag, server.URL("p"))
		if code != 1 || !strings.Contains(out, "deleted (old version ") || !strings.Contains(out, "replaced (old version ") {
			t.Errorf("%s: exit %d\n%s", flag, code, out)
		}
	}
	out, code := output(t, "tier", "verify", "--deep", "absent", "--data", data, "--archive", server.URL("p"))
	if code != 0 || !strings.HasSuffix(out, "the text was not found\n") {
		t.Errorf("another text: exit %d\n%s", code, out)
	}
}

func TestVerifySaysThatItSkippedOldVersions(t *testing.T) {
	bucket := denyingBucket(t, func(r *http.Request) bool { return r.URL.Query().Has("versions") })
	out, code := output(t, "tier", "verify", "--deep", "secret", "--data", dataWithOneFile(t), "--archive", bucket)
	if code != 0 || !strings.Contains(out, "s3:ListBucketVersions") || !strings.HasSuffix(out, "old versions were not searched\n") {
		t.Errorf("exit %d\n%s", code, out)
	}
}

// A location that refuses requests is reported before the data directory is opened.
func TestBackupProbesItsLocation(t *testing.T) {
	cmd := backupCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs([]string{
		"create", denyingBucket(t, func(*http.Request) bool { return true }), "--data", filepath.Join(t.TempDir(), "missing"),
	})
	if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), "cannot use the backup location") {
		t.Errorf("error is %v", err)
	}
}
