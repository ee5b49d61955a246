package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
)

const (
	appendEvery     = 50 * time.Millisecond // the pause after each append; the parts of a request and its pause are joined
	replyKeepAlive  = 2 * time.Second       // how often an idle writer keeps its reply open, and learns of a stop
	replySilenceMax = 5 * time.Minute       // how long it does so; then the server's timeout ends the reply
	replyGrace      = 5 * time.Second       // how long a canceled call may take to end its reply
	replyBytesMax   = 512 << 10             // more than any server accepts
)

var (
	errReplyComplete = errors.New("the text has ended, or a reader has stopped the reply")
	errReadPanicked  = errors.New("reading the text panicked")
)

// StreamReply sends a reply that readers see grow, until text ends or a reader stops it. If reading the text fails or ctx
// ends, it ends the reply as failed, with the text so far, and returns that error.
//
// The reply ends even while a Read blocks, but StreamReply returns only after that Read.
func (c *Client) StreamReply(ctx context.Context, conversation string, text io.Reader, message StartReplyRequest) (sent Sent, err error) {
	if text == nil {
		return sent, badRequest("the text of a reply must be an io.Reader, not nil")
	}
	if ctx.Err() != nil {
		return sent, wrap("network", ctx.Err())
	}
	grace, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(replyGrace, cancel) })()
	sent, err = c.StartReply(grace, conversation, message)
	if err != nil {
		if grace.Err() != nil {
			err = errors.Join(err, ctx.Err())
		}
		return sent, err
	}

	w := replyWriter{client: c, conversation: conversation, seq: sent.Seq}
	open, end := context.WithCancelCause(ctx) // the first cause decides whether the reply has failed
	finished := make(chan error)
	go func() {
		end(w.appendAll(open))
		failure := context.Cause(open)
		if errors.Is(failure, errReplyComplete) {
			failure = nil
		} else if errors.Is(failure, context.Cause(ctx)) {
			failure = wrap("network", failure)
		}
		finished <- w.finish(grace, failure)
	}()
	defer func() {
		end(errReadPanicked)
		err = <-finished
	}()
	end(w.read(open, text))
	return sent, nil
}

// replyWriter writes one streamed reply. One goroutine reads its text, and another one makes the requests.
type replyWriter struct {
	client       *Client
	conversation string
	seq          int64

	accepted int // parts that the server has accepted; owned by the requests' goroutine

	mu    sync.Mutex // guards below
	parts []string
}

// read collects parts, and returns why it has stopped.
func (w *replyWriter) read(ctx context.Context, text io.Reader) error {
	scanner := bufio.NewScanner(text)
	scanner.Split(wholeRunes)
	for size := 0; ctx.Err() == nil && scanner.Scan(); {
		part := scanner.Text()
		size += len(part)
		if size > replyBytesMax {
			return &Error{Code: "too_large", Detail: fmt.Sprintf("the reply has more than %d bytes", replyBytesMax)}
		}
		if !utf8.ValidString(part) { // a failed Read can cut a character
			return cmp.Or[error](scanner.Err(), badRequest("the text of a reply must be valid UTF-8"))
		}
		w.mu.Lock()
		w.parts = append(w.parts, part)
		w.mu.Unlock()
	}
	return cmp.Or(scanner.Err(), errReplyComplete)
}

func (w *replyWriter) partsSoFar() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.parts
}

// appendAll sends what the server lacks, and returns why it has stopped.
func (w *replyWriter) appendAll(ctx context.Context) error {
	offset, pause, heard := int64(0), appendEvery, time.Now()
	lastPart := heard
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
		parts := w.partsSoFar()
		missing := parts
		if offset > 0 {
			missing = parts[w.accepted:]
		}
		if len(missing) > 0 {
			lastPart = time.Now()
		} else if time.Since(heard) < replyKeepAlive || time.Since(lastPart) > replySilenceMax {
			continue
		}
		state, err := w.client.AppendReply(ctx, w.conversation, w.seq, AppendReplyRequest{Offset: offset, Text: strings.Join(missing, "")})
		switch e, refused := errors.AsType[*Error](err); {
		case refused && e.Code == "wrong_offset" && offset > 0:
			offset = 0
		case refused && e.Temporary():
			pause = max(replyKeepAlive, e.RetryAfter)
		case err != nil:
			return err
		case state.Stop:
			return errReplyComplete
		default:
			w.accepted, offset, pause, heard = len(parts), state.Size, appendEvery, time.Now()
		}
	}
}

// finish stores the text, and returns the first failure. While the text is too large, the reply fails with half of the
// parts that the server has not accepted.
func (w *replyWriter) finish(ctx context.Context, failure error) error {
	for parts := w.partsSoFar(); ; parts = parts[:(len(parts)+w.accepted)/2] {
		err := w.client.FinishReply(ctx, w.conversation, w.seq, FinishReplyRequest{Text: strings.Join(parts, ""), Failed: failure != nil})
		failure = cmp.Or(failure, err)
		if e, ok := errors.AsType[*Error](err); !ok || e.Code != "too_large" || len(parts) == w.accepted {
			return failure
		}
	}
}

// wholeRunes is a bufio.SplitFunc that takes all that has arrived, except for the start of a character.
func wholeRunes(data []byte, atEOF bool) (n int, token []byte, err error) {
	for n < len(data) && (atEOF || utf8.FullRune(data[n:])) {
		_, size := utf8.DecodeRune(data[n:])
		n += size
		token = data[:n]
	}
	return n, token, nil
}
