package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

const (
	appendEvery    = 50 * time.Millisecond // the pause after each append, in which small parts are combined
	replyKeepAlive = 2 * time.Second       // an idle writer then tells the server that it is alive, and learns of a stop
	replyGrace     = 5 * time.Second       // how long the start or the end of a reply outlasts its context
)

// ErrReplyStopped is what ReplyWriter.Write returns after a reader has stopped the reply. Call Finish.
var ErrReplyStopped = errors.New("client: a reader has stopped the reply")

var errReplyFinished = fmt.Errorf("client: the reply is finished: %w", parley.TooLate)

// ReplyWriter writes a streamed reply: a text message that readers see grow, and that is stored
// once. It keeps the whole text, and sends it again when the server has lost it. It is safe for
// concurrent use.
type ReplyWriter struct {
	client       *Client
	conversation parley.ConversationID
	seq          parley.Seq
	extras       Extras
	bodyMax      int

	wake    chan struct{} // holds a value when there is new text
	done    chan struct{} // closed when err is set
	cancel  context.CancelFunc
	running sync.WaitGroup

	finishing sync.Mutex // held by FinishWith and Fail; guards below
	queued    bool       // the text is in the outbox as an ordinary message
	failed    bool       // Fail was called

	mu   sync.Mutex // guards below
	text []byte
	err  error // why it takes no more text
}

// StreamReply starts a streamed reply, and waits until its placeholder is stored. The context
// covers only that. The caller must call Finish or Fail. If the client is closed or the process ends first, the
// reply ends as failed. So that no reply stays open, these three calls can outlast their context by 5 seconds.
//
// In an encrypted conversation, with a card, or if the server cannot stream now, nothing is sent before Finish.
func (c *Client) StreamReply(ctx context.Context, id parley.ConversationID, extras Extras) (*ReplyWriter, error) {
	extras.Streaming = false
	if err := checkExtras(extras); err != nil {
		return nil, err
	}
	seq, err := c.sendPlaceholder(ctx, id, extras)
	if err != nil {
		return nil, err
	}
	w := &ReplyWriter{client: c, conversation: id, seq: seq, extras: extras, wake: make(chan struct{}, 1), done: make(chan struct{})}
	c.mu.Lock()
	w.bodyMax = c.meta.BodyMax
	c.mu.Unlock()
	appending, cancel := context.WithCancel(c.stopping)
	w.cancel = cancel
	if seq != 0 {
		c.writers.Store(w, nil)
		w.running.Go(func() {
			defer c.writers.Delete(w)
			w.run(appending)
		})
	}
	if ctx.Err() != nil {
		return nil, errors.Join(context.Cause(ctx), w.Fail(ctx))
	}
	return w, nil
}

// withGrace returns a context that ends replyGrace after ctx, with the same cause.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	grace, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(replyGrace, func() { cancel(context.Cause(ctx)) }) })
	return grace, func() {
		stop()
		cancel(nil)
	}
}

// failReplies ends the replies that are still being written.
func (c *Client) failReplies(deadline time.Time) {
	var failing sync.WaitGroup
	for key := range c.writers.Range {
		w, _ := key.(*ReplyWriter)
		failing.Go(func() {
			ctx, cancel := context.WithDeadline(c.stopping, deadline)
			defer cancel()
			w.end(ErrClosed)
			_ = w.sendFailure(ctx) // otherwise the server's timeout ends it
		})
	}
	failing.Wait()
}

// sendPlaceholder returns 0 if the reply must be sent as an ordinary message.
func (c *Client) sendPlaceholder(ctx context.Context, id parley.ConversationID, extras Extras) (parley.Seq, error) {
	if _, err := c.waitOnline(ctx); err != nil { // a placeholder that waited in the outbox could outlive its writer
		return 0, err
	}
	encrypted := c.encrypted(id)
	c.mu.Unlock()
	if encrypted || extras.Card != "" {
		return 0, nil
	}
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	ctx, cancel := withGrace(ctx)
	defer cancel()
	extras.Streaming = true
	d, err := c.SendWith(id, parley.KindText, nil, extras)
	for pause := time.Millisecond; err == nil && d.Status == Queued; pause = min(2*pause, appendEvery) {
		select {
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		case <-c.stopping.Done():
			return 0, ErrClosed
		case <-time.After(pause):
			d, err = c.Draft(d.ID)
		}
	}
	if err == nil && d.Status == Failed {
		err = c.Discard(d.ID)
		if err == nil {
			err = d.Err()
		}
	}
	if errors.Is(err, parley.Encrypted) || errors.Is(err, parley.TooLarge) || errors.Is(err, parley.Rejected) {
		return 0, nil
	}
	return d.Seq, err
}

// Seq returns the sequence of the reply, or 0 if only its final text is sent.
func (w *ReplyWriter) Seq() parley.Seq { return w.seq }

// Done is closed when the reply takes no more text: it was stopped, refused or finished.
func (w *ReplyWriter) Done() <-chan struct{} { return w.done }

