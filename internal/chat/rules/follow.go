package rules

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A channel has those who follow it in companions, one each, and those with a role in its
// row like a group: so a message costs the same whatever their number. Who follows stands
// on a list too, that of a user with the channel's id: companions do not say whose they are.

// Follower is the row of somebody who follows a channel, or did:
//
//	'f'  flags (1)  muted until (8)  changed (8)  read (5)  ordinal at read (5)
//	version (5)  settled (5)  [fields]  reactions, each sequence (5) and emoji (text)
//
// Its version is added to the channel's; of who left it is the whole one with which he
// did. The reactions are those to the newest messages, in their order; to the ones up to
// settled he can react no more.
type Follower struct {
	Flags   uint8
	muted   int64
	changed int64
	read    parley.Seq
	ordinal parley.Ordinal
	Version parley.Version
	settled parley.Seq
	Reacted []Reacted

	Annotated          []OwnAnnotation
	annotationsSettled parley.Seq

	sends           sends
	removed, erased bool
	hides           bool  // they have hidden messages, and no place
	joined          int64 // when they first followed the channel, if that was under Version8; otherwise 0
}

// Reacted is a follower's reaction to one message.
type Reacted struct {
	Seq   parley.Seq
	Emoji string
}

// FlagFollows is there while he follows. Who left, and who has a role now, has a row all
// the same.
const FlagFollows uint8 = 1 << 7

// ReactedMax bounds the reactions that are remembered. It decided the log, so it never
// changes.
const ReactedMax = 200

// FollowerOf returns the ID of the companion that stores a Follower.
func FollowerOf(c parley.ConversationID, u parley.UserID) parley.ConversationID {
	return CompanionID(rowFollower, c, u)
}

func (f *Follower) encode() []byte {
	b := AppendU64(AppendU64([]byte{rowFollower, f.Flags}, uint64(f.muted)), uint64(f.changed))
	b = append40(append40(append40(append40(b, uint64(f.read)), uint64(f.ordinal)), uint64(f.Version)), uint64(f.settled))
	b = f.appendFields(b)
	for _, r := range f.Reacted {
		b = AppendText(append40(b, uint64(r.Seq)), r.Emoji)
	}
	return f.appendAnnotated(b)
}

// DecodeFollower reads the row of a FollowerOf companion.
func DecodeFollower(b []byte) (f Follower, err error) {
	d := Decoder{Rest: b}
	what := d.U8()
	f = Follower{
		Flags: d.U8(), muted: int64(d.U64()), changed: int64(d.U64()), read: parley.Seq(d.u40()), ordinal: parley.Ordinal(d.u40()),
		Version: parley.Version(d.u40()), settled: parley.Seq(d.u40()),
	}
	f.readFields(&d)
	last := f.settled
	for len(d.Rest) > 0 && !d.Bad {
		seq := parley.Seq(d.u40())
		if seq == 0 {
			f.readAnnotated(&d)
			break
		}
		r := Reacted{seq, d.Text()}
		d.Bad = d.Bad || r.Seq <= last
		f.Reacted, last = append(f.Reacted, r), r.Seq
	}
	if what != rowFollower || d.Bad || f.Flags&^(memberFlags|FlagFollows) != 0 {
		return Follower{}, fmt.Errorf("%w: invalid follower row (%d bytes, type %x)", engine.ErrCorrupt, len(b), what)
	}
	return f, nil
}

// Follows reports whether the user follows the channel now.
func (f *Follower) Follows() bool { return f.Flags&FlagFollows != 0 }

// Changed returns the time of the follower's last own change.
func (f *Follower) Changed() int64 { return f.changed }

// following is a follower's row on its way through apply.
type following struct {
	at *engine.Conversation // nil where it is to be made
	id parley.ConversationID
	Follower
}

func followingOf(tx *engine.Tx, c parley.ConversationID, u parley.UserID) *following {
	f := &following{id: FollowerOf(c, u)}
	f.at = tx.Conversation(f.id)
	if f.at != nil {
		f.Follower, _ = DecodeFollower(f.at.Row()) // CheckConversation has read it
	}
	return f
}

func (f *following) store(tx *engine.Tx) {
	row := f.encode()
	if f.at == nil {
		f.at = tx.Create(f.id, row)
		return
	}
	copy(tx.Resize(f.at, len(row)), row)
}

