package leader

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/attach"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/internal/leader/people"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/runs"
)

// Options tune a router. The zero value is ready for production.
type Options struct {
	// Workers is how many requests that may wait are carried out at once: reads
	// of history, lists, changes of members. More of them read more at once, and
	// take more from the traffic. A fourth of them, one at least, is what one user may
	// have at once, and what may search for sends of before. A request that waits for a commit
	// or for another shard does not count. Default 8.
	Workers int

	// QueueMax bounds the requests that wait for a worker. Past it they are
	// refused with parley.Overloaded. Users who have few waiting may exceed it by a third, or
	// up to what the workers have finished in the last two seconds. Default 1024.
	QueueMax int

	// UserQueueMax bounds how many of those are one user's, so that nobody fills
	// the queue for all. Past it his are refused with parley.Overloaded. Default
	// 128.
	UserQueueMax int

	// SubmissionsMax bounds the batches of sends and acknowledgements on their
	// way through the log: at most one for each read of a socket. Past it they
	// are refused with parley.Overloaded. Default 16384.
	SubmissionsMax int

	// WatchesMax bounds the conversations that sessions watch, each counted for
	// each session. Past it a watch is refused with parley.Overloaded. Default
	// 65,536.
	WatchesMax int

	// WatchedMax bounds the members of conversations that are watched, who are
	// followed. Past it a watch is refused with parley.Overloaded. Default 524,288,
	// at about 100 bytes each.
	WatchedMax int

	// FollowersMax bounds the channels that users follow who are online, each counted for
	// each of them. Past it some hear of a channel by sync alone. Default 1,048,576, at
	// about 100 bytes each.
	FollowersMax int

	// BadgesMax bounds the conversations that are kept for badges: those in which something
	// waits for users who are online, or has changed since they asked. Past it a badge is
	// summed up anew each time. Default 1,048,576, at about 100 bytes each.
	BadgesMax int

	// ConversationRate bounds the sends to a conversation in a second. Past it they are
	// refused with parley.Overloaded. Default: there is no bound but those of sessions and
	// users.
	// It also limits each user's other changes to a conversation, such as edits and reactions.
	ConversationRate int

	// FarewellsMax bounds the devices that have gone and are not yet written down,
	// which is done every second. Past it a device counts as seen when it
	// connected. Default 65,536.
	FarewellsMax int

	// ExpireEvery is how often it is looked for messages whose time is over. Default 10 s.
	ExpireEvery time.Duration

	// StreamTimeout is how long a streamed reply stays open without an append. Default 1 minute.
	StreamTimeout time.Duration

	// Media keeps the files that messages show. Nil: this server has none.
	Media attach.Store

	// Push keeps the push addresses of devices. Nil: this server sends no notifications.
	Push chat.PushRegistry

	// Hook is asked before each send and edit. It may be nil.
	Hook *hook.Gate

	// Calls is set by package node. Nil: this server has no calls.
	Calls *livekit.Client

	// ProfileFromToken, unless it is nil, is asked at each login with the verified token and
	// the user's profile. Change returns the change to make, which is usually none.
	ProfileFromToken people.TokenProfiles

	// Leadership is set in a cluster, where the router serves for one term. No final answer
	// is then given from state that a majority has not confirmed. Nil: the store has one copy.
	Leadership work.Leadership

	// BodyMax is told to clients when they are welcomed: that of the service.
	// Default 60 KiB.
	BodyMax int

	// Memory is the bytes that the server may use. Below 4 GiB it lowers the limits on streamed text, and on
	// the large sends that wait for the moderation hook or for their attachments.
	Memory int

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger

	// Runs, if set, gets the receipts of sends and the pushes of messages without extras in place of the Sockets:
	// encoded, and many in one call. Set it to the Sockets if they are a gateway.Server or a link.Hub.
	Runs runs.Sockets
}

func (o Options) withDefaults() Options {
	o.ExpireEvery = cmp.Or(o.ExpireEvery, 10*time.Second)
	o.StreamTimeout = cmp.Or(o.StreamTimeout, time.Minute)
	o.Workers = cmp.Or(o.Workers, 8)
	o.QueueMax = cmp.Or(o.QueueMax, 1024)
	o.UserQueueMax = cmp.Or(o.UserQueueMax, 128)
	o.SubmissionsMax = cmp.Or(o.SubmissionsMax, 16384)
	o.WatchesMax = cmp.Or(o.WatchesMax, 1<<16)
	o.WatchedMax = cmp.Or(o.WatchedMax, 1<<19)
	o.FollowersMax = cmp.Or(o.FollowersMax, 1<<20)
	o.BadgesMax = cmp.Or(o.BadgesMax, 1<<20)
	o.FarewellsMax = cmp.Or(o.FarewellsMax, 1<<16)
	o.BodyMax = cmp.Or(o.BodyMax, 60<<10)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}
