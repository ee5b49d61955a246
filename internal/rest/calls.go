package rest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// call is a part of a request that runs in the shard that has its data. Without other shards it
// is a function call.
type call[In, Out any] struct {
	shard.Method[In, Out]
	run func(*API, context.Context, In) (Out, error)
}

func newCall[In, Out any](name string, once bool, run func(*API, context.Context, In) (Out, error)) call[In, Out] {
	return call[In, Out]{shard.Method[In, Out]{Name: "rest." + name, Once: once}, run}
}

var (
	callEnter   = newCall("enter", false, (*API).enterHere)
	callShow    = newCall("show", false, (*API).showHere)
	callInspect = newCall("inspect", false, (*API).inspectHere)
	callExport  = newCall("export", false, (*API).exportHere)
	callPut     = newCall("put-users", false, (*API).putHere)
	callSend    = newCall("send", true, (*API).sendHere)
	callSent    = newCall("sent", false, (*API).sentHere)
	callList    = newCall("list", false, (*API).listHere)
	callSync    = newCall("sync", false, (*API).syncHere)
	callTraffic = newCall("traffic", false, (*API).trafficHere)
	callBadge   = newCall("badge", false, (*API).badgeHere)

	callJoined        = newCall("joined", false, (*API).joinedHere)
	callUsers         = newCall("users", false, (*API).usersHere)
	callConversations = newCall("conversations", false, (*API).conversationsHere)
	callFilter        = newCall("filter-conversations", false, (*API).filterHere)
)

// callsPerRequest times Options.RequestsMax limits the calls that are answered at once.
const callsPerRequest = 4

// joinShards prepares the API for a cluster of several shards, if it is in one.
func (a *API) joinShards() (err error) {
	p := chat.PeersOf(a.service)
	if !p.Several() {
		return nil
	}
	a.peers, a.calls = p, make(chan struct{}, callsPerRequest*a.opts.RequestsMax)
	a.copies, err = startKeyCopies(a.closing, p, a.opts.Shared)
	if err != nil {
		return err
	}
	for _, c := range []interface{ serve(*API) }{
		callEnter, callShow, callInspect, callExport, callPut, callSend, callList, callSync, callBadge, callJoined, callUsers, callConversations,
		callFilter,
		callSent,
		callTraffic,
		callAudit,
		callModerator,
		callUsage,
		callExportUsers,
	} {
		c.serve(a)
	}
	return nil
}

// leaveShards waits for what joinShards has started. a.closing must be done.
func (a *API) leaveShards() {
	for range cap(a.calls) {
		a.calls <- struct{}{}
	}
	if a.copies != nil {
		a.copies.running.Wait()
	}
}

func (c call[In, Out]) serve(a *API) {
	c.HandleDuring(a.closing, a.peers, func(ctx context.Context, in In) (out Out, err error) {
		select {
		case a.calls <- struct{}{}:
			defer func() { <-a.calls }()
		default:
			a.counters.overloaded.Add(1)
			return out, errLimit(cap(a.calls), "concurrent calls from other shards")
		}
		ctx, cancel := context.WithTimeout(chat.WithExplanations(ctx), timeout)
		defer cancel()
		failures := a.directory().Failures()
		out, err = c.run(a, ctx, in)
		switch _, coded := errors.AsType[parley.Code](err); {
		case err != nil && !coded && a.closing.Err() == nil:
			_ = a.problemOf(err) // logs it
			err = parley.Unavailable
		case err == nil && !c.Once:
			err = a.named(failures)
		}
		return out, err
	})
}

// at runs the call in the shard of a partition.
func (c call[In, Out]) at(ctx context.Context, a *API, p parley.PartitionID, in In) (Out, error) {
	if a.peers.Owns(p) {
		return c.run(a, ctx, in)
	}
	return c.Call(ctx, a.peers, p, in)
}

// shardTimeout is how long a user's list, sync or badge waits for one shard.
const shardTimeout = 6 * time.Second

// exactly runs the call in the shard that owns exactly a range, as package merge requires.
func (c call[In, Out]) exactly(ctx context.Context, a *API, r shard.Range, in In) (out Out, err error) {
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	var answered shard.Range
	err = c.Each(ctx, a.peers, shard.SetOf(r.From), func(shard.Range) In { return in }, func(by shard.Range, o Out) { answered, out = by, o })
	if err == nil && answered != r {
		err = fmt.Errorf("%w: shard %d was split", parley.Unavailable, r.From)
	}
	return out, err
}

// of returns the method for shard.Scatter.
func (c call[In, Out]) of(a *API) shard.Method[In, Out] {
	c.Alone = func(ctx context.Context, in In) (Out, error) { return c.run(a, ctx, in) }
	return c.Method
}

func (a *API) directory() chat.Directory { return chat.DirectoryOf(a.service) }

func (a *API) partition(tenant parley.TenantID, c parley.ConversationID) parley.PartitionID {
	return a.service.Engine().Partition(tenant, c)
}

// named fails if a user could not be looked up since the directory had counted so many failures.
// An answer would then show them as erased. Handlers load their users first, so this is rare.
func (a *API) named(failures uint64) error {
	if a.directory().Failures() != failures {
		return fmt.Errorf("%w: the home shard of a user does not answer", parley.Unavailable)
	}
	return nil
}

// lacksName reports whether the answer to a write shows a user as erased. Other writes must not
// fail with named: they have been carried out, and the lookup was another request's.
func lacksName(out any) bool {
	switch o := out.(type) {
	case *content[Conversation]:
		return o.Body.Peer != nil && o.Body.Peer.User == ""
	case *content[Inspected]:
		return slices.ContainsFunc(o.Body.Members, func(m Member) bool { return m.User == "" })
	case *content[Invitation]:
		return o.Body.By == ""
	}
	return false
}
