package client

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// stalledContext stops the goroutine that calls Done until resume is closed.
type stalledContext struct {
	context.Context
	resume chan struct{}
}

func (c stalledContext) Done() <-chan struct{} {
	<-c.resume
	return c.Context.Done()
}

func TestCallAnsweredJustBeforeCloseSucceeds(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(77, 5)
	d.untilSynced()
	ctx := stalledContext{t.Context(), make(chan struct{})}
	answered, result := make(chan struct{}), make(chan error, 1)
	request := func() *wire.Request { return &wire.Request{Create: &wire.Create{Title: "garden"}} }
	go func() { result <- d.callOnce(ctx, request, func(*wire.ServerMessage) { close(answered) }) }()
	q := e.expect("create", func(q *wire.Request) bool { return q.Create != nil })
	e.answer(q, &wire.ServerMessage{State: state(1, 0, 1, 0, 0, 0)})
	<-answered
	d.stop()
	close(ctx.resume)
	d.until("the call returns", func() bool { return len(result) > 0 })
	if err := <-result; err != nil {
		t.Errorf("got %v for a call that the server answered", err)
	}
}

func TestWaitingForTheStoreAfterCloseFails(t *testing.T) {
	d := start(t, testOptions(newServer(t), wire.Binary, nil))
	d.stop()
	result := make(chan error, 1)
	go func() { result <- d.committed() }()
	d.until("the wait ends", func() bool { return len(result) > 0 })
	if err := <-result; !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

func TestCloseEndsThePauseOfARefusedCall(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(77, 5)
	d.untilSynced()
	result := make(chan error, 1)
	go func() { result <- d.Rename(t.Context(), room(1), "garden") }()
	q := e.expect("rename", func(q *wire.Request) bool { return q.Rename != nil })
	e.answer(q, &wire.ServerMessage{Error: &wire.Error{Code: uint32(parley.Overloaded), RetryAfterMs: 3_600_000}})
	d.until("the refusal arrives", func() bool {
		d.Client.mu.Lock()
		defer d.Client.mu.Unlock()
		return d.session.calls == 0
	})
	d.stop()
	d.until("the call returns", func() bool { return len(result) > 0 })
	if err := <-result; !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

func TestNextAfterCloseWithUnreadMessages(t *testing.T) {
	s := newServer(t)
	c, err := Open(testOptions(s, wire.Binary, openFile(t, filepath.Join(t.TempDir(), "store"))))
	if err != nil {
		t.Fatal(err)
	}
	s.greetSynced(77, 5, state(1, 0, 1, 0, 0, 0)).push(push(message(1, 1)))
	until(t, "the message is stored", func() bool {
		held, _, _ := c.Messages(room(1), parley.SeqRange{})
		return len(held) == 1
	})
	for err = c.Close(); err == nil; {
		_, err = c.Next(t.Context())
	}
	if !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}
