package cluster

import (
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/mutant"
	"github.com/parleychat/parley/wire"
)

// How long a client waits before it tries the same again, by what refused it.
var retryAfter = map[parley.Code]time.Duration{
	parley.Overloaded:  200 * time.Millisecond,
	parley.Stopping:    time.Second,
	parley.Unavailable: time.Second,
	parley.DiskFull:    5 * time.Second,
}

// refuse answers a request with an error, also one that wants no other answer.
func (r *Router) refuse(session wire.SessionID, id uint32, err error) {
	r.counters.refused.Add(1)
	m := &wire.ServerMessage{ReplyTo: id, Error: r.refusal(err)}
	if r.opts.Leadership != nil && m.Error.Code != uint32(parley.Overloaded) && !mutant.On(mutant.ReplicaRefusalUnconfirmed) {
		r.replyConfirmed(session, m)
		return
	}
	r.sockets.Reply(session, m)
}

// refusal is an error as clients see it. One without a code says that the
// engine has ended or that we have a bug; clients learn no more of it than that
// it may pass.
func (r *Router) refusal(err error) *wire.Error {
	code, ok := errors.AsType[parley.Code](err)
	if !ok {
		code = parley.Unavailable
	}
	out := &wire.Error{
		Code: uint32(code), Name: code.String(),
		RetryAfterMs: uint32(retryAfter[code].Milliseconds()),
	}
	if code == parley.DiskFull && r.opts.Leadership != nil { // a leader with a full disk hands over at once
		out.RetryAfterMs = uint32(retryAfter[parley.Overloaded].Milliseconds())
	}
	if !ok {
		if !r.isStopping() { // else it was cut short, and may be done
			r.failed(err)
		}
		return out
	}
	if m := err.Error(); m != out.Name {
		out.Message = m
	} else if code == parley.Encrypted { // the Go SDK of the first release has no name for it
		out.Message = "the conversation is end-to-end encrypted and accepts no plaintext; use an SDK with encryption"
	}
	if o, ok := errors.AsType[*chat.OrderError](err); ok {
		out.Expected = uint32(o.Expected)
	}
	return out
}

// failed counts an error without a code, and logs one a second at most: where
// there is one there are many.
func (r *Router) failed(err error) {
	r.counters.failed.Add(1)
	now, last := time.Now().Unix(), r.logged.Load()
	if now != last && r.logged.CompareAndSwap(last, now) {
		r.opts.Logger.Error("request failed", "err", err)
	}
}
