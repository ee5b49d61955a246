package node

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/media"
)

// dropForeignMedia deletes the attachment records that a split has given to another shard. It
// retries until ctx ends.
func (l *leader) dropForeignMedia(ctx context.Context) {
	for pause := time.Second; ; pause = min(2*pause, time.Minute) {
		err := l.media.DropForeign(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if code, ok := errors.AsType[parley.Code](err); !ok || !code.Retry() {
			l.config.Logger.Warn("cannot drop the attachment records of other shards; retrying", "err", err)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// paced gives files the time that they take to come and to go, in place of the deadlines
// for pages. Who stops in the middle, or hardly moves, does not keep his place that long.
// It calls turn before each piece of work, so that messages go first.
func paced(turn func(), next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		turn()
		a := &pacedAnswer{ResponseWriter: w, control: http.NewResponseController(w), turn: turn}
		if r.Body != http.NoBody {
			a.body = &pacedBody{ReadCloser: r.Body, control: a.control, turn: turn, pace: pace{began: time.Now()}}
			_ = a.control.SetReadDeadline(a.body.due()) // a connection that is gone needs none
			r.Body = a.body
		}
		next.ServeHTTP(a, r)
	})
}

// pace is how far a file is on its way.
type pace struct {
	began time.Time
	bytes int64
}

// due is when the next bytes must move.
func (p *pace) due() time.Time { return p.began.Add(answerTimeout + media.TimeFor(p.bytes)) }

// await waits for a turn. That time is the server's, so it does not count against the client.
func (p *pace) await(turn func()) {
	asked := time.Now()
	turn()
	p.began = p.began.Add(time.Since(asked))
}

type pacedBody struct {
	io.ReadCloser
	control *http.ResponseController
	turn    func()
	pace
	ended atomic.Bool // all of it was read
}

// Read implements io.Reader.
func (b *pacedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.await(b.turn) // after the wait for the client, and before the bytes are hashed and stored
	switch b.bytes += int64(n); err {
	case nil:
		_ = b.control.SetReadDeadline(b.due())
	case io.EOF:
		b.ended.Store(true)
		_ = b.control.SetReadDeadline(time.Time{}) // all is here: whoever waits now is he
	}
	return n, err
}

type pacedAnswer struct {
	http.ResponseWriter
	control *http.ResponseController
	body    *pacedBody // nil if there is none
	turn    func()
	pace
}

// WriteHeader implements http.ResponseWriter.
func (a *pacedAnswer) WriteHeader(status int) {
	if a.body != nil && !a.body.ended.Load() {
		closeSlowly(a.ResponseWriter)
	}
	a.began = time.Now()
	_ = a.control.SetWriteDeadline(a.due())
	a.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (a *pacedAnswer) Write(b []byte) (int, error) {
	if a.began.IsZero() {
		a.WriteHeader(http.StatusOK)
	}
	a.await(a.turn)
	_ = a.control.SetWriteDeadline(a.due())
	n, err := a.ResponseWriter.Write(b)
	a.bytes += int64(n)
	_ = a.control.SetWriteDeadline(a.due())
	return n, err
}

// ReadFrom copies a file through a pooled buffer.
func (a *pacedAnswer) ReadFrom(r io.Reader) (int64, error) {
	b := fileBuffers{}.Get()
	defer fileBuffers{}.Put(b)
	return io.CopyBuffer(struct{ io.Writer }{a}, r, b)
}

// filePiece is how many bytes of a download are written in one turn.
const filePiece = 64 << 10

var filePieces = sync.Pool{New: func() any { return new([filePiece]byte) }}

// fileBuffers is an httputil.BufferPool.
type fileBuffers struct{}

// Get returns a buffer of filePiece bytes.
func (fileBuffers) Get() []byte { return filePieces.Get().(*[filePiece]byte)[:] }

// Put takes back a buffer from Get.
func (fileBuffers) Put(b []byte) { filePieces.Put((*[filePiece]byte)(b)) }

// Unwrap is for http.ResponseController.
func (a *pacedAnswer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// closeSlowly lets a client who still sends read his answer: a connection that is closed at once
// would be reset, and the answer lost. The server does so by itself only for who would keep the
// connection; this tells it that the body is over a limit.
func closeSlowly(w http.ResponseWriter) {
	for { // only the server's own writer takes the hint
		wrapper, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			break
		}
		w = wrapper.Unwrap()
	}
	_, _ = http.MaxBytesReader(w, io.NopCloser(strings.NewReader("?")), 0).Read(make([]byte, 1))
}
