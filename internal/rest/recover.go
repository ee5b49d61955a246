package rest

import (
	"fmt"
	"io"
	"net/http"
	"runtime/debug"
)

// recovering runs a handler. If it panics, the failure is reported, and the client gets
// status 500 unless the body has begun.
func recovering(w http.ResponseWriter, failed func(error), handle func(http.ResponseWriter)) {
	late := &lateHeader{ResponseWriter: w}
	defer func() {
		cause := recover()
		if cause == nil {
			late.send()
			return
		}
		failed(fmt.Errorf("panic: %v\n%s", cause, debug.Stack()))
		if late.sent {
			panic(http.ErrAbortHandler) // so that the client does not take the body for complete
		}
		unreadable(http.StatusInternalServerError, "", nil).answer(w)
	}()
	handle(late)
}

// lateHeader holds the status back until the body begins.
type lateHeader struct {
	http.ResponseWriter
	status int
	sent   bool
}

// WriteHeader implements http.ResponseWriter.
func (w *lateHeader) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
}

// Write implements http.ResponseWriter.
func (w *lateHeader) Write(b []byte) (int, error) {
	w.send()
	return w.ResponseWriter.Write(b)
}

// Unwrap lets an http.ResponseController set deadlines.
func (w *lateHeader) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *lateHeader) send() {
	if !w.sent && w.status != 0 {
		w.ResponseWriter.WriteHeader(w.status)
	}
	w.sent = true
}

// trackedWriter tells an encoder's own errors from those of the connection.
type trackedWriter struct {
	io.Writer
	used bool
}

// Write implements io.Writer.
func (w *trackedWriter) Write(b []byte) (int, error) {
	w.used = true
	return w.Writer.Write(b)
}