// follow has a user follow a channel, as one of its staff decides.
func (m *Machine) follow(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, who := d.Conversation(), d.User(), d.User()
	if !d.Whole() || !id.IsChannel() {
		return refuse(parley.BadRequest)
	}
	at, by, code := authorized(tx, c, id, actor, parley.MayAddMembers)
	if code != parley.OK {
		return refuse(code)
	}
	if !by.Row.Member(who).None() {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	if anyBanned(tx, id, who) {
		return refuse(parley.NotAllowed)
	}
	return m.begin(tx, c, at, by.Row, who)
}

// joinChannel has a user follow a channel who has the secret of an invitation code.
func (m *Machine) joinChannel(tx *engine.Tx, c *engine.Command, at *engine.Conversation, who parley.UserID, secret [16]byte) engine.Result {
	row, f := Conversation(at.Row()), followingOf(tx, at.ID(), who)
	switch {
	case f.Follows():
		return engine.Result{Repeat: true, Version: row.Version() + f.Version}
	case !row.Admits(secret, tx.Time()), row.Present() == 0 && !row.BackendOwned() && enabled(tx, Version2): // it has no owner
		return refuse(parley.BadInvite)
	case row.controlFlag(controlFrozenByBackend):
		return refuse(parley.Frozen)
	case row.Full() || anyBanned(tx, at.ID(), who):
		return refuse(parley.NotAllowed)
	}
	if n := row.FindInvite(secret, tx.Time()); n >= 0 {
		row = replace(tx, at, row.used(n))
	}
	return m.begin(tx, c, at, row, who)
}

// begin has a user follow a channel. What was there before counts as read.
func (m *Machine) begin(tx *engine.Tx, c *engine.Command, at *engine.Conversation, row Conversation, who parley.UserID) engine.Result {
	f := followingOf(tx, at.ID(), who)
	if f.Follows() {
		return engine.Result{Repeat: true, Version: row.Version() + f.Version}
	}
	f.Flags, f.muted, f.removed = FlagFollows, 0, false
	if f.at == nil && enabled(tx, Version8) { // in any channel, because a room can be closed during a raid
		f.joined = tx.Time()
	}
	if row.Room() {
		f.muted = mutedAlways
	}
	f.read, f.ordinal = at.Last(), row.Ordinal()
	f.Version -= min(f.Version, row.Version()) // the sum is above the one with which he left
	row = tx.Alter(at)
	row.setFollowers(row.Followers() + 1)
	tx.Touch(parley.UserID(at.ID()), parley.ConversationID(who), 0)
	return m.followed(tx, c, at.ID(), who, row, f)
}

// followed ends a change that one follower alone sees.
func (m *Machine) followed(
	tx *engine.Tx, c *engine.Command, id parley.ConversationID, who parley.UserID, row Conversation, f *following,
) engine.Result {
	f.Version++
	f.changed = tx.Time()
	version := row.Version() + f.Version
	if f.Follows() {
		touch(tx, id, row.Following(who, &f.Follower))
	} else {
		f.Version = version
		tx.Leave(who, id)
	}
	f.store(tx)
	m.tell(tx, Told{Conversation: id, Version: version, command: c, only: who, Follows: f.Follows(), Removed: f.removed}, row)
	return engine.Result{Version: version}
}

// unfollow ends the following of a user: his own decision, or that of one of the staff.
// It is not ok where who has a role.
func (m *Machine) unfollow(
	tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor, who parley.UserID, afterBlock bool,
) (r engine.Result, ok bool) {
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return refuse(parley.NotMember), true
	}
	if !row.Member(who).None() {
		return r, false
	}
	f := followingOf(tx, id, who)
	if actor != who {
		_, by, ok := actorIn(tx, c, id, actor)
		if !ok {
			return refuse(parley.NotMember), true
		}
		if code := by.Refusal(parley.MayRemoveMembers, tx.Time()); code != parley.OK {
			return refuse(code), true
		}
	}
	if !f.Follows() {
		return refuse(parley.NotMember), true
	}
	if actor == who && row.forbidsLeaving(who, afterBlock) {
		return refuse(parley.NotAllowed), true
	}
	row = tx.Alter(at)
	row.setFollowers(row.Followers() - 1)
	f.Flags, f.removed = 0, actor != who && row.Open()
	tx.Leave(parley.UserID(id), parley.ConversationID(who))
	return m.followed(tx, c, id, who, row, f), true
}

// flagsKept are the flags of one who follows a channel that stay when he gets a role, and
// the reverse.
const flagsKept = FlagArchived | FlagPinned

