package media

import (
	"bytes"
	"crypto/sha256"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/leak"
)

// TestMain fails when a test has left a goroutine behind.
func TestMain(m *testing.M) { leak.Main(m) }

var (
	room = parley.ConversationID{1}
	ann  = parley.UserID{2}
	bob  = parley.UserID{3}
)

// picture is a file that begins like one.
func picture(size int) []byte {
	return append([]byte("\x89PNG\r\n\x1a\n"), bytes.Repeat([]byte("parley"), size)...)
}

// clock is a time that tests move.
type clock struct{ atomic.Int64 }

func (c *clock) now() time.Time           { return time.Unix(c.Load(), 0) }
func (c *clock) sleep(d time.Duration)    { c.Add(int64(d / time.Second)) }
func newClock() (c *clock)                { c = &clock{}; c.Store(1766080000); return c }
func quiet() *slog.Logger                 { return slog.New(slog.NewTextHandler(io.Discard, nil)) }
func options(c *clock, o Options) Options { o.Now, o.Logger = c.now, quiet(); return o }

// house is a folder behind a real port.
type house struct {
	*Folder
	t    *testing.T
	time *clock
	fs   vfs.FS
	url  string
}

func open(t *testing.T, fs vfs.FS, c *clock, o Options) *house {
	t.Helper()
	f := New(fs, "data/media", options(c, o))
	if err := f.Open(); err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(f)
	t.Cleanup(s.Close)
	return &house{f, t, c, fs, s.URL}
}

func start(t *testing.T, o Options) *house { return open(t, vfs.NewMem(), newClock(), o) }

func fileOf(b []byte, kind string) *File {
	return &File{Conversation: room, By: ann, Size: int64(len(b)), Type: kind, SHA256: sha256.Sum256(b)}
}

// do makes a request, and returns the answer with its body read.
func (h *house) do(method, url string, body io.Reader, header ...string) (*http.Response, string) {
	h.t.Helper()
	r, err := http.NewRequestWithContext(h.t.Context(), method, h.url+url, body)
	if err != nil {
		h.t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	a, err := http.DefaultClient.Do(r)
	if err != nil {
		h.t.Fatal(err)
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	if err != nil {
		h.t.Fatal(err)
	}
	return a, string(b)
}

// upload puts a file, and returns its id.
func (h *house) upload(b []byte, kind string) parley.MediaID {
	h.t.Helper()
	t, err := h.Upload(fileOf(b, kind))
	if err != nil {
		h.t.Fatal(err)
	}
	if a, text := h.do("PUT", t.URL, bytes.NewReader(b)); a.StatusCode != http.StatusCreated {
		h.t.Fatalf("put: %v %s", a.Status, text)
	}
	return t.Media
}

// there reports whether a file can be fetched.
func (h *house) there(id parley.MediaID) bool {
	h.t.Helper()
	a, _ := h.do("GET", h.Download(id).URL, nil)
	return a.StatusCode == http.StatusOK
}
