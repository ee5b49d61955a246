// Package leader assembles what serves sessions at the leader of a shard. A standalone server is
// the leader of the only shard. Package cluster is its public API.
//
// The parts, from the lowest:
//
//   - work: the worker pool, replies and errors
//   - convert: wire types
//   - watch, lastseen, status: open conversations, connected devices, who is online on any shard
//   - badge, attach, expiry, encryption: unread totals, attachments, expiry, keys and MLS groups
//   - people: sessions, devices, profiles, presence and typing
//   - streaming: the text of open streamed replies
//   - deliver: pushes, and the followers of channels
//   - send: sends and acknowledgements
//   - search: message search
//   - calls: voice and video calls
//   - forward: requests that an older gateway has sent to the wrong shard
//   - request: all other requests
package leader

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/attach"
	"github.com/parleychat/parley/internal/leader/badge"
	"github.com/parleychat/parley/internal/leader/calls"
	"github.com/parleychat/parley/internal/leader/deliver"
	"github.com/parleychat/parley/internal/leader/directnotes"
	"github.com/parleychat/parley/internal/leader/encryption"
	"github.com/parleychat/parley/internal/leader/expiry"
	"github.com/parleychat/parley/internal/leader/forward"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/leader/lastseen"
	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/internal/leader/people"
	"github.com/parleychat/parley/internal/leader/purge"
	"github.com/parleychat/parley/internal/leader/request"
	"github.com/parleychat/parley/internal/leader/search"
	"github.com/parleychat/parley/internal/leader/send"
	"github.com/parleychat/parley/internal/leader/status"
	"github.com/parleychat/parley/internal/leader/streaming"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// Sockets has the methods of cluster.Sockets.
type Sockets interface {
	work.Sockets
	deliver.Sockets
	people.Sockets
}

// clusterSockets are Sockets that also have the sessions of forwarded requests.
type clusterSockets struct {
	Sockets
	sessions *forward.Sessions
}

func (s *clusterSockets) Reply(id wire.SessionID, m *wire.ServerMessage) { s.sessions.Reply(id, m) }

func (s *clusterSockets) Device(id wire.SessionID) (parley.DeviceID, bool) {
	return s.sessions.Device(id)
}

// Registry has the methods of cluster.Presence.
type Registry interface {
	people.Registry
	status.Registry
}

// Options are what a leader is made of. cluster.Options describes the limits, which have no defaults here.
type Options struct {
	Service  *chat.Service
	Sockets  Sockets
	Registry Registry
	Verify   func(token string) (tenant parley.TenantID, subject string, expires time.Time, err error)
	Logger   *slog.Logger

	// These may be nil.
	Runs       runs.Sockets
	Media      attach.Store
	Push       chat.PushRegistry
	Hook       *hook.Gate
	LiveKit    *livekit.Client
	Leadership work.Leadership

	ProfileFromToken people.TokenProfiles // may be nil

	Pool                                      work.Options
	SubmissionsMax, ConversationRate, BodyMax int
	WatchesMax, WatchedMax, Memory            int
	FollowersMax, BadgesMax, LastSeenMax      int
	ExpireEvery, StreamTimeout                time.Duration
}

// Leader holds the running parts.
type Leader struct {
	Replies     *work.Replier
	Pool        *work.Pool
	Searches    *work.Pool
	Seen        *lastseen.Tracker
	Status      *status.Source
	Watches     *watch.Table
	Audience    *deliver.Audience
	Badges      *badge.Cache
	Files       *attach.Files
	Scans       *actions.Scans
	Expirer     *expiry.Expirer
	Keys        *encryption.Keys
	Groups      *encryption.Groups
	Sessions    *people.Sessions
	Devices     *people.Devices
	Suspensions *people.Suspensions
	Presence    *people.Presence
	Profiles    *people.Profiles
	Typing      *people.Typing
	Streaming   *streaming.Replies
	Calls       *calls.Switchboard
	Deliverer   *deliver.Deliverer
	Requests    *request.Dispatcher
	Sends       *send.Path
	Hints       atomic.Uint64 // of presence, typing and profiles

	hook      *hook.Gate
	forwarder *forward.Forwarder
	callPool  *work.Pool
}

