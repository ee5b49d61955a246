package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A room is a channel whose followers can send. docs/internals/format/rooms.md is the specification.
// Only Version7 accepts the controls of a room, so the code that depends on them checks no version.

// FollowerPermissions are those that a channel can give to its followers, beyond the defaults.
const FollowerPermissions parley.Permissions = 1<<parley.MaySend | 1<<parley.MayAttach | 1<<parley.MayEdit | 1<<parley.MayDelete

// mutedAlways is the start of the year 9999, in microseconds. Apps show it as a mute without an end.
const mutedAlways = 253_370_764_800_000_000

// Room reports whether the conversation is a channel whose followers can send.
func (c Conversation) Room() bool {
	return c.Kind() == parley.Channel && c.least(parley.MaySend) == parley.RoleMember
}

// Public reports whether any user of the tenant can follow the channel.
func (c Conversation) Public() bool { return c.controlFlag(controlPublic) }

// Open reports whether the conversation is a channel that is public, or gives its followers one of FollowerPermissions.
func (c Conversation) Open() bool { return c.extended() && opens(c.Kind(), c.Controls()) }

func opens(kind parley.ConversationKind, x parley.Controls) bool {
	if kind != parley.Channel {
		return false
	}
	for p, role := range x.Permissions {
		if role == parley.RoleMember && FollowerPermissions.Has(parley.Permission(p)) {
			return true
		}
	}
	return x.Public
}

// Admits reports whether the secret of an invitation code is valid. A public channel accepts the secret of zeros.
func (c Conversation) Admits(secret [16]byte, now int64) bool {
	return c.FindInvite(secret, now) >= 0 || (secret == [16]byte{} && c.Public())
}

// announces reports whether a change of controls adds a system message, from which followers learn that their state is stale.
func announces(kind parley.ConversationKind, before, now parley.Controls) bool {
	affectsFollowers := before.Public != now.Public || before.SlowMode != now.SlowMode || before.Permissions != now.Permissions ||
		before.MaxLength != now.MaxLength || !before.JoinedBefore.Equal(now.JoinedBefore)
	return affectsFollowers && (opens(kind, before) || opens(kind, now))
}

// showControl uses a type of event that released apps show as a change of the permissions.
func showControl(d Decoder) (parley.Event, bool) {
	d.fields(validControlChange)
	return parley.Event{Type: parley.EventPolicy, Policy: parley.OpenHistory}, d.Whole()
}

// hasRoomRules reports whether the permissions decide a follower's writes. Otherwise they count as a stranger's.
// A follower who has written keeps these rules, so that their resend is still recognised after the room has closed.
func (c Conversation) hasRoomRules(f *Follower) bool { return f.sends.last != 0 || c.Open() }

// SendingFollower returns the author of a send who has no role in a channel, or none if the rules of a room do not apply.
func (c Conversation) SendingFollower(f *Follower, body []byte) Member {
	u := parley.UserID(body[16:])
	_, what := peekExtras(body)
	importsFormer := what&extraImported != 0 && c.MayImportFormer(u, f)
	if importsFormer || (f.Follows() && c.hasRoomRules(f)) {
		return c.Following(u, f)
	}
	return Member{}
}

// MayImportFormer reports whether a room takes imports from the user of a follower row, even if they have left.
// ImportedAuthor decides for former staff.
func (c Conversation) MayImportFormer(u parley.UserID, f *Follower) bool {
	_, _, placed := c.Find(u)
	return c.Room() && !placed && !f.erased
}

// sendFollowing is send for a user without a role in a channel. It reports false if the rules of a room do not apply.
func (m *Machine) sendFollowing(tx *engine.Tx, c *engine.Command, at *engine.Conversation) (engine.Result, bool) {
	from, stream, number, kind := SendOf(c.Body)
	row, f := Conversation(at.Row()), followingOf(tx, at.ID(), from)
	sender := row.SendingFollower(&f.Follower, c.Body)
	if f.at == nil || sender.None() {
		return engine.Result{}, false
	}
	x, content, ok := ContentOf(c.Body)
	if !ok || !kind.BySender() || number == 0 || x.ReplyTo > at.Last() || (x.Streaming && !IsPlaceholder(kind, &x, content)) {
		return refuse(parley.BadRequest), true
	}
	if r := sender.Streams().Decide(stream, number, SendHash(c.Body)); r.Code != parley.OK || r.Repeat {
		r.Version = row.Version()
		return r, true
	}
	switch code := sender.SendRefusal(kind, &x, tx.Time()); {
	case len(content)+len(x.Card) > int(m.obeyed(tx).BodyMax):
		return refuse(parley.TooLarge), true
	case row.Full():
		return refuse(parley.NotAllowed), true
	case code != parley.OK:
		return refuse(code), true
	}
	return m.storeFollowing(tx, c, at, f, sender.sends(), &x), true
}

// storeFollowing adds a follower's message, which raises their read watermark. before is what they have sent so far.
func (m *Machine) storeFollowing(
	tx *engine.Tx, c *engine.Command, at *engine.Conversation, f *following, before sends, x *parley.Extras,
) engine.Result {
	id, from, ordinal := at.ID(), parley.UserID(c.Body[16:]), Conversation(at.Row()).Ordinal()+1
	seq := tx.Link(at, ordinal)
	row := Conversation(tx.Alter(at))
	row.setOrdinal(ordinal)
	row.setActive(tx.Time())
	if place, _, ok := row.Find(from); ok {
		place.SetFlag(flagTookPart, true)
		replace(tx, at, place.withSends(before.with(c.Body, seq)).Row)
	} else {
		f.sends = before.with(c.Body, seq)
	}
	f.read, f.ordinal = seq, ordinal
	f.Flags &^= FlagUnread
	f.store(tx)
	if x.Quiet {
		readQuietly(tx, at, from, seq, true)
	}
	row = schedule(tx, at, noteMentions(tx, at, from, seq, x), m.obeyed(tx).Retention)
	m.changed(tx, id, row)
	told := Told{Conversation: id, Version: row.Version(), command: c}
	if !x.Quiet {
		told.Seq, told.Ordinal = seq, ordinal
	}
	m.tell(tx, told, row)
	if f.Follows() { // their state
		m.tell(tx, Told{Conversation: id, Version: row.Version() + f.Version, command: c, only: from, Follows: true}, row)
	}
	return engine.Result{Seq: seq, Version: row.Version()}
}

// amendingFollower returns the actor of an edit or a deletion who has no role, or none if the rules of a room do not apply.
func amendingFollower(tx *engine.Tx, c *engine.Command, row Conversation, t *Target) Member {
	if !t.Conversation.IsChannel() || commands[c.Kind].load&loadOwnFollower == 0 {
		return Member{}
	}
	if f := followingOf(tx, t.Conversation, t.Actor); f.Follows() && row.hasRoomRules(&f.Follower) {
		return row.Following(t.Actor, &f.Follower)
	}
	return Member{}
}

// evictFollower is evict for a user who has no place in a channel's row.
func evictFollower(tx *engine.Tx, id parley.ConversationID, row Conversation, u parley.UserID) engine.Result {
	f := followingOf(tx, id, u)
	switch {
	case f.at == nil || f.erased || !row.hasRoomRules(&f.Follower):
		return engine.Result{Repeat: true, Version: row.Version()}
	case f.Follows():
		return refuse(parley.NotAllowed)
	}
	f.erased = true
	f.store(tx)
	return engine.Result{Version: row.Version()}
}
