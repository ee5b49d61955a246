package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

const (
	// failuresMax is how many requests of a transfer may fail in a row without progress.
	failuresMax = 7
	// firstPause follows the first of them, and doubles.
	firstPause = 250 * time.Millisecond
)

// renewal returns the URL of a new ticket for the same file.
type renewal func(context.Context) (string, error)

// finalError is a failure that another request would not cure.
type finalError struct{ error }

// expiredError is a failure that a new ticket cures.
type expiredError struct{ error }

// transfer is what an upload and a download have in common: a ticket, and the decision to try again.
type transfer struct {
	c      *Client
	name   string  // for errors
	ticket string  // its URL, as the server gave it
	renew  renewal // may be nil

	guard    stallGuard
	failures int // since the last progress
}

// request starts the next request.
func (t *transfer) request(ctx context.Context, method string) (*http.Request, error) {
	to, err := t.c.fileURL(ctx, t.ticket)
	if err != nil {
		return nil, err
	}
	q, err := http.NewRequestWithContext(ctx, method, to, http.NoBody)
	if err != nil {
		return nil, finalError{err}
	}
	t.guard.begin()
	return q, nil
}

// advanced notes that more of the file has arrived.
func (t *transfer) advanced() {
	t.failures = 0
	t.guard.stalls.Store(0)
}

// retry prepares the next request after a failure, or returns the error that ends the transfer.
func (t *transfer) retry(ctx context.Context, err error) error {
	t.failures++
	goOn := t.failures < failuresMax && ctx.Err() == nil
	if final, ok := errors.AsType[finalError](err); ok {
		err, goOn = final.error, false
	}
	if expired, ok := errors.AsType[expiredError](err); ok {
		if goOn && t.renew != nil {
			t.ticket, err = t.renew(ctx)
			return err
		}
		err, goOn = expired.error, false
	}
	if goOn {
		t.guard.failed()
		select {
		case <-time.After(firstPause << (t.failures - 1)):
			return nil
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-t.c.closed:
			return ErrClosed
		}
	}
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal
	}
	return fmt.Errorf("client: %s: %w", t.name, err)
}

// isProblem reports whether a response has the form of Parley's errors.
func isProblem(answer *http.Response) bool {
	return strings.HasPrefix(answer.Header.Get("Content-Type"), "application/problem+json")
}

// isTemporary reports whether a response that is not the expected one may differ next time. Below 400 it is a captive portal's.
func isTemporary(answer *http.Response) bool {
	status := answer.StatusCode
	return status < 400 || status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
}
