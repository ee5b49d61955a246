// Package forward passes a request that has reached the wrong shard on to the shard of its conversation.
//
// A gateway sends the requests that are newer than its release to the user's home. The home forwards them with
// the session's identity and device. The owner of the conversation dispatches them like those of its own sessions,
// so its permissions, limits and moderation hook apply. A request is forwarded once at most, and never repeated.
package forward

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// How many forwarded requests are in flight at once: of a shard, and of one user.
const (
	workers     = 64
	userWorkers = 4
)

// envelope is a request with what its session would say about the sender.
type envelope struct {
	Who     parley.Identity
	Device  parley.DeviceID
	Request []byte // a wire.Request
}

// call returns an encoded wire.ServerMessage, which may be an error.
var call = shard.Method[envelope, []byte]{Name: "leader.forward", Once: true, Optional: true}

// Options are the parts and limits of a Forwarder.
type Options struct {
	Peers      *shard.Peers // nil on a standalone server
	Partitions int
	Sessions   *Sessions
	Replies    *work.Replier
	Parking    *work.Parking

	QueueMax, UserQueueMax, Memory int
}

// Forwarder forwards requests, and serves those that other shards forward.
type Forwarder struct {
	opts Options
	pool *work.Pool // its own, or two shards could occupy all their workers with waiting for each other
}

// New returns an idle forwarder.
func New(o Options) *Forwarder {
	limits := work.Options{
		Workers: workers, UserWorkers: userWorkers, QueueMax: o.QueueMax, UserQueueMax: o.UserQueueMax, Memory: o.Memory, Parking: o.Parking,
	}
	return &Forwarder{o, work.NewPool(o.Replies, limits)}
}

// Pool returns the queue of the requests to forward, for its statistics.
func (f *Forwarder) Pool() *work.Pool { return f.pool }

// Close is work.Pool.Close.
func (f *Forwarder) Close(drain func()) { f.pool.Close(drain) }

// destination returns the partition of a request's conversation, or false if the request is never forwarded.
func (f *Forwarder) destination(who parley.Identity, q *wire.Request) (parley.PartitionID, bool) {
	switch {
	case q.Send != nil, q.Typing != nil: // every gateway routes them, and they depend on their session
		return 0, false
	case q.State != nil, q.SearchMessages != nil, q.SendDirectNote != nil, q.Control != nil, q.Silence != nil:
		return 0, false // any shard serves them
	}
	_, id := requests.Target(q)
	if len(id) != len(parley.ConversationID{}) {
		return 0, false
	}
	return shard.Partition(who.Tenant, [16]byte(id), f.opts.Partitions), true
}

// Divert queues a request if another shard must serve it, and reports whether that is so. An error is its reply.
func (f *Forwarder) Divert(session wire.SessionID, who parley.Identity, q *wire.Request) (bool, error) {
	if f.opts.Peers == nil {
		return false, nil
	}
	if to, ok := f.destination(who, q); !ok || f.opts.Peers.Owns(to) {
		return false, nil
	}
	return true, f.pool.Submit(session, who, q, f.forward)
}

func (f *Forwarder) forward(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	device, open := f.opts.Sessions.Device(j.Session)
	if !open {
		return nil, fmt.Errorf("%w: the session has ended", parley.Unavailable)
	}
	request, err := j.Request.MarshalVT()
	if err != nil {
		return nil, fmt.Errorf("encode a forwarded request: %w", err)
	}
	to, _ := f.destination(j.Who, j.Request)
	reply, err := call.Call(ctx, f.opts.Peers, to, envelope{j.Who, device, request})
	m := &wire.ServerMessage{}
	if err == nil {
		err = m.UnmarshalVT(reply)
	}
	switch {
	case errors.Is(err, parley.Stopping), m.Error.GetCode() == uint32(parley.Stopping):
		return nil, shard.ErrStopped // a reply with that code would close this leader's links
	case err != nil:
		return nil, err
	case m.Error != nil:
		return nil, work.RelayedError{Reply: m.Error}
	}
	return m, nil
}

// Dispatch starts a request on this shard without waiting. An error is its reply.
type Dispatch func(session wire.SessionID, who parley.Identity, q *wire.Request) error

// Serve accepts the requests that other shards forward, until Close.
func (f *Forwarder) Serve(dispatch Dispatch) {
	if f.opts.Peers == nil {
		return
	}
	call.HandleDuring(f.pool.Context(), f.opts.Peers, func(ctx context.Context, e envelope) ([]byte, error) {
		return f.serve(ctx, e, dispatch)
	})
}

func (f *Forwarder) serve(ctx context.Context, e envelope, dispatch Dispatch) ([]byte, error) {
	q := &wire.Request{}
	if err := q.UnmarshalVT(e.Request); err != nil {
		return nil, fmt.Errorf("%w: decode a forwarded request: %w", parley.BadRequest, err)
	}
	if to, ok := f.destination(e.Who, q); !ok || !f.opts.Peers.Owns(to) { // the caller runs a later release
		return nil, fmt.Errorf("%w: the conversation's shard does not know this request; upgrade all nodes", parley.Unavailable)
	}
	q.Id = 1 // without an ID, a success has no reply
	session, replied := f.opts.Sessions.open(e.Device)
	defer f.opts.Sessions.close(session)
	if err := dispatch(session, e.Who, q); err != nil {
		return nil, err
	}
	select {
	case r := <-replied:
		return r.encoded, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
