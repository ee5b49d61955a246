package main

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
)

// textHandler writes lines in the format of slog's default handler. That one cannot be wrapped: it writes through
// the log package, which slog.SetDefault redirects to the wrapper, and so deadlocks.
type textHandler struct {
	slog.Handler // formats only the attributes, into out.attrs
	out          *textOutput
}

type textOutput struct {
	mu    sync.Mutex
	w     io.Writer
	attrs bytes.Buffer
}

func newTextHandler(w io.Writer, level slog.Level) textHandler {
	out := &textOutput{w: w}
	return textHandler{slog.NewTextHandler(&out.attrs, &slog.HandlerOptions{Level: level}), out}
}

// Handle implements slog.Handler.
func (h textHandler) Handle(ctx context.Context, r slog.Record) error {
	h.out.mu.Lock()
	defer h.out.mu.Unlock()
	line := []byte(r.Time.Format("2006/01/02 15:04:05 ") + r.Level.String() + " " + r.Message)
	r.Message = ""
	h.out.attrs.Reset()
	if err := h.Handler.Handle(ctx, r); err != nil {
		return err
	}
	_, attrs, _ := bytes.Cut(h.out.attrs.Bytes(), []byte(`msg=""`))
	_, err := h.out.w.Write(append(line, attrs...))
	return err
}

// WithAttrs implements slog.Handler.
func (h textHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return textHandler{h.Handler.WithAttrs(attrs), h.out}
}

// WithGroup implements slog.Handler.
func (h textHandler) WithGroup(name string) slog.Handler {
	return textHandler{h.Handler.WithGroup(name), h.out}
}