// Start builds the parts. Call Pool.Applied once it has returned, and after every batch of commands.
func Start(o Options) *Leader {
	s, directory := o.Service, chat.DirectoryOf(o.Service)
	// A part that asks for the device behind a request about a conversation needs these sockets, and not o.Sockets.
	sockets, sessions := o.Sockets, forward.NewSessions(o.Sockets)
	if chat.PeersOf(s) != nil {
		sockets = &clusterSockets{o.Sockets, sessions}
	}
	if o.Runs == nil {
		o.Runs = runs.Decoded{Reply: o.Sockets.Reply, Push: o.Sockets.Push}
	}
	l := &Leader{hook: o.Hook, Replies: work.NewReplier(sockets, o.Leadership, o.Logger)}
	o.Pool.Memory, o.Pool.Parking = o.Memory, parking(chat.PeersOf(s), o.Memory)
	l.forwarder = forward.New(forward.Options{
		Peers: chat.PeersOf(s), Partitions: s.Engine().Partitions(), Sessions: sessions, Replies: l.Replies,
		QueueMax: o.Pool.QueueMax, UserQueueMax: o.Pool.UserQueueMax, Memory: o.Memory, Parking: o.Pool.Parking,
	})
	o.Pool.Links, _ = o.Sockets.(work.Links)
	searchPool := request.SearchPool
	searchPool.Links = o.Pool.Links
	l.Pool = work.NewPool(l.Replies, o.Pool)
	l.Searches = work.NewPool(l.Replies, searchPool)
	search.Serve(l.Searches.Context(), s)
	l.Seen = lastseen.NewTracker(s, o.LastSeenMax)
	l.Seen.Start(l.Pool)
	l.Status = status.NewSource(status.Options{
		Registry: o.Registry, LastSeen: l.Seen.LastSeen, Peers: chat.PeersOf(s), Directory: directory, SubscribedMax: o.WatchedMax,
		Confirm: l.Replies.Confirm,
	})
	l.Watches = watch.NewTable(l.Status, o.WatchesMax, o.WatchedMax)
	l.Audience = deliver.NewAudience(o.Sockets.Online, o.FollowersMax)
	l.Badges = badge.NewCache(s, o.Sockets, o.BadgesMax)
	l.Scans = actions.NewScans(o.Pool.Workers)
	l.Files = attach.Start(o.Media, s, l.Pool, l.Scans, o.Logger)
	l.Expirer = &expiry.Expirer{Service: s, Pool: l.Pool, Release: l.Files.Release, Every: o.ExpireEvery, Logger: o.Logger}
	l.Keys = encryption.StartKeys(s, sockets, l.Pool, o.Logger)
	l.Groups = encryption.NewGroups(s, sockets, l.Files)

	common := people.Options{
		Service: s,
		Sockets: o.Sockets,
		Pool:    l.Pool,
		Replies: l.Replies,
		Watches: l.Watches,
		Status:  l.Status,
		Hints:   &l.Hints,
	}
	l.Sessions = &people.Sessions{
		Service: s, Replies: l.Replies, Pool: l.Pool, Verify: o.Verify, Registry: o.Registry, Seen: l.Seen, BodyMax: o.BodyMax,
	}
	l.Devices = &people.Devices{Service: s, Sockets: o.Sockets, Seen: l.Seen, Push: o.Push}
	revocations := &people.Revocations{Devices: l.Devices}
	revocations.Start(l.Pool)
	l.Sessions.Revocations, l.Devices.Revocations = revocations, revocations
	l.Suspensions = people.StartSuspensions(l.Devices, l.Pool, o.Logger)
	l.Presence = people.NewPresence(common)
	l.Profiles = people.NewProfiles(l.Presence, l.Files, l.Scans)
	l.Typing = &people.Typing{Options: common}
	l.Streaming = streaming.New(streaming.Options{
		Service: s, Sockets: o.Sockets, Pool: l.Pool, Watches: l.Watches, Hook: o.Hook, Hints: &l.Hints, Logger: o.Logger,
		BodyMax: o.BodyMax, Timeout: o.StreamTimeout, Memory: o.Memory,
	})
	l.Streaming.Start()
	callPool := calls.Pool
	callPool.Memory, callPool.Parking = o.Memory, o.Pool.Parking
	l.callPool = work.NewPool(l.Replies, callPool)
	l.Calls = calls.New(calls.Options{
		Service: s, LiveKit: o.LiveKit, Pool: l.callPool, Device: sockets.Device, Confirm: l.Replies.Confirm, Now: time.Now, Logger: o.Logger,
	})
	l.Calls.Start()
	l.Sessions.Profiles, l.Sessions.ProfileFromToken = l.Profiles, o.ProfileFromToken

	l.Deliverer = deliver.New(deliver.Options{
		Service: s, Sockets: o.Sockets, Runs: o.Runs, Pool: l.Pool, Audience: l.Audience, Watches: l.Watches,
		FirstMessage: l.Presence.FirstMessage,
	})
	l.Requests = request.NewDispatcher(request.Options{
		Replies: l.Replies, Service: s, Pool: l.Pool, Audience: l.Audience, Badges: l.Badges, Files: l.Files, Groups: l.Groups, Keys: l.Keys,
		Searches: l.Searches, Scans: l.Scans, DirectNotes: directnotes.Start(s, l.Files.DirectNotes(), sockets, l.Pool, o.Logger),
		Presence: l.Presence, Typing: l.Typing, Profiles: l.Profiles, Devices: l.Devices, Streams: l.Streaming, Calls: l.Calls,
	})
	l.Sends = send.NewPath(send.Options{
		Service: s, Pool: l.Pool, Replies: l.Replies, Runs: o.Runs, Hook: o.Hook, Claim: l.Files.Claim,
		Finish: l.Streaming.EndInTurn, Other: l.Requests.Submit, Divert: l.forwarder.Divert,
		SubmissionsMax: o.SubmissionsMax, QueueMax: o.Pool.QueueMax, ConversationRate: o.ConversationRate, Memory: o.Memory,
	})

	if o.Hook != nil {
		o.Hook.Start(s, o.Media)
	}
	l.Status.Start(l.Presence)
	directory.OnChange(func(u parley.UserID, before, now chat.Profile) {
		revocations.Recheck(u)
		l.Presence.ProfileChanged(u, before, now)
	})
	directory.OnErase(func(ctx context.Context, who parley.Identity, files ...parley.MediaID) error {
		revocations.Recheck(who.User)
		return l.Files.Erase(ctx, who, files...)
	})
	l.Expirer.Start()
	(&purge.Purger{Service: s, Files: l.Files, Logger: o.Logger}).Start(l.Pool, o.ExpireEvery)
	people.StartErasures(s, l.Pool, o.ExpireEvery, o.Logger)
	l.forwarder.Serve(l.Sends.Dispatch)
	return l
}

