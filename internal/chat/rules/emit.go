package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// This file derives the Outbox's changes from the commands that apply accepts.

func emit(tx *engine.Tx, c *Change) {
	var b [engine.EventMax]byte
	tx.Emit(c.appendTo(b[:0]))
}

// emitRead is called by apply when a read watermark has risen.
func emitRead(tx *engine.Tx, k *Mark, row Conversation) {
	if emitting(tx) && !row.Dormant() {
		emit(tx, &Change{
			Type:         ConversationRead,
			Tenant:       row.Tenant(),
			Conversation: k.Conversation,
			Version:      row.Version(),
			Actor:        k.User,
			Seq:          k.Read,
		})
	}
}

// emitUser is called by apply when a user is new, or has another name or picture.
func emitUser(tx *engine.Tx, t ChangeType, tenant parley.TenantID, u parley.UserID) {
	if emitting(tx) && enabled(tx, Version5) && !mutant.On(mutant.UserEventDropped) {
		emit(tx, &Change{Type: t, Tenant: tenant, User: u})
	}
}

// event completes the Change for an accepted command. A Change without a type is not emitted.
type event func(x Change, a accepted) Change

// accepted is a command that apply has just accepted. The last three fields are set only for a
// command with loadRow, whose Change also arrives with its version and actor.
type accepted struct {
	*engine.Command
	tx      *engine.Tx
	row     Conversation
	rest    Decoder // the body after the actor
	wasOpen bool    // the conversation existed before, and was not dormant
}

// applyAndEmit is Apply in a partition whose outbox is on.
func (m *Machine) applyAndEmit(tx *engine.Tx, c *engine.Command) engine.Result {
	cmd, a := &commands[c.Kind], accepted{Command: c, tx: tx}
	if cmd.event == nil {
		return m.apply(tx, c) // a mark calls emitRead
	}
	id, ok := m.Conversation(c)
	var owner parley.UserID
	var mayHandOver bool
	if ok {
		_, row := conversationIn(tx, c, id)
		a.wasOpen = row != nil && !row.Dormant()
		if a.wasOpen && !row.BackendOwned() && (c.Kind == KindAdd || c.Kind == KindRemove || c.Kind == KindRole) && enabled(tx, Version5) {
			owner, mayHandOver = row.soleOwner()
		}
	}
	r := m.apply(tx, c)
	if (r.Code != parley.OK && !mutant.On(mutant.EventForRefusal)) || r.Repeat {
		return r
	}
	x := Change{Tenant: c.Tenant, Conversation: id, Seq: r.Seq}
	if cmd.load&loadRow != 0 {
		_, a.row = conversationIn(tx, c, id)
		if a.row == nil || a.row.Dormant() || HoldsCopies(id) {
			return r
		}
		a.rest.Rest = c.Body[16:]
		x.Version, x.Actor = a.row.Version(), a.rest.User()
	}
	x = cmd.event(x, a)
	if mayHandOver && x.Role != parley.RoleOwner && !mutant.On(mutant.HeirNotReported) {
		if now, _ := a.row.soleOwner(); now != owner {
			x.heir = now
		}
	}
	if x.Type != 0 {
		emit(tx, &x)
	}
	return r
}

// soleOwner returns the owner, or zero if there is none. It reports false if there are several.
func (c Conversation) soleOwner() (owner parley.UserID, ok bool) {
	for i := range c.Members() {
		if m := c.Place(i); m.Role() == parley.RoleOwner {
			if !owner.IsZero() {
				return parley.UserID{}, false
			}
			owner = m.User()
		}
	}
	return owner, true
}

// blocked reports whether the peer in a direct conversation blocks the actor, or did so when the
// change's message was sent.
func (a *accepted) blocked(x *Change) bool {
	if a.row.Kind() != parley.Direct || mutant.On(mutant.BlockNotMarked) {
		return false
	}
	peer := a.row.Place(0)
	if peer.User() == x.Actor {
		peer = a.row.Place(1)
	} else if a.row.extended() && a.row.Place(1).User() != x.Actor { // the author of a notice has no peer
		return false
	}
	for i := peer.intervals() - 1; i >= 0 && !peer.Flag(FlagBlocks); i-- {
		if r := peer.interval(i); r.From <= x.Seq && (r.To == 0 || x.Seq <= r.To) { // 0: it has not ended
			return false
		}
	}
	return enabled(a.tx, Version5)
}

