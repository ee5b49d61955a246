package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// With several shards, a conversation's shard plans its notifications. Once per turn it asks the
// recipients' homes for their devices, and their conversations' shards for their badges.

var (
	callDevices = shard.Method[[]parley.UserID, map[parley.UserID]recipient]{Name: "notify.devices"}
	// The reply has each user's unread messages. It continues with a 1 for each user who
	// has mentions, and then with the time in microseconds at which their first mute ends, or 0.
	callBadges = shard.Method[[]parley.Identity, []uint64]{Name: "notify.badges"}
)

const (
	// callTimeout is how long a shard can hold up all notifications, and silentPause how long it
	// is then left out.
	callTimeout  = 1500 * time.Millisecond
	silentPause  = 3 * time.Second
	briefTimeout = 10 * time.Millisecond

	delayPause = time.Second // between two attempts for a user whose home is down
	delayedMax = 200_000
)

var errHome = fmt.Errorf("%w: a user's home shard does not answer", parley.Unavailable)

// recipient is what a home knows of a user.
type recipient struct {
	Devices    []chat.PushTarget
	Partitions shard.Set // of their conversations; nil means all
	Keyless    bool      // none of their devices has keys for encryption

	// TopicDevices is where a shard of 0.7.0 sends the devices that have an APNs topic.
	TopicDevices []chat.PushTarget

	info chat.UserInfo // only with Devices
}

// unpacked returns a recipient whose devices are all in Devices.
func (r recipient) unpacked() recipient {
	r.Devices, r.TopicDevices = append(r.Devices, r.TopicDevices...), nil
	return r
}

// shards is a planner's view of the cluster. Planner.turn guards all but the first three fields.
type shards struct {
	peers *shard.Peers
	users chat.Directory
	news  outgoing

	silent map[shard.ID]time.Time // until when a shard is left out
	brief  time.Time              // until when authors are looked up only briefly

	// Of this turn:
	known    map[parley.UserID]recipient // lacks the users whose home has not answered
	unbadged map[parley.Identity]bool    // they have notifications in the draft

	delayed map[slot]*delay
	queue   []slot // of delayed, the earliest due first
}

// delay is the work for one user and conversation that waits for a shard.
type delay struct {
	job
	cause cause // of a review; 0 for none
	due   time.Time
}

// joinShards returns nil unless there are other shards.
func joinShards(s *chat.Service, addresses *chat.PushAddresses) *shards {
	peers := chat.PeersOf(s)
	if !peers.Several() {
		return nil
	}
	callDevices.Handle(peers, func(ctx context.Context, users []parley.UserID) (map[parley.UserID]recipient, error) {
		found := map[parley.UserID]recipient{}
		for _, u := range users {
			if devices := addresses.Of(u); len(devices) > 0 {
				set, err := chat.DirectoryOf(s).Partitions(ctx, u)
				if err != nil {
					return nil, err
				}
				found[u] = recipient{Devices: devices, Partitions: set, Keyless: !chat.KeysOf(s).HasKeys(u)}
			}
		}
		return found, nil
	})
	callBadges.Handle(peers, func(ctx context.Context, users []parley.Identity) ([]uint64, error) {
		n := len(users)
		reply := make([]uint64, 3*n)
		for i, who := range users {
			t, err := totalOf(ctx, s, who)
			if err != nil {
				return nil, err
			}
			reply[i] = t.unread
			if t.mentions {
				reply[n+i] = 1
			}
			reply[2*n+i] = uint64(max(t.changes.UnixMicro(), 0))
		}
		return reply, nil
	})
	return &shards{
		peers: peers, users: chat.DirectoryOf(s), news: outgoing{wake: make(chan struct{}, 1)}, silent: map[shard.ID]time.Time{},
		known: map[parley.UserID]recipient{}, unbadged: map[parley.Identity]bool{}, delayed: map[slot]*delay{},
	}
}

