package verify

import (
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// This file decides what docs/internals/format/rooms.md adds to channels.

var (
	followerPermissions = []parley.Permission{parley.MaySend, parley.MayAttach, parley.MayEdit, parley.MayDelete}
	mutedInRooms        = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
)

func givesFollowers(kind parley.ConversationKind, p parley.Permission, role parley.Role) bool {
	return kind == parley.Channel && role == parley.RoleMember && slices.Contains(followerPermissions, p)
}

func (conv *Conversation) isRoom() bool {
	return givesFollowers(conv.Kind, parley.MaySend, conv.Controls.Permissions[parley.MaySend])
}

func (conv *Conversation) isOpen() bool {
	return conv.Controls.Public || slices.ContainsFunc(followerPermissions, func(p parley.Permission) bool {
		return givesFollowers(conv.Kind, p, conv.Controls.Permissions[p])
	})
}

func (conv *Conversation) hasRoomRules(u parley.UserID) bool {
	return conv.isOpen() || (conv.Members[u] == nil && conv.lastOwn[u] != 0)
}

// beginFollowing is follow that records the time of a first join.
func (m *Model) beginFollowing(c *Command, conv *Conversation, u parley.UserID) {
	if conv.Followers[u] == nil && conv.Members[u] == nil && m.allows(c, rules8) {
		conv.follower(u).joined = c.Time
	}
	conv.follow(u)
}

func (conv *Conversation) isNewcomer(u parley.UserID) bool {
	before := conv.Controls.JoinedBefore
	return !before.IsZero() && conv.follows(u) && conv.Followers[u].joined >= before.UnixMicro()
}

func (v controlChange) setsLimits() bool {
	return v != nil && (v[tagMaxLength] != nil || v[tagJoinedBefore] != nil)
}

// timeOrNone decodes 8 bytes, of which 0 is the zero time.
func timeOrNone(b []byte) time.Time {
	if micros := (&fields{b: b}).num(8); micros != 0 {
		return time.UnixMicro(int64(micros)).UTC()
	}
	return time.Time{}
}

func validTime(b []byte) bool {
	return len(b) == 8 && (&fields{b: b}).num(8) <= uint64(time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC).UnixMicro())
}

// roomLimits adds a row's limits to its controls, and checks its withdrawn permissions, on which no command depends.
func (f *fields) roomLimits(x *parley.Controls, kind parley.ConversationKind, limits, withdrawn []byte) {
	if limits != nil {
		r := &fields{b: limits}
		x.MaxLength = int(r.num(2))
		x.JoinedBefore = timeOrNone(r.b)
		f.require(kind == parley.Channel && validTime(r.b) && slices.Max(limits) > 0)
	}
	if withdrawn != nil {
		var lacking byte
		for _, p := range followerPermissions {
			if x.Permissions[p] != parley.RoleMember {
				lacking |= 1 << p
			}
		}
		f.require(kind == parley.Channel && len(withdrawn) == 1 && withdrawn[0] != 0 && withdrawn[0]&^lacking == 0)
	}
}

// setControls returns the sequence of the system message, if the change adds one. Segments store only such changes.
func (m *Model) setControls(c *Command, conv *Conversation, by parley.UserID, to parley.Controls) parley.Seq {
	was, wasOpen := conv.Controls, conv.isOpen()
	conv.Controls = to
	matters := was.Public != to.Public || was.SlowMode != to.SlowMode || was.Permissions != to.Permissions ||
		was.MaxLength != to.MaxLength || !was.JoinedBefore.Equal(to.JoinedBefore)
	stored := m.past && conv.Kind == parley.Channel && m.allows(c, rules7)
	if stored || (matters && (wasOpen || conv.isOpen())) {
		return conv.system(c, by)
	}
	return 0
}

// sendsAsFollower reports whether the rules of a room decide a send. Segments do not store who followed.
func (m *Model) sendsAsFollower(c *Command, b *Send) bool {
	conv := m.of(c, b.Conversation)
	if conv == nil || conv.Kind != parley.Channel || b.tagged.notice || conv.member(b.From) != nil || !m.allows(c, rules7) {
		return false
	}
	w, wasStaff := conv.Followers[b.From], conv.Members[b.From] != nil
	if m.past {
		return !wasStaff || !b.Imported
	}
	importsFormer := b.Imported && conv.isRoom() && !wasStaff && w != nil && !w.erased
	return importsFormer || (conv.follows(b.From) && conv.hasRoomRules(b.From))
}