// staff gives somebody who follows a channel a role, another one, or none any more. One
// there always is.
func (m *Machine) staff(
	tx *engine.Tx, c *engine.Command, at *engine.Conversation, row Conversation, who parley.UserID, role parley.Role, dated bool,
) engine.Result {
	id := at.ID()
	f, target := followingOf(tx, id, who), row.Member(who)
	switch {
	case target.None() && !f.Follows():
		return refuse(parley.NotMember)
	case target.None() && role == parley.RoleMember, !target.None() && target.Role() == role:
		return engine.Result{Repeat: true, Version: row.Version()}
	case role == parley.RoleMember && row.Present() == 1 && !row.BackendOwned():
		return refuse(parley.NotAllowed)
	}
	if target.None() {
		if _, code := m.room(tx, row, []parley.UserID{who}); code != parley.OK {
			return refuse(code)
		}
	}
	seq := tx.Link(at, row.Ordinal())
	switch {
	case target.None():
		row = Conversation(at.Row()).joinedDated([]parley.UserID{who}, seq, dated)
		row = replace(tx, at, row.Member(who).withReadSends(f.sends).Row)
		target = row.Member(who)
		target.setMuted(f.muted)
		target.setRole(role)
		target.SetFlag(f.Flags&flagsKept, true)
		if f.hides {
			target.SetFlag(FlagHides, true)
		}
		if row.Present() == 1 { // the backend repairs a channel without an owner
			row.handOver()
		}
		row.setFollowers(row.Followers() - 1)
		row.setVersion(row.Version() + f.Version) // his own does not fall
		f.Flags, f.Version, f.sends, f.hides = 0, 0, sends{}, false
		f.store(tx)
		tx.Leave(parley.UserID(id), parley.ConversationID(who))
	case role == parley.RoleMember:
		target = target.in(tx.Alter(at))
		f.Flags = FlagFollows | target.Row[target.At+atFlags]&flagsKept
		f.muted, f.read, f.ordinal = target.Muted(), seq, row.Ordinal()
		f.store(tx)
		target.end(seq)
		row = target.Row
		row.handOver()
		row.setFollowers(row.Followers() + 1)
		tx.Touch(parley.UserID(id), parley.ConversationID(who), 0)
	default:
		target = target.in(tx.Alter(at))
		target.setRole(role)
		row = target.Row
		row.handOver()
	}
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c, also: who, regrouped: true})
}

// markFollowing raises the read watermark of one who follows a channel. Delivered is
// not kept.
func (m *Machine) markFollowing(tx *engine.Tx, c *engine.Command, at *engine.Conversation, k *Mark) engine.Result {
	if at == nil {
		return refuse(parley.NotMember)
	}
	row, f := Conversation(at.Row()), followingOf(tx, at.ID(), k.User)
	switch {
	case !f.Follows():
		return refuse(parley.NotMember)
	case k.Read > at.Last() || k.Ordinal > row.Ordinal():
		return refuse(parley.BadRequest)
	case k.Read <= f.read:
		return engine.Result{Repeat: true, Version: row.Version() + f.Version}
	}
	f.read, f.ordinal = k.Read, k.Ordinal
	f.Flags &^= FlagUnread
	emitRead(tx, k, row)
	return m.followed(tx, c, at.ID(), k.User, row, f)
}

// preferFollowing changes what one who follows a channel sees for himself.
func (m *Machine) preferFollowing(
	tx *engine.Tx, c *engine.Command, at *engine.Conversation, id parley.ConversationID, who parley.UserID, p preference,
) engine.Result {
	if at == nil {
		return refuse(parley.NotMember)
	}
	row, f := Conversation(at.Row()), followingOf(tx, id, who)
	switch {
	case !f.Follows():
		return refuse(parley.NotMember)
	case p.what == PreferBlock:
		return refuse(parley.BadRequest)
	case p.held(f.muted, f.Flags):
		return engine.Result{Repeat: true, Version: row.Version() + f.Version}
	case p.what == PreferMute:
		f.muted = int64(p.value)
	default:
		f.Flags &^= preferFlags[p.what]
		if p.value == 1 {
			f.Flags |= preferFlags[p.what]
		}
	}
	return m.followed(tx, c, id, who, row, f)
}

