package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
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
	replacementsMax = 3                     // how many new replies can follow a failed one with the same idempotency key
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

	w := replyWriter{client: c, conversation: conversation, message: message, sent: sent}
	if message.IdempotencyKey != "" {
		w.replacementsLeft = replacementsMax
	}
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
		sent = w.sent
	}()
	end(w.read(open, text))
	return sent, nil
}

// replyWriter writes one streamed reply. One goroutine reads its text, and another one makes the requests.
type replyWriter struct {
	client       *Client
	conversation string
	message      StartReplyRequest

	// Owned by the requests' goroutine.
	sent             Sent
	accepted         int // parts that the server has accepted
	replacementsLeft int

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
	count, lastPart := 0, heard
	differs := false // the reply has another run's text, so appends only keep it open
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
		parts := w.partsSoFar()
		if len(parts) > count {
			count, lastPart = len(parts), time.Now()
		}
		if differs {
			parts = nil
		}
		missing := parts
		if offset > 0 {
			missing = parts[w.accepted:]
		}
		if len(missing) == 0 && (time.Since(heard) < replyKeepAlive || time.Since(lastPart) > replySilenceMax) {
			continue
		}
		text := strings.Join(missing, "")
		var state Appended
		err := w.request(ctx, func(seq int64) (err error) {
			state, err = w.client.AppendReply(ctx, w.conversation, seq, AppendReplyRequest{Offset: offset, Text: text})
			return err
		})
		switch e, refused := errors.AsType[*Error](err); {
		case refused && e.Code == "wrong_offset" && offset > 0:
			offset = 0
		case refused && e.Code == "bad_request" && !differs:
			differs, w.accepted, offset, heard = true, 0, 0, time.Time{}
		case refused && e.Temporary():
			pause = max(replyKeepAlive, e.RetryAfter)
		case err != nil:
			return err
		case state.Stop:
			return errReplyComplete
		default:
			w.accepted, offset, pause, heard = len(parts), offset+int64(len(text)), appendEvery, time.Now()
		}
	}
}

// finish stores the text, and returns the first failure. While the text is too large, the reply fails with half of the
// parts that the server has not accepted.
func (w *replyWriter) finish(ctx context.Context, failure error) error {
	for parts := w.partsSoFar(); ; parts = parts[:(len(parts)+w.accepted)/2] {
		if failure != nil {
			w.replacementsLeft = 0
		}
		body := FinishReplyRequest{Text: strings.Join(parts, ""), Failed: failure != nil}
		err := w.request(ctx, func(seq int64) error { return w.client.FinishReply(ctx, w.conversation, seq, body) })
		failure = cmp.Or(failure, err)
		if e, ok := errors.AsType[*Error](err); !ok || e.Code != "too_large" || len(parts) == w.accepted {
			return failure
		}
	}
}

// request makes a request for the reply, or for its replacement.
func (w *replyWriter) request(ctx context.Context, send func(seq int64) error) error {
	for {
		refusal := send(w.sent.Seq)
		if e, ok := errors.AsType[*Error](refusal); !ok || e.Code != "too_late" {
			return refusal
		}
		replaced, err := w.replace(ctx)
		if e, ok := errors.AsType[*Error](err); ok && e.Temporary() {
			return err
		}
		if !replaced {
			return refusal
		}
	}
}

// replace starts a new reply if this one has failed without this call's text. Every run derives the same key for it.
func (w *replyWriter) replace(ctx context.Context) (bool, error) {
	if w.replacementsLeft == 0 || w.accepted > 0 {
		return false, nil
	}
	page, err := w.client.InspectMessages(ctx, w.conversation, InspectMessagesQuery{After: new(w.sent.Seq - 1), Limit: 1})
	if err != nil || !slices.ContainsFunc(page.Messages, func(m Message) bool { return m.Seq == w.sent.Seq && m.Failed }) {
		return false, err
	}
	w.message.IdempotencyKey = "parley.replace " + w.sent.MessageID
	sent, err := w.client.StartReply(ctx, w.conversation, w.message)
	if err != nil {
		return false, err
	}
	w.sent = sent
	w.replacementsLeft--
	return true, nil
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
