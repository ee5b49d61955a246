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
	"github.com/parleychat/parley/internal/media"
)

// dropForeignMedia deletes the attachment records that a split has given to another shard. It
// retries until ctx ends.
func (l *shardLeader) dropForeignMedia(ctx context.Context) {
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

// paced replaces the deadlines for pages by those for files, which end only a transfer that has stopped.
// It calls turn before each piece of work, so that messages go first.
func paced(turn func(), next http.Handler) http.Handler {
	running := new(atomic.Int64)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		running.Add(1)
		defer running.Add(-1)
		turn()
		a := &pacedAnswer{ResponseWriter: w, control: http.NewResponseController(w), turn: turn, running: running}
		if r.Body != http.NoBody {
			a.body = &pacedBody{ReadCloser: r.Body, control: a.control, turn: turn, pace: pace{began: time.Now()}}
			_ = a.control.SetReadDeadline(a.body.due()) // a connection that is gone needs none
			r.Body = a.body
		}
		next.ServeHTTP(a, r)
	})
}

const (
	// transferMax limits one request. A client resumes after it.
	transferMax = 12 * time.Hour

	// A write returns only when a good part of the socket's buffer has drained. So it gets the time
	// that the bytes before it, up to drainMax, need at drainRate bytes a second.
	drainMax  = 2 << 20
	drainRate = 4 << 10

	// crowdedAbove is the number of transfers above which downloads must keep the rate of media.TimeFor. Their
	// tickets name no user, so no limit for each user keeps slow readers from taking all of a gateway's connections.
	crowdedAbove = fileConnectionsMax / 2
)

// pace is the time of one transfer.
type pace struct{ began time.Time }

// due is when the next bytes must move.
func (p *pace) due() time.Time {
	return time.Now().Add(min(answerTimeout, transferMax-time.Since(p.began)))
}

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
	switch err {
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
	running *atomic.Int64 // transfers
	bytes   int64
	pace
}

// writeDue is when the next write must return.
func (a *pacedAnswer) writeDue() time.Time {
	if a.running.Load() > crowdedAbove {
		return a.began.Add(answerTimeout + media.TimeFor(a.bytes))
	}
	return a.due().Add(time.Duration(min(a.bytes, drainMax)) * time.Second / drainRate)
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
	a.bytes += int64(len(b))
	_ = a.control.SetWriteDeadline(a.writeDue())
	n, err := a.ResponseWriter.Write(b)
	_ = a.control.SetWriteDeadline(a.writeDue())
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

// answerStalledUpload is a gateway's answer to an upload that has stopped. It has the form of the store's.
func answerStalledUpload(w http.ResponseWriter) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusRequestTimeout)
	_, _ = io.WriteString(w, `{"title":"upload timed out because no data arrived; resume it","status":408,"code":"unavailable"}`+"\n")
}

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