// parking returns the limit on parked jobs, which the leaders of a node share.
func parking(peers *shard.Peers, memory int) *work.Parking {
	if peers == nil {
		return work.NewParking(memory)
	}
	return shard.Shared(peers.Node(), func() *work.Parking { return work.NewParking(memory) })
}

// Deliver passes applied changes to the parts that follow them. Only the applier calls it.
func (l *Leader) Deliver(changes []chat.Told) {
	l.Badges.Invalidate(changes)
	l.Deliverer.Deliver(changes)
}

// Ended removes a session from all parts.
func (l *Leader) Ended(session wire.SessionID, u parley.UserID, device parley.DeviceID) {
	l.Watches.Ended(session)
	l.Audience.Ended(u, session)
	l.Badges.Ended(u, session)
	l.Sessions.Detach(u, device)
}

// Close stops all goroutines; see cluster.Router.Close.
func (l *Leader) Close() {
	l.Sends.Close()
	l.forwarder.Close(func() { // nested, so that all pools finish their queues at once
		l.Searches.Close(func() {
			l.callPool.Close(func() {
				l.Pool.Close(func() {
					if l.hook != nil {
						l.hook.Drain()
					}
				})
			})
		})
	})
	l.Seen.Close()
	l.Deliverer.Close()
	l.Status.Close()
}

// Pools returns the queues of requests: those that this shard serves, and those that it forwards.
func (l *Leader) Pools() []*work.Pool { return []*work.Pool{l.Pool, l.forwarder.Pool()} }
