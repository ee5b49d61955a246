package verify

import (
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// Follower is who follows a channel, or did, or has answered a message there.
type Follower struct {
	Read  parley.Seq
	Muted int64

	flags   uint8
	ordinal parley.Ordinal // at Read, as a row has it
	settled parley.Seq     // up to here it is not known any more what he answered
	reacted map[parley.Seq]string

	annotated ownAnnotations

	sends  rowMember // as a row has them: own, lastOwn and the streams
	erased bool
	hides  bool  // as a row has it
	joined int64 // the time of their first join, or 0
}

// Follows reports whether he does now.
func (w *Follower) Follows() bool { return w.flags&flagFollows != 0 }

// follows reports whether a user follows the channel.
func (conv *Conversation) follows(u parley.UserID) bool {
	w := conv.Followers[u]
	return w != nil && w.Follows()
}

// follower is a user's row, to change it.
func (conv *Conversation) follower(u parley.UserID) *Follower {
	w := conv.Followers[u]
	if w == nil {
		w = &Follower{reacted: make(map[parley.Seq]string)}
		conv.Followers[u] = w
	}
	return w
}

// follow has a user follow the channel. What was there before he has read.
func (conv *Conversation) follow(u parley.UserID) {
	w := conv.follower(u)
	w.flags, w.Muted, w.Read = flagFollows, 0, conv.last()
	if conv.isRoom() {
		w.Muted = mutedInRooms
	}
}

func (b *Follow) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, _, code := m.authorized(c, b.Conversation, b.Actor, parley.MayAddMembers)
	switch {
	case !b.Conversation.IsChannel():
		return 0, parley.BadRequest
	case code != parley.OK:
		return 0, code
	case conv.isBanned(b.User, c.Time) && conv.member(b.User) == nil:
		return 0, parley.NotAllowed
	}
	if conv.member(b.User) == nil && !conv.follows(b.User) {
		m.beginFollowing(c, conv, b.User)
	}
	return 0, parley.OK
}

func (m *Model) unfollow(c *Command, conv *Conversation, b *Remove) parley.Code {
	if b.Actor != b.Member {
		if _, _, code := m.authorized(c, b.Conversation, b.Actor, parley.MayRemoveMembers); code != parley.OK {
			return code
		}
	}
	if !conv.follows(b.Member) {
		return parley.NotMember
	}
	if b.Actor == b.Member && m.least(c, conv, parley.MayLeave) > parley.RoleMember && !conv.waivesLeaveRule(c) {
		return parley.NotAllowed
	}
	conv.Followers[b.Member].flags = 0
	return parley.OK
}

// staff gives who follows a channel a role, another one, or none any more.
func (m *Model) staff(c *Command, conv *Conversation, b *Role) (parley.Seq, parley.Code) {
	target := conv.member(b.Member)
	switch {
	case target == nil && !conv.follows(b.Member) && !m.past:
		return 0, parley.NotMember
	case target == nil && b.Role == parley.RoleMember, target != nil && target.Role == b.Role:
		return 0, parley.OK
	case b.Role == parley.RoleMember && conv.size() == 1 && !conv.BackendOwned:
		return 0, parley.NotAllowed
	case target == nil:
		if _, code := m.room(c, conv, []parley.UserID{b.Member}); code != parley.OK {
			return 0, code
		}
		seq, w := conv.system(c, b.Actor), conv.follower(b.Member)
		conv.join(b.Member, b.Role, seq)
		conv.date(c, b.Member, seq)
		conv.Members[b.Member].Muted, w.flags = w.Muted, 0
		if conv.size() == 1 {
			conv.handOver()
		}
		return seq, parley.OK
	case b.Role == parley.RoleMember:
		seq := conv.system(c, b.Actor)
		conv.end(target, seq)
		conv.handOver()
		conv.follow(b.Member)
		conv.Followers[b.Member].Muted = target.Muted
		return seq, parley.OK
	}
	target.Role = b.Role
	conv.handOver()
	return conv.system(c, b.Actor), parley.OK
}

// following finds a channel and who follows it, for what he does for himself.
func (m *Model) following(c *Command, id parley.ConversationID, u parley.UserID) (*Conversation, *Follower) {
	if conv := m.of(c, id); conv != nil && conv.follows(u) {
		return conv, conv.Followers[u]
	}
	return nil, nil
}

func (m *Model) markFollower(c *Command, k *Mark) parley.Code {
	conv, w := m.following(c, k.Conversation, k.User)
	if conv == nil {
		return parley.NotMember
	}
	if ordinal, _ := conv.count(k.User, conv.last()); k.Read > conv.last() || k.Ordinal > ordinal {
		return parley.BadRequest
	}
	if k.Read > w.Read {
		w.Read = k.Read
		w.flags &^= flagUnread
	}
	return parley.OK
}

func (m *Model) preferFollower(c *Command, b *Prefer) parley.Code {
	conv, w := m.following(c, b.Conversation, b.User)
	if conv == nil {
		return parley.NotMember
	}
	flag := uint8(0)
	switch b.What {
	case 1:
		w.Muted = int64(b.Value)
		return parley.OK
	case 2:
		flag = flagUnread
	case 3:
		flag = flagArchived
	case 4:
		flag = flagPinned
	default:
		return parley.BadRequest
	}
	w.flags &^= flag
	w.flags |= flag * uint8(b.Value)
	return parley.OK
}

// reactedMax bounds the reactions that are remembered of a user.
const reactedMax = 200

// reactInChannel counts an emoji, in place of the one that he gave before.
func (m *Model) reactInChannel(c *Command, b *React) parley.Code {
	conv := m.of(c, b.Conversation)
	if conv == nil || conv.member(b.Actor) == nil && !conv.follows(b.Actor) {
		return parley.NotMember
	}
	if b.Seq == 0 || b.Seq > conv.last() || !b.Kind.BySender() {
		return parley.BadRequest
	}
	if code := m.refusal(c, conv, b.Actor, parley.MayReact); code != parley.OK {
		return code
	}
	had, counts := "", map[string]int(nil)
	if w := conv.Followers[b.Actor]; w != nil {
		if b.Seq <= w.settled {
			return parley.TooLate
		}
		had = w.reacted[b.Seq]
	}
	if a := conv.Amendments[b.Seq]; a != nil {
		counts = a.Counts
	}
	switch {
	case conv.IsGone(b.Seq):
		return parley.TooLate
	case had == b.Emoji:
		return parley.OK
	case b.Emoji != "" && (len(counts) == 64 && counts[b.Emoji] == 0 || !conv.fits(b.Seq, amendedTogether+len(b.Emoji))):
		return parley.TooLarge
	}
	conv.countEmoji(b.Seq, had, -1)
	conv.countEmoji(b.Seq, b.Emoji, 1)
	conv.follower(b.Actor).remember(b.Seq, b.Emoji)
	return parley.OK
}

// countEmoji counts one up or down; none is not counted.
func (conv *Conversation) countEmoji(s parley.Seq, emoji string, by int) {
	if emoji == "" {
		return
	}
	counts := conv.amendment(s).Counts
	if counts[emoji] += by; counts[emoji] == 0 {
		delete(counts, emoji)
	}
}

// remember notes what he answers a message with. The oldest is forgotten where there are
// too many.
func (w *Follower) remember(s parley.Seq, emoji string) {
	if emoji == "" {
		delete(w.reacted, s)
		return
	}
	if w.reacted[s] = emoji; len(w.reacted) > reactedMax {
		w.settled = slices.Min(slices.Collect(maps.Keys(w.reacted)))
		delete(w.reacted, w.settled)
	}
}
