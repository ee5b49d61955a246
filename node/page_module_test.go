package node

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley/web"
)

// The MLS module is served with its type, compressed for clients that accept it.
func TestPageServesModule(t *testing.T) {
	want, err := os.ReadFile("../internal/mls/mls.wasm")
	if err != nil {
		t.Fatal(err)
	}
	names, err := fs.Glob(web.Files(), "assets/*.wasm")
	if err != nil || len(names) != 1 {
		t.Fatalf("modules in the bundle: %v, %v", names, err)
	}
	handler := safeHeaders("", newPage(web.Files(), ""))
	for _, encoding := range []string{"", "gzip"} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/"+names[0], nil)
		r.Header.Set("Accept-Encoding", encoding)
		handler.ServeHTTP(w, r)
		h := w.Header()
		if w.Code != http.StatusOK || h.Get("Content-Type") != "application/wasm" || h.Get("Content-Encoding") != encoding ||
			!strings.Contains(h.Get("Cache-Control"), "immutable") ||
			!strings.Contains(h.Get("Content-Security-Policy"), "script-src 'self' 'wasm-unsafe-eval';") {
			t.Fatalf("encoding %q: %d %v", encoding, w.Code, h)
		}
		var body io.Reader = w.Body
		if encoding == "gzip" {
			body, err = gzip.NewReader(body)
			if err != nil {
				t.Fatal(err)
			}
		}
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, want) {
			t.Errorf("encoding %q: got %d bytes, want the module's %d: %v", encoding, len(got), len(want), err)
		}
	}
}
