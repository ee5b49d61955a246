package extract

import (
	"context"
	"iter"
	"sort"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Member is a current member or follower.
type Member struct {
	User parley.UserID
	Role parley.Role
	Read parley.Seq

	Gaps   []parley.SeqRange // when they did not belong. The last has no To while they block the peer
	Hidden []parley.SeqRange // what they have deleted for themselves

	Reactions []rules.Reacted // in a channel, whose messages have only counts

	MutedUntil, SilencedUntil                     time.Time
	Archived, Pinned, MarkedUnread, ReadConcealed bool
}

// Members yields the members and followers whose IDs are above one, in ascending order.
func (c *Conversation) Members(ctx context.Context, after parley.UserID) iter.Seq2[*Member, error] {
	return func(yield func(*Member, error) bool) {
		var followers []engine.Listed
		var err error
		if c.id.IsChannel() {
			followers, err = c.engine.Conversations(ctx, parley.UserID(c.id))
		}
		if err != nil {
			yield(nil, err)
			return
		}
		for u, more := c.nextUser(followers, after); more; u, more = c.nextUser(followers, u) {
			m, err := c.member(ctx, u)
			if (m != nil || err != nil) && !yield(m, err) {
				return
			}
		}
	}
}

// nextUser returns the lowest ID above one, of those who have a role or follow. Both lists are sorted.
func (c *Conversation) nextUser(followers []engine.Listed, after parley.UserID) (next parley.UserID, found bool) {
	i := sort.Search(len(followers), func(i int) bool { return rules.CompareUsers(parley.UserID(followers[i].Conversation), after) > 0 })
	for ; i < len(followers) && !found; i++ {
		next, found = parley.UserID(followers[i].Conversation), !followers[i].Left
	}
	_, place, isPlaced := c.Row.Find(after)
	if isPlaced {
		place++
	}
	for ; place < c.Row.Members(); place++ {
		m := c.Row.Place(place)
		if found && rules.CompareUsers(next, m.User()) <= 0 {
			break
		}
		if m.Role() != 0 {
			return m.User(), true
		}
	}
	return next, found
}

// member returns nil for a follower who has just left.
func (c *Conversation) member(ctx context.Context, u parley.UserID) (_ *Member, err error) {
	out := &Member{User: u, SilencedUntil: c.ifFuture(c.Row.SilencedUntil(u, c.now.UnixMicro()))}
	m := c.Row.Member(u)
	if c.id.IsChannel() {
		follower, err := companion(ctx, c, rules.FollowerOf(c.id, u), rules.DecodeFollower)
		if err != nil || (m.None() && !follower.Follows()) {
			return nil, err
		}
		if m.None() {
			m = c.Row.Following(u, &follower)
		}
		out.Reactions = follower.Reacted
	}
	if m.Flag(rules.FlagHides) {
		out.Hidden, err = companion(ctx, c, rules.HiddenOf(c.id, u), rules.DecodeHidden)
	}
	out.Role, out.Read, out.MutedUntil = m.Role(), m.Read(), c.ifFuture(m.Muted())
	out.Archived, out.Pinned, out.MarkedUnread = m.Flag(rules.FlagArchived), m.Flag(rules.FlagPinned), m.Flag(rules.FlagUnread)
	out.ReadConcealed, out.Gaps = m.Flag(rules.FlagConcealed), gaps(m.Belongs(), c.Row.Floor()+1)
	return out, err
}

func (c *Conversation) ifFuture(micros int64) time.Time {
	if micros <= c.now.UnixMicro() {
		return time.Time{}
	}
	return rules.TimeOf(min(micros, rules.LastTime.UnixMicro()))
}

// gaps returns the sequences from next on that no interval has.
func gaps(intervals []parley.SeqRange, next parley.Seq) (list []parley.SeqRange) {
	for _, r := range intervals {
		if r.From == rules.NoSeq && r.To >= next { // one block has ended after r.To, and another has begun
			list, next = append(list, parley.SeqRange{From: next, To: r.To}), r.To+1
		}
		if r.From == rules.NoSeq || (r.To != 0 && (r.Empty() || r.To < next)) {
			continue
		}
		if r.From > next {
			list = append(list, parley.SeqRange{From: next, To: r.From - 1})
		}
		if r.To == 0 {
			return list
		}
		next = r.To + 1
	}
	return append(list, parley.SeqRange{From: next})
}

// IsMember reports whether a user is a member or follower.
func (c *Conversation) IsMember(ctx context.Context, u parley.UserID) (bool, error) {
	if isMember := !c.Row.Member(u).None(); isMember || !c.id.IsChannel() {
		return isMember, nil
	}
	follower, err := companion(ctx, c, rules.FollowerOf(c.id, u), rules.DecodeFollower)
	return follower.Follows(), err
}
