// Package request dispatches every request except sends and acknowledgements, and has the
// handlers for conversations, messages, lists and invitations.
package request

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/leader/attach"
	"github.com/parleychat/parley/internal/leader/badge"
	"github.com/parleychat/parley/internal/leader/deliver"
	"github.com/parleychat/parley/internal/leader/encryption"
	"github.com/parleychat/parley/internal/leader/people"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Options are the parts to which a Dispatcher passes requests.
type Options struct {
	Service  *chat.Service
	Pool     *work.Pool
	Audience *deliver.Audience
	Badges   *badge.Cache
	Files    *attach.Files
	Groups   *encryption.Groups
	Keys     *encryption.Keys
	Presence *people.Presence
	Typing   *people.Typing
	Profiles *people.Profiles
	Devices  *people.Devices
}

// Dispatcher finds the handler of a request.
type Dispatcher struct {
	opts          Options
	conversations conversations
	invitations   invitations
	lists         lists
	messages      messages
}

// NewDispatcher returns a dispatcher, and registers the calls that it serves for other shards.
func NewDispatcher(o Options) *Dispatcher {
	c := conversations{o.Service, o.Profiles}
	if peers := chat.PeersOf(o.Service); peers != nil {
		stateCall.Handle(peers, c.serveState)
	}
	return &Dispatcher{o, c, invitations{o.Service, c}, lists{o.Service, o.Audience, o.Badges}, messages{o.Service, o.Pool, o.Files}}
}

// Submit starts a request without waiting. An error is its reply.
func (d *Dispatcher) Submit(session wire.SessionID, who parley.Identity, q *wire.Request) error {
	switch {
	case q.Typing != nil:
		return d.opts.Typing.Submit(session, who, q)
	case q.Watch != nil:
		return d.opts.Presence.SubmitWatch(session, who, q)
	}
	return d.opts.Pool.Submit(session, who, q, d.Handle)
}

// Handle is the work.Handler of all requests but typing and watch.
func (d *Dispatcher) Handle(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	switch q, who := j.Request, j.Who; {
	case q.History != nil:
		return d.messages.history(ctx, who, q.History)
	case q.FindSent != nil:
		return d.messages.findSent(ctx, who, q.FindSent)
	case q.Edit != nil:
		return work.Done(d.messages.edit(ctx, who, q.Edit))
	case q.Delete != nil:
		return work.Done(d.messages.delete(ctx, who, q.Delete))
	case q.React != nil:
		return work.Done(d.messages.react(ctx, who, q.React))
	case q.Amendments != nil:
		return d.messages.amendments(ctx, who, q.Amendments)
	case q.Edits != nil:
		return d.messages.edits(ctx, who, q.Edits)
	case q.Report != nil:
		return work.Done(d.messages.report(ctx, who, q.Report))

	case q.Sync != nil:
		return d.lists.sync(ctx, who, q.Sync)
	case q.List != nil:
		return d.lists.list(ctx, who, q.List)
	case q.Badge != nil:
		return d.lists.badge(ctx, who)

	case q.Create != nil:
		return d.conversations.create(ctx, who, q.Create)
	case q.State != nil:
		return d.conversations.find(ctx, who, q.State)
	case q.Members != nil:
		return d.conversations.members(ctx, who, q.Members)
	case q.ChangeMembers != nil:
		return work.Done(d.conversations.changeMembers(ctx, who, q.ChangeMembers))
	case q.SetRole != nil:
		return work.Done(d.conversations.setRole(ctx, who, q.SetRole))
	case q.Prefer != nil:
		return work.Done(d.conversations.prefer(ctx, who, q.Prefer))
	case q.Rename != nil:
		return work.Done(d.conversations.rename(ctx, who, q.Rename))
	case q.Describe != nil:
		return work.Done(d.conversations.describe(ctx, who, q.Describe))
	case q.Block != nil:
		return d.conversations.block(ctx, who, q.Block)

	case q.Invite != nil:
		return d.invitations.create(ctx, who, q.Invite)
	case q.TakeBackInvite != nil:
		return work.Done(d.opts.Service.Uninvite(ctx, who, q.TakeBackInvite.Code))
	case q.Invites != nil:
		return d.invitations.list(ctx, who, q.Invites)
	case q.LookAtInvite != nil:
		return d.invitations.preview(ctx, who, q.LookAtInvite)
	case q.Join != nil:
		return d.invitations.join(ctx, who, q.Join)
	}
	return d.delegate(ctx, j)
}

// delegate passes a request to the handlers of other packages.
func (d *Dispatcher) delegate(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	switch q, o := j.Request, &d.opts; {
	case q.Upload != nil:
		return o.Files.HandleUpload(ctx, j)
	case q.Download != nil:
		return o.Files.HandleDownload(ctx, j)

	case q.Group != nil:
		return o.Groups.Get(ctx, j)
	case q.GroupLog != nil:
		return o.Groups.Log(ctx, j)
	case q.Commit != nil:
		return o.Groups.Commit(ctx, j)
	case q.PublishKeys != nil:
		return o.Keys.Publish(ctx, j)
	case q.ClaimKeys != nil:
		return o.Keys.Claim(ctx, j)

	case q.Presence != nil:
		return o.Presence.Get(ctx, j)
	case q.Profiles != nil:
		return o.Profiles.Get(ctx, j)
	case q.SetProfile != nil:
		return o.Profiles.HandleSet(ctx, j)
	case q.SearchUsers != nil:
		return o.Profiles.Search(ctx, j)

	case q.Devices != nil:
		return o.Devices.List(ctx, j)
	case q.RevokeDevice != nil:
		return o.Devices.HandleRevoke(ctx, j)
	case q.SetPush != nil:
		return o.Devices.SetPush(ctx, j)
	case q.Push != nil:
		return o.Devices.GetPush(ctx, j)
	}
	return nil, fmt.Errorf("%w: request is empty or of an unknown type", parley.BadRequest)
}