// ask calls the shards of some partitions, except those that failed a moment ago. It returns the
// partitions that have no answer.
func ask[In, Out any](
	ctx context.Context, s *shards, m shard.Method[In, Out], want shard.Set, in func(shard.Range) In, got func(shard.Range, Out),
) (missing shard.Set) {
	var asked, answered shard.Set
	for _, r := range s.peers.Map() {
		if time.Now().After(s.silent[r.From]) {
			for p := range want.In(r) {
				asked.Add(p)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_ = m.Each(ctx, s.peers, asked, in, func(r shard.Range, out Out) { // missing has what failed
		for p := range want.In(r) {
			answered.Add(p)
		}
		got(r, out)
	})
	for _, r := range s.peers.Map() {
		for p := range want.In(r) {
			if answered.Has(p) {
				continue
			}
			if missing.Add(p); asked.Has(p) {
				s.silent[r.From] = time.Now().Add(silentPause)
			}
		}
	}
	return missing
}

// fetch asks the homes of users. It accepts a nil receiver.
func (s *shards) fetch(ctx context.Context, users []parley.UserID) {
	if s == nil || len(users) == 0 {
		return
	}
	var homes shard.Set
	byHome, seen := map[parley.PartitionID][]parley.UserID{}, map[parley.UserID]bool{}
	for _, u := range users {
		if home := s.users.Home(u); !seen[u] {
			homes.Add(home)
			byHome[home], seen[u] = append(byHome[home], u), true
		}
	}
	in := func(r shard.Range) (list []parley.UserID) {
		for p := range homes.In(r) {
			list = append(list, byHome[p]...)
		}
		return list
	}
	var holders []parley.UserID
	ask(ctx, s, callDevices, homes, in, func(r shard.Range, found map[parley.UserID]recipient) {
		for _, u := range in(r) {
			s.known[u] = found[u].unpacked()
			if len(s.known[u].Devices) > 0 {
				holders = append(holders, u)
			}
		}
	})
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	infos, err := s.users.Get(ctx, holders...)
	for i, u := range holders {
		if r := s.known[u]; err == nil && infos[i].Current {
			r.info = infos[i]
			s.known[u] = r
		} else { // their blocks are not known
			delete(s.known, u)
		}
	}
}

// readTimeout limits the reading of messages, which looks up their authors. The author is zero if
// there are several.
func (s *shards) readTimeout(author parley.UserID) time.Duration {
	if time.Now().Before(s.brief) && (author.IsZero() || !s.users.Cached(author)) {
		return briefTimeout
	}
	return callTimeout
}

// lookupFailed keeps the authors of a shard that is down from holding up each job in turn.
func (s *shards) lookupFailed() error {
	if now := time.Now(); now.After(s.brief) {
		s.brief = now.Add(silentPause)
	}
	return errHome
}

// addTotals computes the badges of a draft's users. A shard that is down must not stop
// everybody's notifications, so a badge may be partial.
func (s *shards) addTotals(ctx context.Context, d *draft) {
	if s == nil || len(d.out) == 0 {
		return
	}
	defer clear(s.unbadged)
	var users []parley.Identity
	var want shard.Set
	all := shard.Range{To: parley.PartitionID(s.peers.Map().Partitions())}
	sets := map[parley.UserID]shard.Set{}
	for who := range s.unbadged {
		set := s.known[who.User].Partitions
		if set == nil {
			set = all.Set()
		}
		for p := range set.In(all) {
			want.Add(p)
		}
		users, sets[who.User] = append(users, who), set
	}
	in := func(r shard.Range) []parley.Identity {
		return slices.DeleteFunc(slices.Clone(users), func(who parley.Identity) bool { return !sets[who.User].Meets(r) })
	}
	for _, who := range users {
		delete(d.totals, who.User)
	}
	missing := ask(ctx, s, callBadges, want, in, func(r shard.Range, reply []uint64) {
		asked := in(r)
		for i, who := range asked {
			t, n, changes := d.totals[who.User], len(asked), time.Time{}
			if reply[2*n+i] != 0 {
				changes = time.UnixMicro(int64(reply[2*n+i]))
			}
			t.add(reply[i], reply[n+i] != 0, changes)
			d.totals[who.User] = t
		}
	})
	for _, who := range users {
		t := d.totals[who.User]
		for p := range missing.In(all) {
			t.partial = t.partial || sets[who.User].Has(p)
		}
		d.totals[who.User] = t
	}
}

// delay keeps a user's work for later, and reports whether there was room.
func (s *shards) delay(u parley.UserID, work *delay) bool {
	at := slot{u, work.conversation}
	d := s.delayed[at]
	if d == nil {
		if len(s.delayed) >= delayedMax {
			return false
		}
		d = &delay{due: time.Now().Add(delayPause)}
		s.delayed[at], s.queue = d, append(s.queue, at)
	}
	d.merge(&work.job)
	d.cause |= work.cause
	return true
}

// retry plans a page of the delayed work that is due, and returns how long until there is more.
func (p *Planner) retry(ctx context.Context) (time.Duration, error) {
	s := p.shards
	if s == nil || len(s.queue) == 0 {
		return time.Hour, nil
	}
	var users []parley.UserID
	var due []*delay
	for now := time.Now(); len(users) < pageSize && len(s.queue) > 0 && !s.delayed[s.queue[0]].due.After(now); s.queue = s.queue[1:] {
		users, due = append(users, s.queue[0].user), append(due, s.delayed[s.queue[0]])
		delete(s.delayed, s.queue[0])
	}
	s.fetch(ctx, users)
	var reviews []review
	for i, d := range due {
		if p.plan(ctx, &d.job, users[i:i+1]); d.cause != 0 {
			reviews = append(reviews, review{parley.Identity{Tenant: d.tenant, User: users[i]}, d.conversation, d.cause})
		}
	}
	p.reviewAll(ctx, reviews)
	err := p.flush(ctx)
	for i := 0; err != nil && i < len(due); i++ {
		s.delay(users[i], due[i])
	}
	if len(s.queue) == 0 {
		return time.Hour, err
	}
	return time.Until(s.delayed[s.queue[0]].due), err
}
