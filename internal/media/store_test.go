package media

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/tiering/object"
)

// mockBucket opens a bucket on a loopback server, with static credentials.
func mockBucket(t *testing.T, handler http.HandlerFunc) object.Store {
	t.Helper()
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	store, err := object.Open("s3://bucket?style=path&endpoint=" + server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

// record serves one request without a network.
func record(f *Folder, method, url string, body []byte) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	f.ServeHTTP(w, httptest.NewRequest(method, url, bytes.NewReader(body)))
	return w
}

func TestStoreRefusalsAreCountedAndLogged(t *testing.T) {
	var refusing atomic.Bool
	refuse := func(status int, code string) object.Store {
		return mockBucket(t, func(w http.ResponseWriter, _ *http.Request) {
			if refusing.Load() {
				w.WriteHeader(status)
				_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
			}
		})
	}
	dir := filepath.Join(t.TempDir(), "store")
	directory, err := object.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	for _, c := range []struct {
		store    object.Store
		cause    string
		breakIt  func() error
		failures uint64
	}{
		{refuse(403, "AccessDenied"), "AccessDenied", func() error { refusing.Store(true); return nil }, 3},
		{refuse(404, "NoSuchBucket"), "NoSuchBucket", func() error { refusing.Store(true); return nil }, 3},
		{directory, "no such file or directory", func() error { return os.RemoveAll(dir) }, 2}, // the deletion succeeds
	} {
		refusing.Store(false)
		var log bytes.Buffer
		h, b := start(t, Options{Store: c.store, Relay: true}), picture(10)
		id := h.upload(b, "image/png")
		f := New(h.fs, h.dir, Options{Store: c.store, Relay: true, Now: h.time.now, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err := f.Open(); err != nil {
			t.Fatal(err)
		}
		ticket, err := f.Upload(fileOf(b, "image/png"))
		if err != nil || c.breakIt() != nil {
			t.Fatalf("cannot set up %s: %v", c.cause, err)
		}
		w := record(f, "PUT", ticket.URL, b)
		if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "attachment store") {
			t.Errorf("%s: PUT: %d %s", c.cause, w.Code, w.Body)
		}
		record(f, "GET", f.Download(id).URL, nil)
		_ = f.Release(t.Context(), id, noneShown) // counted below
		if got := f.Stats().StoreFailed; got != c.failures || !strings.Contains(log.String(), c.cause) || strings.Count(log.String(), "\n") != 1 {
			t.Errorf("%s: counted %d failures, want %d and one log line:\n%s", c.cause, got, c.failures, &log)
		}
	}
}

func TestRedirectCarriesNameAndFollowsCredentials(t *testing.T) {
	for token, want := range map[string]string{"": "private, max-age=3600", "expires at an unknown time": "private, max-age=0"} {
		t.Setenv("AWS_SESSION_TOKEN", token)
		h := start(t, Options{Store: mockBucket(t, func(http.ResponseWriter, *http.Request) {})})
		w := record(h.Folder, "GET", h.Download(h.upload([]byte("%PDF"), "application/pdf")).URL+"?name=a.pdf", nil)
		to, err := w.Result().Location()
		if err != nil {
			t.Fatal(err)
		}
		if got := to.Query().Get("response-content-disposition"); got != `attachment; filename="a.pdf"; filename*=UTF-8''a.pdf` {
			t.Errorf("the store is asked for Content-Disposition %q", got)
		}
		if got := w.Header().Get("Cache-Control"); got != want {
			t.Errorf("session token %q: Cache-Control is %q, want %q", token, got, want)
		}
	}
}

func TestOpaqueFilesAreRelayedToScripts(t *testing.T) {
	h := start(t, Options{Store: mockBucket(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			http.ServeContent(w, r, "", time.Now(), strings.NewReader("data"))
		}
	})})
	for _, c := range []struct {
		kind, destination string
		redirected        bool
	}{
		{"application/octet-stream", "empty", false},
		{"application/octet-stream", "", true},
		{"application/pdf", "empty", true},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", h.Download(h.upload([]byte("data"), c.kind)).URL, nil)
		r.Header.Set("Sec-Fetch-Dest", c.destination)
		if h.ServeHTTP(w, r); (w.Code == http.StatusTemporaryRedirect) != c.redirected || (!c.redirected && w.Body.String() != "data") {
			t.Errorf("%+v: status %d", c, w.Code)
		}
	}
}
