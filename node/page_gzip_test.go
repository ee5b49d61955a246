package node

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/parleychat/parley/web"
)

func TestPageCompressesTheBundle(t *testing.T) {
	p := newPage(web.Files(), "")
	for _, pattern := range []string{"sw.js", "assets/index-*.css", "console/assets/index-*.js"} {
		names, err := fs.Glob(web.Files(), pattern)
		if err != nil || len(names) != 1 {
			t.Fatalf("%s matches %v: %v", pattern, names, err)
		}
		want, err := fs.ReadFile(web.Files(), names[0]+".gz")
		if err != nil {
			t.Fatal(err)
		}
		request := func(method, encoding string) *httptest.ResponseRecorder {
			r := httptest.NewRequest(method, "/"+names[0], nil)
			r.Header.Set("Accept-Encoding", encoding)
			r.Header.Set("Range", "bytes=0-9")
			w := httptest.NewRecorder()
			p.ServeHTTP(w, r)
			if vary := w.Header().Get("Vary"); vary != "Accept-Encoding" {
				t.Errorf("%s %s, accepting %q: Vary is %q", method, names[0], encoding, vary)
			}
			return w
		}
		head := request(http.MethodHead, "gzip")
		if h := head.Header(); head.Body.Len() != 0 || h.Get("Content-Length") != strconv.Itoa(len(want)) {
			t.Errorf("HEAD %s as the first request: %d bytes and %v, want a length of %d", names[0], head.Body.Len(), h, len(want))
		}
		whole := request(http.MethodGet, "gzip")
		if whole.Code != http.StatusOK || whole.Body.String() != string(want) || whole.Header().Get("Content-Encoding") != "gzip" {
			t.Errorf("%s with gzip: status %d and %v, want the whole compressed file", names[0], whole.Code, whole.Header())
		}
		part := request(http.MethodGet, "")
		if part.Code != http.StatusPartialContent || part.Body.Len() != 10 || part.Header().Get("Content-Encoding") != "" {
			t.Errorf("%s without gzip: status %d and %v, want the range", names[0], part.Code, part.Header())
		}
		if tag := whole.Header().Get("Etag"); tag != head.Header().Get("Etag") || tag == part.Header().Get("Etag") {
			t.Errorf("%s: the ETag %s must be that of HEAD, and not that of the plain file", names[0], tag)
		}
	}
}
