package leader

import (
	"context"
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
	"github.com/parleychat/parley/internal/leader/lastseen"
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

// clusterSockets are Sockets that also have the sessions of forwarded requests.
type clusterSockets struct {
	Sockets
	sessions *forward.Sessions
}

func (s *clusterSockets) Reply(id wire.SessionID, m *wire.ServerMessage) { s.sessions.Reply(id, m) }

func (s *clusterSockets) Device(id wire.SessionID) (parley.DeviceID, bool) {
	return s.sessions.Device(id)
}

// parts do the work of a Router that has started.
type parts struct {
	replies     *work.Replier
	pool        *work.Pool
	searches    *work.Pool
	seen        *lastseen.Tracker
	status      *status.Source
	watches     *watch.Table
	audience    *deliver.Audience
	badges      *badge.Cache
	files       *attach.Files
	scans       *actions.Scans
	expirer     *expiry.Expirer
	keys        *encryption.Keys
	groups      *encryption.Groups
	sessions    *people.Sessions
	devices     *people.Devices
	suspensions *people.Suspensions
	presence    *people.Presence
	profiles    *people.Profiles
	typing      *people.Typing
	streaming   *streaming.Replies
	calls       *calls.Switchboard
	deliverer   *deliver.Deliverer
	requests    *request.Dispatcher
	sends       *send.Path
	hints       atomic.Uint64 // of presence, typing and profiles

	forwarder *forward.Forwarder
	callPool  *work.Pool
}

// startParts builds and connects the parts, each after those that it needs.
func (r *Router) startParts(registry Presence) {
	o, s, directory := r.opts, r.service, chat.DirectoryOf(r.service)
	// A part that asks for the device behind a request about a conversation needs these sockets, and not r.sockets.
	sockets, sessions := r.sockets, forward.NewSessions(r.sockets)
	if chat.PeersOf(s) != nil {
		sockets = &clusterSockets{r.sockets, sessions}
	}
	if o.Runs == nil {
		o.Runs = runs.Decoded{Reply: r.sockets.Reply, Push: r.sockets.Push}
	}
	r.replies = work.NewReplier(sockets, o.Leadership, o.Logger)
	pool := work.Options{
		Workers: o.Workers, QueueMax: o.QueueMax, UserQueueMax: o.UserQueueMax, Memory: o.Memory, Parking: parking(chat.PeersOf(s), o.Memory),
	}
	r.forwarder = forward.New(forward.Options{
		Peers: chat.PeersOf(s), Partitions: s.Engine().Partitions(), Sessions: sessions, Replies: r.replies,
		QueueMax: o.QueueMax, UserQueueMax: o.UserQueueMax, Memory: o.Memory, Parking: pool.Parking,
	})
	pool.Links, _ = r.sockets.(work.Links)
	searchPool := request.SearchPool
	searchPool.Links = pool.Links
	r.pool = work.NewPool(r.replies, pool)
	r.searches = work.NewPool(r.replies, searchPool)
	search.Serve(r.searches.Context(), s)
	r.seen = lastseen.NewTracker(s, o.FarewellsMax)
	r.seen.Start(r.pool)
	r.status = status.NewSource(status.Options{
		Registry: registry, LastSeen: r.seen.LastSeen, Peers: chat.PeersOf(s), Directory: directory, SubscribedMax: o.WatchedMax,
		Confirm: r.replies.Confirm,
	})
	r.watches = watch.NewTable(r.status, o.WatchesMax, o.WatchedMax)
	r.audience = deliver.NewAudience(r.sockets.Online, o.FollowersMax)
	r.badges = badge.NewCache(s, r.sockets, o.BadgesMax)
	r.scans = actions.NewScans(o.Workers)
	r.files = attach.Start(o.Media, s, r.pool, r.scans, o.Logger)
	r.expirer = &expiry.Expirer{Service: s, Pool: r.pool, Release: r.files.Release, Every: o.ExpireEvery, Logger: o.Logger}
	r.keys = encryption.StartKeys(s, sockets, r.pool, o.Logger)
	r.groups = encryption.NewGroups(s, sockets, r.files)

	common := people.Options{
		Service: s,
		Sockets: r.sockets,
		Pool:    r.pool,
		Replies: r.replies,
		Watches: r.watches,
		Status:  r.status,
		Hints:   &r.hints,
	}
	r.sessions = &people.Sessions{
		Service: s, Replies: r.replies, Pool: r.pool, Verify: r.verify, Registry: registry, Seen: r.seen, BodyMax: o.BodyMax,
	}
	r.devices = &people.Devices{Service: s, Sockets: r.sockets, Seen: r.seen, Push: o.Push}
	revocations := &people.Revocations{Devices: r.devices}
	revocations.Start(r.pool)
	r.sessions.Revocations, r.devices.Revocations = revocations, revocations
	r.suspensions = people.StartSuspensions(r.devices, r.pool, o.Logger)
	r.presence = people.NewPresence(common)
	r.profiles = people.NewProfiles(r.presence, r.files, r.scans)
	r.typing = &people.Typing{Options: common}
	r.streaming = streaming.New(streaming.Options{
		Service: s, Sockets: r.sockets, Pool: r.pool, Watches: r.watches, Hook: o.Hook, Hints: &r.hints, Logger: o.Logger,
		BodyMax: o.BodyMax, Timeout: o.StreamTimeout, Memory: o.Memory,
	})
	r.streaming.Start()
	callPool := calls.Pool
	callPool.Memory, callPool.Parking = o.Memory, pool.Parking
	r.callPool = work.NewPool(r.replies, callPool)
	r.calls = calls.New(calls.Options{
		Service: s, LiveKit: o.Calls, Pool: r.callPool, Device: sockets.Device, Confirm: r.replies.Confirm, Now: time.Now, Logger: o.Logger,
	})
	r.calls.Start()
	r.sessions.Profiles, r.sessions.ProfileFromToken = r.profiles, o.ProfileFromToken

	r.deliverer = deliver.New(deliver.Options{
		Service: s, Sockets: r.sockets, Runs: o.Runs, Pool: r.pool, Audience: r.audience, Watches: r.watches,
		FirstMessage: r.presence.FirstMessage,
	})
	r.requests = request.NewDispatcher(request.Options{
		Replies: r.replies, Service: s, Pool: r.pool, Audience: r.audience, Badges: r.badges, Files: r.files, Groups: r.groups, Keys: r.keys,
		Searches: r.searches, Scans: r.scans, DirectNotes: directnotes.Start(s, r.files.DirectNotes(), sockets, r.pool, o.Logger),
		Presence: r.presence, Typing: r.typing, Profiles: r.profiles, Devices: r.devices, Streams: r.streaming, Calls: r.calls,
	})
	r.sends = send.NewPath(send.Options{
		Service: s, Pool: r.pool, Replies: r.replies, Runs: o.Runs, Hook: o.Hook, Claim: r.files.Claim,
		Finish: r.streaming.EndInTurn, Other: r.requests.Submit, Divert: r.forwarder.Divert,
		SubmissionsMax: o.SubmissionsMax, QueueMax: o.QueueMax, ConversationRate: o.ConversationRate, Memory: o.Memory,
	})

	if o.Hook != nil {
		o.Hook.Start(s, o.Media)
	}
	r.status.Start(r.presence)
	directory.OnChange(func(u parley.UserID, before, now chat.Profile) {
		revocations.Recheck(u)
		r.presence.ProfileChanged(u, before, now)
	})
	directory.OnErase(func(ctx context.Context, who parley.Identity, files ...parley.MediaID) error {
		revocations.Recheck(who.User)
		return r.files.Erase(ctx, who, files...)
	})
	r.expirer.Start()
	(&purge.Purger{Service: s, Files: r.files, Logger: o.Logger}).Start(r.pool, o.ExpireEvery)
	people.StartErasures(s, r.pool, o.ExpireEvery, o.Logger)
	r.forwarder.Serve(r.sends.Dispatch)
}

// parking returns the limit on parked jobs, which the leaders of a node share.
func parking(peers *shard.Peers, memory int) *work.Parking {
	if peers == nil {
		return work.NewParking(memory)
	}
	return shard.Shared(peers.Node(), func() *work.Parking { return work.NewParking(memory) })
}

// closeParts stops all goroutines.
func (r *Router) closeParts() {
	r.sends.Close()
	r.forwarder.Close(func() { // nested, so that all pools finish their queues at once
		r.searches.Close(func() {
			r.callPool.Close(func() {
				r.pool.Close(func() {
					if r.opts.Hook != nil {
						r.opts.Hook.Drain()
					}
				})
			})
		})
	})
	r.seen.Close()
	r.deliverer.Close()
	r.status.Close()
}

// pools returns the queues of requests: those that this shard serves, and those that it forwards.
func (r *Router) pools() []*work.Pool { return []*work.Pool{r.pool, r.forwarder.Pool()} }