// streamsOf returns the holder of a follower's streams, which is their place if they ever had a role.
func (conv *Conversation) streamsOf(u parley.UserID) *Member {
	if who := conv.Members[u]; who != nil {
		return who
	}
	if conv.writers[u] == nil {
		put(&conv.writers, u, &Member{})
	}
	return conv.writers[u]
}

func asFollower() *Member {
	return &Member{Role: parley.RoleMember, Belongs: []parley.SeqRange{{From: 1}}}
}

func (m *Model) followerRefusal(c *Command, conv *Conversation, b *Send) parley.Code {
	code := m.sendRefusal(c, conv, asFollower(), b)
	if code == parley.OK && b.streaming && !b.erased {
		return parley.NotAllowed
	}
	return code
}

// amender is Model.conversation for a command that changes a message. Followers can edit and delete.
func (m *Model) amender(c *Command, t *Target) (*Conversation, *Member) {
	edit, edits := c.Body.(*Edit)
	_, deletes := c.Body.(*Delete)
	conv, _ := m.following(c, t.Conversation, t.Actor)
	if conv != nil && conv.hasRoomRules(t.Actor) && (deletes || (edits && !edit.encrypted)) {
		return conv, asFollower()
	}
	return m.conversation(c, t.Conversation, t.Actor)
}

func (conv *Conversation) evictFollower(u parley.UserID) parley.Code {
	switch w := conv.Followers[u]; {
	case w == nil || w.erased || !conv.hasRoomRules(u):
	case w.Follows():
		return parley.NotAllowed
	default:
		w.erased = true
	}
	return parley.OK
}

// staffRefusal returns OK for the backend, and for staff who may change the ban.
func (b *Ban) staffRefusal(m *Model, c *Command, conv *Conversation) parley.Code {
	switch by, who := conv.member(b.actor), conv.member(b.User); {
	case b.actor.IsZero():
		return parley.OK
	case by == nil:
		return parley.NotMember
	case !conv.isOpen(), who != nil && who.Role >= by.Role, conv.isBanned(b.User, c.Time) && !conv.staffBans[b.User]:
		return parley.NotAllowed
	}
	return m.refusal(c, conv, b.actor, parley.MayRemoveMembers)
}

// followerFields reads the fields of a follower row, if its flags announce any.
func (f *fields) followerFields(w *Follower) {
	const hasFields, tagSends, tagRemoved, tagErased, tagJoined, tagHides, streamSize = 0x40, 1, 2, 3, 4, 5, 8 + 4 + 5 + 4
	if w.flags&hasFields == 0 {
		return
	}
	v := f.tagged(tagHides)
	w.hides = f.marker(v[tagHides])
	w.joined = int64((&fields{b: v[tagJoined]}).num(8))
	f.require(v[tagJoined] == nil || (len(v[tagJoined]) == 8 && w.joined != 0))
	w.flags, w.erased = w.flags&^hasFields, f.marker(v[tagErased])
	f.require(!f.marker(v[tagRemoved]) || !w.Follows())
	if v[tagSends] != nil {
		r := &fields{b: v[tagSends]}
		w.sends.own, w.sends.lastOwn = r.num(5), parley.Seq(r.num(5))
		w.sends.streams = make([]stream, min(len(r.b)/streamSize, streamsMax))
		r.part(&w.sends)
		f.require(len(w.sends.streams) > 0 && r.left(v[tagSends]) == nil)
	}
}

// followerSends compares the follower rows with the messages of those who never had a role.
func (j *judge) followerSends() {
	conv := j.conv
	for u := range conv.writers {
		if conv.Followers[u] == nil {
			j.flaw("%v has sent a message, but never followed the channel", u)
		}
	}
	for u, w := range conv.Followers {
		got, want := &w.sends, rowMember{}
		if who := conv.writers[u]; who != nil {
			want = rowMember{own: uint64(len(conv.own[u])), lastOwn: conv.lastOwn[u], streams: who.streams, forgotten: who.forgotten}
		}
		for i := range min(len(got.streams), len(want.streams)) {
			if conv.erased[want.streams[i].seq] {
				want.streams[i].hash = got.streams[i].hash // only the row still has it
			}
		}
		show := func(m *rowMember) string { return fmt.Sprint(m.own, m.lastOwn, m.streams, m.forgotten) }
		if show(got) != show(&want) || got.lastOwn > w.Read {
			j.flaw("follower %v has read up to %d and has the sends %s, but the messages give %s", u, w.Read, show(got), show(&want))
		}
	}
}
