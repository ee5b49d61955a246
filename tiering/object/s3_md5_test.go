package object_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/tiering/object"
)

// Cloudflare R2 has answered 501 to these headers, with a message that names them.
func TestS3WithoutCRC32C(t *testing.T) {
	location, err := url.Parse(startS3(t).URL("prefix"))
	if err != nil {
		t.Fatal(err)
	}
	query := location.Query()
	endpoint, err := url.Parse(query.Get("endpoint"))
	if err != nil {
		t.Fatal(err)
	}
	var refusals atomic.Int32
	proxy := httputil.NewSingleHostReverseProxy(endpoint)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name := range r.Header {
			if name == "X-Amz-Checksum-Crc32c" || name == "X-Amz-Checksum-Algorithm" {
				refusals.Add(1)
				_, _ = io.Copy(io.Discard, r.Body)
				w.WriteHeader(http.StatusNotImplemented)
				_, _ = io.WriteString(w, "<Error><Code>NotImplemented</Code><Message>"+strings.ToLower(name)+" is not implemented</Message></Error>")
				return
			}
		}
		if r.Method == http.MethodPut && r.Header.Get("Content-MD5") == "" {
			t.Errorf("PUT %s has no checksum", r.URL)
		}
		proxy.ServeHTTP(w, r)
	}))
	defer front.Close()
	query.Set("endpoint", front.URL)
	location.RawQuery = query.Encode()

	for _, size := range []int64{5, 17 << 20} { // in one request, and in parts
		refusals.Store(0)
		s := openS3(t, location.String())
		for range 2 {
			if _, err := s.Put(t.Context(), "a", newMade(), size, object.PutOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		body, err := s.Get(t.Context(), "a", 0, -1) // which checks the object's own CRC32C
		if err != nil {
			t.Fatal(err)
		}
		n, err := io.Copy(io.Discard, body)
		if err := errors.Join(err, body.Close()); err != nil || n != size || refusals.Load() != 1 {
			t.Errorf("%d of %d bytes after %d refusals: %v", n, size, refusals.Load(), err)
		}
	}
}