// Write adds text without waiting. A character may be split between two calls. Write returns
// ErrReplyStopped, the server's refusal, or parley.TooLarge for a part that does not fit.
func (w *ReplyWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return 0, w.err
	}
	if size := len(w.text) + len(p); w.bodyMax > 0 && size > w.bodyMax {
		return 0, fmt.Errorf("client: the reply would have %d bytes, limit is %d: %w", size, w.bodyMax, parley.TooLarge)
	}
	text := append(w.text, p...) //nolint:gocritic // stored only if it is valid
	if !utf8.Valid(wholeRunes(text)[len(wholeRunes(w.text)):]) {
		return 0, fmt.Errorf("client: text is not valid UTF-8: %w", parley.BadRequest)
	}
	w.text = text
	select {
	case w.wake <- struct{}{}:
	default:
	}
	return len(p), nil
}

// wholeRunes removes a character whose end has not been written yet.
func wholeRunes(b []byte) []byte {
	for i := len(b) - 1; i >= max(len(b)-utf8.UTFMax, 0); i-- {
		if utf8.RuneStart(b[i]) && !utf8.FullRune(b[i:]) {
			return b[:i]
		}
	}
	return b
}

// Text returns what was written.
func (w *ReplyWriter) Text() string { return w.from(0) }

func (w *ReplyWriter) from(offset int) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return string(wholeRunes(w.text)[offset:])
}

// end makes Write fail. The first reason stays.
func (w *ReplyWriter) end(why error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = why
		close(w.done)
	}
}

// run appends until ctx ends or the server refuses.
func (w *ReplyWriter) run(ctx context.Context) {
	for sent := 0; ; {
		part, stop := w.from(sent), false
		q := &wire.AppendText{Conversation: w.conversation[:], Seq: uint64(w.seq), Offset: uint32(sent), Text: part}
		err := w.plaintext(ctx)
		if err == nil {
			err = w.client.call(ctx, &wire.Request{AppendText: q}, true, func(m *wire.ServerMessage) { stop = m.Appended.GetStop() })
		}
		switch {
		case ctx.Err() != nil:
			w.end(ErrClosed)
			return
		case errors.Is(err, parley.WrongOffset) && sent > 0:
			sent = 0
			continue
		case errors.Is(err, parley.Encrypted): // FinishWith has another way
			return
		case err != nil:
			w.end(err)
			return
		case stop:
			w.end(ErrReplyStopped)
		}
		sent += len(part)
		select {
		case <-time.After(appendEvery):
		case <-ctx.Done():
		}
		select {
		case <-w.wake:
		case <-time.After(replyKeepAlive):
		case <-ctx.Done():
		}
	}
}

// plaintext returns parley.Encrypted if encryption was turned on after the reply began.
func (w *ReplyWriter) plaintext(ctx context.Context) error {
	c := w.client
	if err := c.awaitEncrypt(ctx, w.conversation); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.encrypted(w.conversation) {
		return parley.Encrypted
	}
	return nil
}

// Finish stores what was written. After an error it can be called again.
func (w *ReplyWriter) Finish(ctx context.Context) error {
	w.end(errReplyFinished)
	return w.FinishWith(ctx, w.Text())
}

// FinishWith is Finish with another text. If Seq is 0, or encryption was turned on meanwhile, it puts
// the text into the outbox as an ordinary message.
func (w *ReplyWriter) FinishWith(ctx context.Context, text string) error {
	ctx, cancel := withGrace(ctx)
	defer cancel()
	w.end(errReplyFinished)
	w.cancel()
	w.running.Wait()
	w.finishing.Lock()
	defer w.finishing.Unlock()
	c, id := w.client, w.conversation
	switch err := w.plaintext(ctx); {
	case w.queued, w.failed:
		return nil
	case !utf8.ValidString(text):
		return fmt.Errorf("client: text is not valid UTF-8: %w", parley.BadRequest)
	case err == nil && w.seq != 0:
		err = c.done(ctx, &wire.Request{FinishText: &wire.FinishText{Conversation: id[:], Seq: uint64(w.seq), Text: text}}, true)
		if !errors.Is(err, parley.Encrypted) {
			return err
		}
	case err != nil && !errors.Is(err, parley.Encrypted):
		return err
	}
	_, err := c.SendWith(id, parley.KindText, []byte(text), w.extras)
	w.queued = err == nil
	return err
}

// Fail ends the reply as failed, with what was written. If Seq is 0, readers have seen nothing, and nothing is sent.
// A later Finish, such as a deferred one, has no effect.
func (w *ReplyWriter) Fail(ctx context.Context) error {
	w.end(errReplyFinished)
	w.cancel()
	w.running.Wait()
	w.finishing.Lock()
	defer w.finishing.Unlock()
	w.failed = true
	ctx, cancel := withGrace(ctx)
	defer cancel()
	return w.sendFailure(ctx)
}

func (w *ReplyWriter) sendFailure(ctx context.Context) error {
	err := w.plaintext(ctx)
	if err == nil && w.seq != 0 {
		q := &wire.FinishText{Conversation: w.conversation[:], Seq: uint64(w.seq), Text: w.Text(), Failed: true}
		err = w.client.done(ctx, &wire.Request{FinishText: q}, true)
	}
	if errors.Is(err, parley.TooLate) || errors.Is(err, parley.Encrypted) { // in both cases the server ends the reply
		return nil
	}
	return err
}
