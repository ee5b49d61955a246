package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// SilencesMax is how many users of a conversation can be silenced at once. It is part of the rules.
const SilencesMax = 500

func (c Conversation) silences() userValues { return c.fields().get(fieldSilences) }

// SilencedUntil returns the end of a user's silence, or 0 if they have none at the given time.
func (c Conversation) SilencedUntil(u parley.UserID, now int64) int64 {
	if until := c.silences().get(u); until > now {
		return until
	}
	return 0
}

// Silenced returns the users whose silence has not ended at the given time.
func (c Conversation) Silenced(now int64) (users []parley.UserID) {
	list := c.silences()
	for i := range list.len() {
		if u, until := list.at(i); until > now {
			users = append(users, u)
		}
	}
	return users
}

// silence stops a member or follower from writing: conversation (16) actor (16) user (16) until (8).
// An end of 0 lifts it, also for a user who has left. Only the backend can change a silence that it has set.
func (m *Machine) silence(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, user, until := d.Conversation(), d.User(), d.User(), int64(d.U64())
	inThePast := until != 0 && until <= tx.Time()
	if !d.Whole() || inThePast {
		return refuse(parley.BadRequest)
	}
	at, by, code := controller(tx, c, id, actor, parley.MaySilence)
	if code != parley.OK {
		return refuse(code)
	}
	target, follows := by.Row.Member(user), id.IsChannel() && followingOf(tx, id, user).Follows()
	list := by.Row.silences().with(user, until, endsAfter(tx.Time()))
	ofBackend, backendUntil := userValues(by.Row.fields().get(fieldBackendSilences)), int64(0)
	protected := ofBackend.get(user) > tx.Time()
	if actor.IsZero() {
		backendUntil = until
	}
	switch {
	case target.None() && !follows && until != 0 && !silencesFormer(tx, id, by.Row, user):
		return refuse(parley.NotMember)
	case !target.None() && target.Role() >= by.rank(), protected && !actor.IsZero():
		return refuse(parley.NotAllowed)
	case by.Row.SilencedUntil(user, tx.Time()) == until && protected == (backendUntil != 0):
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	case list.len() > SilencesMax:
		return refuse(parley.TooLarge)
	}
	ofBackend = ofBackend.with(user, backendUntil, endsAfter(tx.Time()))
	row := replace(tx, at, by.Row.withField(fieldSilences, list).withField(fieldBackendSilences, ofBackend))
	m.changed(tx, id, row)
	if follows || !target.None() {
		m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c, only: user, Follows: follows}, row)
	}
	return engine.Result{Version: row.Version()}
}

// silencesFormer reports whether a user who is no member or follower can be silenced, because they were one and can return.
func silencesFormer(tx *engine.Tx, id parley.ConversationID, row Conversation, u parley.UserID) bool {
	_, _, placed := row.Find(u)
	return enabled(tx, Version8) && (placed || (id.IsChannel() && followingOf(tx, id, u).at != nil))
}

func silenceChanged(x Change, a accepted) Change {
	x.Type, x.User, x.value = MemberSilenced, a.rest.User(), a.rest.U64()
	if x.value == 0 {
		x.Type = MemberUnsilenced
	}
	return x
}

// UntilOf returns the end of a MemberSilenced or MemberBanned in microseconds since 1970, or 0 if it has none.
func UntilOf(c *Change) int64 { return int64(c.value) }
