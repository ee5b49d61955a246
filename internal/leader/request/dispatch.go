// Package request dispatches every request except sends and acknowledgements, and has the
// handlers for conversations, messages, lists and invitations.
package request

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/attach"
	"github.com/parleychat/parley/internal/leader/badge"
	"github.com/parleychat/parley/internal/leader/calls"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/deliver"
	"github.com/parleychat/parley/internal/leader/directnotes"
	"github.com/parleychat/parley/internal/leader/encryption"
	"github.com/parleychat/parley/internal/leader/people"
	"github.com/parleychat/parley/internal/leader/streaming"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/wire"
)

// Options are the parts to which a Dispatcher passes requests.
type Options struct {
	Service  *chat.Service
	Replies  *work.Replier
	Pool     *work.Pool
	Searches *work.Pool // see SearchPool
	Scans    *actions.Scans
	Audience *deliver.Audience
	Badges   *badge.Cache
	Files    *attach.Files
	Groups   *encryption.Groups
	Keys     *encryption.Keys
	Presence *people.Presence
	Typing   *people.Typing
	Profiles *people.Profiles
	Devices  *people.Devices
	Streams  *streaming.Replies

	DirectNotes *directnotes.Relay
	Calls       *calls.Switchboard
}

// Dispatcher finds the handler of a request.
type Dispatcher struct {
	opts     Options
	handlers handlers
}

// handlers has a work.Handler for each request that is not inline. It is the method of one of the parts, and
// is named after the field of wire.Request: HandleRename for Rename. The call method is generated.
type handlers struct {
	batches
	conversations
	invitations
	lists
	memberSearch
	messages
	*attach.Files
	*encryption.Groups
	*encryption.Keys
	*people.Presence
	*people.Profiles
	*people.Devices
	*streaming.Replies
	*directnotes.Relay
	*calls.Switchboard
}

var errUnknown = fmt.Errorf("%w: request is empty or of an unknown type; the server or its gateway may need an upgrade",
	parley.BadRequest)

// NewDispatcher returns a dispatcher, and registers the calls that it serves for other shards.
func NewDispatcher(o Options) *Dispatcher {
	c := conversations{o.Service, o.Profiles, o.Files}
	m := messages{o.Service, o.Scans, o.Files}
	b, members := batches{c, m}, memberSearch{o.Service}
	if peers := chat.PeersOf(o.Service); peers != nil {
		stateCall.Handle(peers, c.serveState)
		batchCall.Handle(peers, confirmed(o.Replies, b.readHere))
		memberSearchCall.Handle(peers, confirmed(o.Replies, members.searchHere))
	}
	return &Dispatcher{o, handlers{
		b, c, invitations{o.Service, c}, lists{o.Service, o.Audience, o.Badges}, members, m,
		o.Files, o.Groups, o.Keys, o.Presence, o.Profiles, o.Devices, o.Streams, o.DirectNotes, o.Calls,
	}}
}

// confirmed makes a call between shards fail on a leader that has been replaced, as a client's own request would.
func confirmed[In, Out any](r *work.Replier, f func(context.Context, In) (Out, error)) func(context.Context, In) (Out, error) {
	return func(ctx context.Context, in In) (out Out, _ error) {
		if err := r.Confirm(ctx); err != nil {
			return out, err
		}
		return f(ctx, in)
	}
}

// Submit starts a request without waiting. An error is its reply.
func (d *Dispatcher) Submit(session wire.SessionID, who parley.Identity, q *wire.Request) error {
	switch {
	case q.Typing != nil:
		return d.opts.Typing.Submit(session, who, q)
	case q.SearchMessages != nil, q.SearchMembers != nil:
		return d.opts.Searches.Submit(session, who, q, d.Handle)
	case q.Call != nil:
		return d.opts.Calls.SubmitCall(session, who, q, d.Handle)
	case q.Watch != nil:
		return d.opts.Presence.SubmitWatch(session, who, q)
	}
	return d.opts.Pool.Submit(session, who, q, d.Handle)
}

// Handle is the work.Handler of all requests but typing and watch.
func (d *Dispatcher) Handle(ctx context.Context, j *work.Job) (_ *wire.ServerMessage, err error) {
	if to, id := requests.Target(j.Request); to == requests.Conversation {
		j.Conversation, err = convert.ConversationID(id)
		if err != nil {
			return nil, err
		}
	}
	if j.Request.ReadOnly {
		ctx = readonly.With(ctx)
	}
	return d.handlers.call(ctx, j)
}
