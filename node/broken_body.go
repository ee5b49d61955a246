package node

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
)

// blameBrokenBodies answers 400 or 408 where a gateway would answer 5xx because the client's body could not be read.
// To a reverse proxy, that looks like a store that is unreachable.
func blameBrokenBodies(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body == http.NoBody {
			next.ServeHTTP(w, r)
			return
		}
		body := &watchedBody{ReadCloser: r.Body}
		watched := r.WithContext(r.Context())
		watched.Body = body
		next.ServeHTTP(&blamingWriter{ResponseWriter: w, request: r, body: body}, watched)
	})
}

// A watchedBody remembers how reading it ended. A proxy reads it in another goroutine than the handler's.
type watchedBody struct {
	io.ReadCloser
	end atomic.Pointer[error]
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, http.ErrBodyReadAfterClose) {
		b.end.CompareAndSwap(nil, new(err))
	}
	return n, err
}

type blamingWriter struct {
	http.ResponseWriter
	request  *http.Request
	body     *watchedBody
	replaced bool
}

// bodyError returns why the body cannot be read to its end, or nil.
func (w *blamingWriter) bodyError() error {
	end := w.body.end.Load()
	switch {
	case end == nil: // net/http cancels the context before a read returns its error
		return w.request.Context().Err()
	case errors.Is(*end, io.EOF):
		return nil
	}
	return *end
}

// WriteHeader implements http.ResponseWriter.
func (w *blamingWriter) WriteHeader(status int) {
	err := w.bodyError()
	if status < http.StatusInternalServerError || err == nil {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.replaced = true
	w.Header().Del("Retry-After")
	w.Header().Del("Content-Length")
	if errors.Is(err, os.ErrDeadlineExceeded) && strings.HasPrefix(w.request.URL.Path, media.Path) {
		answerStalledUpload(w.ResponseWriter)
		return
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		answerProblem(w.ResponseWriter, w.request, http.StatusRequestTimeout, parley.BadRequest, "request body read timeout")
		return
	}
	answerProblem(w.ResponseWriter, w.request, http.StatusBadRequest, parley.BadRequest, "the request body ends early or is malformed")
}

// Write implements http.ResponseWriter.
func (w *blamingWriter) Write(p []byte) (int, error) {
	if w.replaced {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap is for http.ResponseController.
func (w *blamingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
