package cluster

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/hook"
)

type counters struct {
	requests, refused, delivered           atomic.Uint64
	overloadedSubmissions, overloadedQueue atomic.Uint64
	overloadedUsers                        atomic.Uint64
	repeats, failed, hints                 atomic.Uint64
	expireLate                             atomic.Int64
}

// Stats tells what a router has done, and how near its limits are.
type Stats struct {
	Requests  uint64 // that came from sessions
	Refused   uint64 // those among them that were answered with an error
	Repeats   uint64 // sends of before whose receipt had to be read
	Failed    uint64 // requests that met an error without a code
	Delivered uint64 // events that somebody online was told of
	Hints     uint64 // of presence, typing and profiles; each may go to many sessions

	TypingDropped    uint64 // typing that came too often
	FarewellsDropped uint64 // ends of sessions that were not written down, at FarewellsMax

	OverloadedSubmissions uint64 // requests refused at SubmissionsMax
	OverloadedQueue       uint64 // requests refused at QueueMax
	OverloadedUsers       uint64 // requests refused at UserQueueMax
	OverloadedWatches     uint64 // requests refused at WatchesMax or WatchedMax
	OverloadedRate        uint64 // sends refused at ConversationRate
	FollowersDropped      uint64 // channels of users that were not taken, at FollowersMax or as somebody follows too many

	ExpireLate time.Duration // for how long messages had been due to disappear, at the last look

	Submissions, SubmissionsMax int // on their way through the log
	Queue, QueueMax             int // requests that wait for a worker
	Watches, WatchesMax         int // conversations that sessions watch
	Watched, WatchedMax         int // members of those
	Farewells, FarewellsMax     int // ends that are not yet written down
	Followers, FollowersMax     int // channels that users follow who are online
	Badges, BadgesMax           int // conversations of users that are kept for badges

	Keys KeyStats

	Hook hook.Stats // of the WebSocket and the REST API together; zero without a hook
}

// Stats returns the counts so far.
func (r *Router) Stats() Stats {
	c := &r.counters
	pairs, members := r.watches.levels()
	return Stats{
		Requests: c.requests.Load(), Refused: c.refused.Load(), Repeats: c.repeats.Load(),
		Failed: c.failed.Load(), Delivered: c.delivered.Load(),
		OverloadedSubmissions: c.overloadedSubmissions.Load(), OverloadedQueue: c.overloadedQueue.Load(),
		OverloadedUsers: c.overloadedUsers.Load(), ExpireLate: time.Duration(c.expireLate.Load()),
		Submissions: min(int(r.live.Load()), r.opts.SubmissionsMax), SubmissionsMax: r.opts.SubmissionsMax,
		Queue: len(r.jobs), QueueMax: r.opts.QueueMax,
		Hints: c.hints.Load(), TypingDropped: r.watches.slow.Load(), FarewellsDropped: r.farewells.dropped.Load(),
		OverloadedWatches: r.watches.refused.Load(),
		Watches:           pairs, WatchesMax: r.opts.WatchesMax, Watched: members, WatchedMax: r.opts.WatchedMax,
		Farewells: r.farewells.len(), FarewellsMax: r.opts.FarewellsMax,
		OverloadedRate: r.pace.refused.Load(), FollowersDropped: r.audience.refused.Load(),
		Followers: r.audience.level(), FollowersMax: r.opts.FollowersMax,
		Badges: r.badges.level(), BadgesMax: r.opts.BadgesMax,
		Hook: r.opts.Hook.Stats(), Keys: r.keys.stats(),
	}
}
