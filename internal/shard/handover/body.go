package handover

import (
	"io"
	"net/http"
	"sync/atomic"
)

// DetachBody returns a request for a reverse proxy, whose body can be closed without closing that of r.
// Closing a client's body waits for more of it, so a refusal would not be sent until a paused upload continues.
func DetachBody(r *http.Request) *http.Request {
	if r.Body == nil || r.Body == http.NoBody {
		return r
	}
	detached := r.WithContext(r.Context())
	detached.Body = &detachedBody{client: r.Body}
	return detached
}

type detachedBody struct {
	client io.Reader
	closed atomic.Bool // a transport can still read after the handler has returned
}

// Read implements io.Reader.
func (b *detachedBody) Read(p []byte) (int, error) {
	if b.closed.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.client.Read(p)
}

// Close implements io.Closer.
func (b *detachedBody) Close() error {
	b.closed.Store(true)
	return nil
}
