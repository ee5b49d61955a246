package leader

import (
	"time"

	"github.com/parleychat/parley/internal/leader/calls"
	"github.com/parleychat/parley/internal/leader/encryption"
	"github.com/parleychat/parley/internal/leader/hook"
)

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

	OverloadedSubmissions uint64 // requests refused at SubmissionsMax, and sends that were shed
	OverloadedQueue       uint64 // requests refused at QueueMax
	OverloadedUsers       uint64 // requests refused at UserQueueMax
	OverloadedWatches     uint64 // requests refused at WatchesMax or WatchedMax
	OverloadedRate        uint64 // sends refused at ConversationRate
	RoomsSlowed           uint64 // pushes after which a room had to take fewer messages
	FollowersDropped      uint64 // channels of users that were not taken, at FollowersMax or as somebody follows too many

	ExpireLate time.Duration // for how long messages had been due to disappear, at the last look

	Submissions, SubmissionsMax int // on their way through the log
	Queue, QueueMax             int // requests that wait for a worker
	Watches, WatchesMax         int // conversations that sessions watch
	Watched, WatchedMax         int // members of those
	Farewells, FarewellsMax     int // ends that are not yet written down
	Followers, FollowersMax     int // channels that users follow who are online
	Badges, BadgesMax           int // conversations of users that are kept for badges

	Keys  encryption.KeyStats
	Calls calls.Stats

	Hook hook.Stats // of the WebSocket and the REST API together; zero without a hook
}

// Stats returns the counts so far.
func (r *Router) Stats() Stats {
	o := &r.opts
	s := Stats{
		SubmissionsMax: o.SubmissionsMax, QueueMax: o.QueueMax, WatchesMax: o.WatchesMax, WatchedMax: o.WatchedMax,
		FarewellsMax: o.FarewellsMax, FollowersMax: o.FollowersMax, BadgesMax: o.BadgesMax, Hook: o.Hook.Stats(),
	}
	if !r.started.Load() {
		return s
	}
	sends := r.sends.Stats()
	s.Requests, s.Repeats, s.Submissions = sends.Requests, sends.Repeats, sends.Submissions
	s.OverloadedSubmissions, s.OverloadedRate = sends.Overloaded, sends.OverloadedRate
	s.Refused, s.Failed = r.replies.Refused.Load(), r.replies.Failures.Load()
	for _, pool := range r.pools() {
		s.Queue += pool.Len()
		s.OverloadedQueue += pool.Overloaded.Load()
		s.OverloadedUsers += pool.OverloadedUsers.Load()
	}
	s.Delivered, s.Hints = r.deliverer.Delivered.Load(), r.hints.Load()
	s.Watches, s.Watched = r.watches.Len()
	s.OverloadedWatches, s.TypingDropped = r.watches.Overloaded.Load(), r.watches.TypingDropped.Load()
	s.Farewells, s.FarewellsDropped = r.seen.Len(), r.seen.Dropped.Load()
	s.Followers, s.FollowersDropped = r.audience.Len(), r.audience.Dropped.Load()
	s.Badges, s.ExpireLate, s.Keys = r.badges.Len(), r.expirer.Late(), r.keys.Stats()
	s.RoomsSlowed = r.deliverer.RoomsSlowed.Load()
	s.Calls = r.calls.Stats()
	return s
}

// Overloaded reports whether the log's queue and the workers' queue were overloaded in the last few seconds. It takes no lock.
func (r *Router) Overloaded() (log, workers bool) {
	if !r.started.Load() {
		return false, false
	}
	for _, pool := range r.pools() {
		workers = workers || pool.Overload.Raised()
	}
	return r.sends.Overloaded(), workers
}