// openDirect completes the change with which a direct conversation begins.
func (a *accepted) openDirect(x *Change) {
	x.User = a.row.Member(x.Actor).Peer().User()
	if (a.row.Info().Metadata != "" || a.row.Timer() != 0 || a.row.Encrypted()) && enabled(a.tx, Version5) {
		x.value = uint64(one(!mutant.On(mutant.DirectSettingsDropped)))
	}
}

func sent(x Change, a accepted) Change {
	x.Type, x.Size, x.opens = MessageCreated, len(a.Body), !a.wasOpen
	f, what := peekExtras(a.Body)
	x.Quiet, x.silent = what&extraQuiet != 0, f.has(extraSilent)
	x.byFollower = a.row.Room() && !IsNotice(a.Body) && a.row.Member(x.Actor).None()
	x.Blocked = a.blocked(&x)
	if x.opens {
		a.openDirect(&x)
	}
	if what&extraStreaming != 0 {
		return started(x)
	}
	return x
}

func created(x Change, a accepted) Change {
	if a.wasOpen {
		return x
	}
	x.Type, x.Size = ConversationCreated, len(a.Body)
	if a.row.Kind() == parley.Direct {
		a.openDirect(&x)
	}
	return x
}

// sized is the event of a command whose content a Resolver reads from the system message.
func sized(t ChangeType) event {
	return func(x Change, a accepted) Change { x.Type, x.Size = t, len(a.Body); return x }
}

// withUser is the event of a command that names a user after its actor.
func withUser(t ChangeType) event {
	return func(x Change, a accepted) Change { x.Type, x.User = t, a.rest.User(); return x }
}

func joined(x Change, _ accepted) Change {
	x.Type, x.User = MemberAdded, x.Actor
	return x
}

func roleChanged(x Change, a accepted) Change {
	x.Type, x.User, x.Role = MemberRoleChanged, a.rest.User(), parley.Role(a.rest.U8())
	return x
}

func banChanged(x Change, a accepted) Change {
	ban, _ := BanOf(a.Body)
	x.Type, x.User, x.Actor, x.value = MemberUnbanned, ban.User, ban.Actor, uint64(ban.Until)
	if ban.On {
		x.Type = MemberBanned
	}
	return x
}

func edited(x Change, a accepted) Change {
	x.Type, x.Seq, x.Size = MessageEdited, parley.Seq(a.rest.U64()), len(a.Body)
	edits := AmendmentsOf(x.Conversation, x.Seq)
	if a.Kind == KindEncryptedEdit {
		edits = GroupLogOf(x.Conversation)
	}
	authored := Change{Actor: parley.UserID(a.Body[targetAuthorAt:]), Seq: x.Seq} // the actor may be the backend
	x.value, x.Blocked = uint64(a.tx.Conversation(edits).Last()), a.blocked(&authored)
	if x.Actor.IsZero() && (a.Kind == KindEdit || a.Kind == KindRevise) {
		x.User = authored.Actor
	}
	return x
}

func deleted(x Change, a accepted) Change {
	x.Type, x.Seq, x.User = MessageDeleted, parley.Seq(a.rest.U64()), a.rest.User()
	return x
}

func reactionChanged(x Change, a accepted) Change {
	x.Type, x.Seq, x.Emoji = ReactionRemoved, parley.Seq(a.rest.U64()), emojiOf(a.Command)
	if x.Emoji != "" {
		x.Type, x.Blocked = ReactionAdded, a.blocked(&x)
	}
	return x
}

func expired(x Change, a accepted) Change {
	d := Decoder{Rest: a.Body}
	e := d.expiry()
	x.Actor, x.Seq = parley.UserID{}, e.Messages.From
	for _, sent := range e.Sent {
		x.Type, x.value = MessagesExpired, x.value|sent.Which
	}
	return x
}

func reported(x Change, a accepted) Change {
	x.Type, x.Actor, x.Conversation, x.Size = ReportCreated, parley.UserID(a.Body[16:]), parley.ConversationID(a.Body[32:]), len(a.Body)
	return x
}

func erased(x Change, a accepted) Change {
	x.Type, x.User = UserErased, parley.UserID(a.Body)
	return x
}
