package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley/wire"
)

// ErrLoggedOut is why a client has stopped after LogOut.
var ErrLoggedOut = errors.New("client: logged out")

// UnsentError is returned by LogOut if drafts would be lost.
type UnsentError struct{ Drafts []Draft }

// Error says how many drafts are unsent.
func (e *UnsentError) Error() string {
	return fmt.Sprintf("client: %d messages are not sent; wait, discard them, or log out with Force", len(e.Drafts))
}

// LogOutOptions are the options of LogOut.
type LogOutOptions struct {
	// Force logs out although drafts are unsent, the backup fails, or the server cannot be reached
	// before the context ends.
	Force bool
}

// LogOut ends the use of this device. It waits for the outbox and briefly for unconfirmed marks, updates
// the encrypted backup if there is one, and withdraws the device from the server with its keys and push
// address. It then closes the client, empties its store and deletes the key store. The token stays valid.
//
// If a draft has failed, or is still queued when the context ends, it returns an *UnsentError.
// After that or any other error before the withdrawal, the client keeps working.
func (c *Client) LogOut(ctx context.Context, o LogOutOptions) error {
	c.mu.Lock()
	closed := c.isClosed
	c.mu.Unlock()
	if closed {
		return ErrClosed
	}
	flush := c.awaitOutbox
	steps := []func(context.Context) error{flush, c.awaitMarks}
	if o.Force {
		flush, steps = func(context.Context) error { return nil }, nil
		c.settle(time.Now().Add(c.o.CloseWait))
	}
	if c.layer != nil {
		steps = append(steps, c.untilStopped(c.layer.Leave), flush, c.untilStopped(c.layer.Unlist)) // the backup may take a while
	}
	if !o.Force {
		steps = append(steps, context.Cause) // a call can send its request although its context has ended
	}
	for _, step := range append(steps, c.withdraw) {
		err := step(ctx)
		if errors.Is(err, ErrRevoked) { // the server has removed the device already
			break
		}
		if err != nil && o.Force {
			c.log.Warn("logging out despite an error", "err", err)
		} else if err != nil {
			if c.layer != nil {
				c.layer.Stay()
			}
			return err
		}
	}
	c.mu.Lock()
	closed = c.isClosed
	if !closed {
		c.loggedOut = true
		c.giveUp(ErrLoggedOut)
	}
	c.mu.Unlock()
	if closed { // meanwhile, so the stores were not emptied
		return ErrClosed
	}
	return c.Close()
}

// untilStopped ends a step that waits for a connection when the client stops, and so will have none.
func (c *Client) untilStopped(step func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(c.stopping, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			cancel(c.usable())
		})()
		return step(ctx)
	}
}

// awaitOutbox waits until every draft is sent.
func (c *Client) awaitOutbox(ctx context.Context) error {
	for {
		var unsent []Draft
		c.mu.Lock()
		for _, d := range c.drafts {
			if d.Status != Sent {
				unsent = append(unsent, d.Draft)
			}
		}
		c.mu.Unlock()
		if len(unsent) == 0 {
			return nil
		}
		if slices.ContainsFunc(unsent, func(d Draft) bool { return d.Status == Queued }) {
			select {
			case <-time.After(20 * time.Millisecond):
				continue
			case <-ctx.Done():
			case <-c.stopping.Done():
			}
		}
		slices.SortFunc(unsent, func(a, b Draft) int { return cmp.Compare(a.ID, b.ID) })
		return &UnsentError{unsent}
	}
}

// awaitMarks waits until the server has confirmed all marks, because no later session will resend them.
// It gives up CloseWait after it first has a session. It never fails: without a session, the next step does.
func (c *Client) awaitMarks(ctx context.Context) error {
	var deadline time.Time
	for c.dueAllMarks() && (deadline.IsZero() || time.Now().Before(deadline)) {
		if _, err := c.waitOnline(ctx); err != nil {
			break
		}
		c.dueMarks()
		c.mu.Unlock()
		if deadline.IsZero() {
			deadline = time.Now().Add(c.o.CloseWait)
		}
		c.settle(deadline)
	}
	return nil
}

// dueAllMarks queues the marks of all conversations without waiting for a sync, and reports whether any
// can be sent or await confirmation.
func (c *Client) dueAllMarks() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dueMarks(slices.Collect(maps.Values(c.conversations))...)
	return !c.meta.Restoring && (len(c.unmarked) > 0 || (c.session != nil && len(c.session.unconfirmed) > 0))
}

// withdraw stops the client with the reply, because another connection would register the device again.
func (c *Client) withdraw(ctx context.Context) error {
	return c.call(ctx, &wire.Request{WithdrawDevice: &wire.WithdrawDevice{}}, true, func(*wire.ServerMessage) { c.giveUp(ErrLoggedOut) })
}

// wipe empties the store of a client whose goroutines have ended.
func (c *Client) wipe() error {
	changes := &Changes{Meta: &Meta{NextDraft: 1}}
	c.mu.Lock()
	for id := range c.conversations {
		changes.Gone = append(changes.Gone, id)
	}
	for id := range c.lanes {
		changes.Lanes = append(changes.Lanes, Lane{Conversation: id, Next: 1})
	}
	for id := range c.drafts {
		changes.Dropped = append(changes.Dropped, id)
	}
	clear(c.conversations)
	clear(c.drafts)
	c.mu.Unlock()
	err := c.store.Apply(changes)
	if c.layer != nil {
		err = errors.Join(err, c.layer.Destroy())
	}
	return err
}
