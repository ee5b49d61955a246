package work

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// Sockets is the part of leader.Sockets that carries replies.
type Sockets interface {
	Reply(session wire.SessionID, m *wire.ServerMessage)
	Flush()
}

// Leadership is one term in which this node leads a shard. A node can be deposed without
// knowing it, and its state is then out of date. So a request that does not pass through the
// log gets its final answer only after a majority has confirmed the leader, either before or
// after the state was read.
//
// The owner of the router must end all sessions when the term ends: requests that cannot be
// confirmed get no answer, so that their gateways take them to the next leader.
type Leadership interface {
	// Confirm calls f with nil once a majority has confirmed that this node led at some time
	// after the call. Calls are answered in order. f must not wait.
	Confirm(f func(error))
	// Wait is Confirm for callers that can wait.
	Wait(ctx context.Context) error
}

// Replier sends replies and errors. In a cluster it holds back those that rest on state which a
// majority has not confirmed.
type Replier struct {
	// Refused counts the error replies, and Failures the errors without a parley.Code.
	Refused, Failures atomic.Uint64

	sockets    Sockets
	leadership Leadership // nil on a standalone server
	logger     *slog.Logger
	stopping   atomic.Bool
	logged     atomic.Int64 // when a failure was last logged, in Unix seconds
}

// NewReplier returns a replier. The leadership is nil on a standalone server.
func NewReplier(s Sockets, l Leadership, logger *slog.Logger) *Replier {
	return &Replier{sockets: s, leadership: l, logger: logger}
}

// Done returns the reply to a request that has no result, and its error.
func Done(err error) (*wire.ServerMessage, error) {
	return &wire.ServerMessage{Done: &wire.Done{}}, err
}

// Replicated reports whether the store has other replicas.
func (r *Replier) Replicated() bool { return r.leadership != nil }

// Confirm waits until the state is known to include everything acknowledged before the call.
// In a job's context that means before its request arrived, which the pool has established.
func (r *Replier) Confirm(ctx context.Context) error {
	job, _ := ctx.Value(yield.ParkerKey{}).(*running)
	if r.leadership == nil || (job != nil && job.confirmed && job.pool.replies == r) {
		return nil
	}
	return r.leadership.Wait(ctx)
}

// Flush sends the buffered replies and pushes.
func (r *Replier) Flush() { r.sockets.Flush() }

// Reply reports a success. A request with the ID 0 wants to hear only of errors.
func (r *Replier) Reply(session wire.SessionID, id uint32, m *wire.ServerMessage) {
	if id == 0 {
		r.sockets.Reply(session, nil)
		return
	}
	m.ReplyTo = id
	r.sockets.Reply(session, m)
}

// ReplyUnlogged is Reply for a success that may not have passed through the log. It keeps m.
func (r *Replier) ReplyUnlogged(session wire.SessionID, id uint32, m *wire.ServerMessage) {
	if r.leadership == nil || id == 0 {
		r.Reply(session, id, m)
		return
	}
	m.ReplyTo = id
	r.replyConfirmed(session, m)
}

// Refuse reports an error.
func (r *Replier) Refuse(session wire.SessionID, id uint32, err error) {
	r.Refused.Add(1)
	m := &wire.ServerMessage{ReplyTo: id, Error: r.wireError(err)}
	if r.leadership != nil && m.Error.Code != uint32(parley.Overloaded) && !mutant.On(mutant.ReplicaRefusalUnconfirmed) {
		r.replyConfirmed(session, m)
		return
	}
	r.sockets.Reply(session, m)
}

// Shed is Refuse with a message that may be used again, and whose code is parley.Overloaded.
func (r *Replier) Shed(session wire.SessionID, id uint32, m *wire.ServerMessage) {
	r.Refused.Add(1)
	m.ReplyTo = id
	r.sockets.Reply(session, m)
}

// replyConfirmed sends a reply once the leader is confirmed, and never if it is deposed.
func (r *Replier) replyConfirmed(session wire.SessionID, m *wire.ServerMessage) {
	r.leadership.Confirm(func(err error) {
		switch {
		case err == nil:
			r.sockets.Reply(session, m)
		case errors.Is(err, parley.Overloaded):
			r.sockets.Reply(session, &wire.ServerMessage{ReplyTo: m.ReplyTo, Error: r.wireError(err)})
		default:
			return
		}
		r.sockets.Flush()
	})
}

// retryAfter is how long a client waits before it retries.
var retryAfter = map[parley.Code]time.Duration{
	parley.Overloaded:  200 * time.Millisecond,
	parley.Stopping:    time.Second,
	parley.Unavailable: time.Second,
	parley.DiskFull:    5 * time.Second,
}

// RelayedError is the error reply of another shard. The client gets it unchanged.
type RelayedError struct{ Reply *wire.Error }

// Error implements error.
func (e RelayedError) Error() string { return e.Reply.Name }

// wireError converts an error for clients. One without a code means that the engine has
// stopped or that there is a bug; clients learn only that they may retry.
func (r *Replier) wireError(err error) *wire.Error {
	if relayed, ok := errors.AsType[RelayedError](err); ok {
		return relayed.Reply
	}
	code, ok := errors.AsType[parley.Code](err)
	if !ok {
		code = parley.Unavailable
	}
	out := &wire.Error{
		Code: uint32(code), Name: code.String(),
		RetryAfterMs: uint32(retryAfter[code].Milliseconds()),
	}
	if code == parley.DiskFull && r.leadership != nil { // a leader with a full disk hands over at once
		out.RetryAfterMs = uint32(retryAfter[parley.Overloaded].Milliseconds())
	}
	if !ok {
		if !r.stopping.Load() { // otherwise it was canceled, and may have succeeded
			r.Failed(err)
		}
		return out
	}
	if m := err.Error(); m != out.Name {
		out.Message = m
	} else if code == parley.Encrypted { // the Go SDK of the first release has no name for it
		out.Message = "the conversation is end-to-end encrypted and accepts no plaintext; use an SDK with encryption"
	} else if code == parley.DiskFull {
		out.Message = "the server's free disk space is below --disk-reserve"
	} else if code == parley.Frozen {
		out.Message = "the conversation is read-only"
	} else if code == parley.Silenced {
		out.Message = "the member is silenced in this conversation"
	} else if code == parley.Held {
		out.Message = "the conversation is on hold, so nothing in it can be deleted"
	}
	if slow, ok := errors.AsType[*chat.SlowModeError](err); ok {
		out.RetryAfterMs = uint32(slow.RetryAfter.Milliseconds())
	}
	if o, ok := errors.AsType[*chat.OrderError](err); ok {
		out.Expected = uint32(o.Expected)
	}
	return out
}

// Failed counts an unexpected error. It logs at most one a second, because they come in bursts.
func (r *Replier) Failed(err error) {
	r.Failures.Add(1)
	now, last := time.Now().Unix(), r.logged.Load()
	if now != last && r.logged.CompareAndSwap(last, now) {
		r.logger.Error("request failed", "err", err)
	}
}

// Transient reports whether an error has a code that says to retry.
func Transient(err error) bool {
	code, ok := errors.AsType[parley.Code](err)
	return ok && code.Retry()
}