// reactInChannel answers a message of a channel with an emoji. Of all who do, the
// message has the counts alone, and nobody else is told.
func (m *Machine) reactInChannel(tx *engine.Tx, c *engine.Command, t *Target, emoji string) engine.Result {
	at, row := conversationIn(tx, c, t.Conversation)
	if at == nil {
		return refuse(parley.NotMember)
	}
	f, staff := followingOf(tx, t.Conversation, t.Actor), row.Member(t.Actor)
	switch {
	case !f.Follows() && staff.None():
		return refuse(parley.NotMember)
	case t.Seq == 0 || t.Seq > at.Last() || !t.Kind.BySender():
		return refuse(parley.BadRequest)
	case row.Full():
		return refuse(parley.NotAllowed)
	}
	role := parley.RoleMember
	if !staff.None() {
		role = staff.Role()
	}
	if code := row.refusal(t.Actor, role, parley.MayReact, tx.Time()); code != parley.OK {
		return refuse(code)
	}
	if row.isNewcomer(&f.Follower) {
		return refuse(parley.NotAllowed)
	}
	x := changeOf(tx, t.Conversation, t.Seq)
	i, was := slices.BinarySearchFunc(f.Reacted, t.Seq, func(r Reacted, s parley.Seq) int { return int(r.Seq) - int(s) })
	switch {
	case t.Seq <= f.settled || x.gone(t.Seq):
		return refuse(parley.TooLate)
	case !was && emoji == "", was && f.Reacted[i].Emoji == emoji:
		return engine.Result{Repeat: true, Version: row.Version() + f.Version}
	case emoji != "" && !(x.countable(emoji) && x.fits(AmendedTogether+len(emoji))):
		return refuse(parley.TooLarge)
	}
	if was {
		x.count(f.Reacted[i].Emoji, -1)
		f.Reacted = slices.Delete(f.Reacted, i, i+1)
	}
	if emoji != "" {
		x.count(emoji, 1)
		f.Reacted = slices.Insert(f.Reacted, i, Reacted{t.Seq, emoji})
		if len(f.Reacted) > ReactedMax {
			f.settled = f.Reacted[0].Seq
			f.Reacted = slices.Delete(f.Reacted, 0, 1)
		}
	}
	x.Version = row.Version() + 1 // devices learn it with the next change
	m.tellTotals(tx, t, &x, row)
	return m.countedInChannel(tx, c, t, &x, f)
}

// countedInChannel stores a message's new counts and the actor's row, and notifies only the actor.
func (m *Machine) countedInChannel(tx *engine.Tx, c *engine.Command, t *Target, x *change, f *following) engine.Result {
	at, row := conversationIn(tx, c, t.Conversation)
	staff := row.Member(t.Actor)
	x.Kind = t.Kind
	if row[atRowFlags]&flagAnswered == 0 {
		row = tx.Alter(at)
		row[atRowFlags] |= flagAnswered
	}
	x.store(tx, false)
	if !staff.None() {
		f.store(tx)
		return m.preferred(tx, t.Conversation, staff.in(tx.Alter(at)), c)
	}
	return m.followed(tx, c, t.Conversation, t.Actor, row, f)
}

// countable reports whether there is room for an emoji among the counts.
func (a *AmendedMessage) countable(emoji string) bool {
	return len(a.Counts) < EmojisMax || slices.ContainsFunc(a.Counts, func(r parley.Reaction) bool { return r.Emoji == emoji })
}

// count counts an emoji up or down.
func (a *AmendedMessage) count(emoji string, by int) {
	i := slices.IndexFunc(a.Counts, func(r parley.Reaction) bool { return r.Emoji == emoji })
	if i < 0 {
		a.Counts = append(a.Counts, parley.Reaction{Emoji: emoji, Count: by})
		return
	}
	a.Counts[i].Count += by
	if a.Counts[i].Count == 0 {
		a.Counts = slices.Delete(a.Counts, i, i+1)
	}
}

// Following is the place of one who follows a channel, in a row that holds him alone: for
// readers, who then need not know the difference. There left says how much of the version
// is his own.
func (c Conversation) Following(u parley.UserID, f *Follower) Member {
	alone := append(make(Conversation, 0, c.Places()+memberSize+IntervalSize), c[:c.Places()]...)
	clear(alone[atMembers : atPresent+2])
	alone[atRowFlags] |= flagAlone
	if c.isNewcomer(f) {
		alone = alone.withField(fieldNewcomer, present)
	}
	alone = alone.joined([]parley.UserID{u}, 0)
	alone.setPresent(c.Present())
	alone.setVersion(c.Version() + f.Version)
	alone.setChanged(max(c.Changed(), f.changed))
	m := alone.Member(u)
	m.setLeft(f.Version)
	m.Row[m.At+atFlags] = f.Flags &^ FlagFollows
	if place, _, ok := c.Find(u); f.hides || (ok && place.Flag(FlagHides)) {
		m.SetFlag(FlagHides, true)
	}
	m.setMuted(f.muted)
	m.setDelivered(f.read)
	m.setRead(f.read, f.ordinal, 0)
	if place, _, ok := c.Find(u); ok && c.Open() {
		return m.withReadSends(place.sends())
	}
	return m.withReadSends(f.sends)
}

// Recount is where it must be looked up how many messages were deleted that the member has
// not read: of who follows a channel no row says it. Else it is from 0.
func (m Member) Recount() (r parley.SeqRange) {
	if m.Row.Alone() && m.Row.NewestDeleted() > m.Read() {
		r = parley.SeqRange{From: m.Read() + 1, To: m.Row.NewestDeleted()}
	}
	return r
}
