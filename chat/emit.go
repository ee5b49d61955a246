package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mutant"
)

// This file derives the Outbox's changes from the commands that apply accepts.

func emit(tx *engine.Tx, c *Change) {
	var b [engine.EventMax]byte
	tx.Emit(c.appendTo(b[:0]))
}

// emitRead is called by apply when a read watermark has risen.
func emitRead(tx *engine.Tx, k *mark, row conversation) {
	if emitting(tx) && !row.dormant() {
		emit(tx, &Change{Type: ConversationRead, Tenant: row.tenant(), Conversation: k.conversation, Version: row.version(), Actor: k.user, Seq: k.read})
	}
}

// applyAndEmit is Apply in a partition whose outbox is on.
func (m *Machine) applyAndEmit(tx *engine.Tx, c *engine.Command) engine.Result {
	if c.Kind == kindMark {
		return m.apply(tx, c) // see emitRead
	}
	id, inConversation := m.Conversation(c)
	wasOpen := false
	if inConversation {
		_, row := conversationIn(tx, c, id)
		wasOpen = row != nil && !row.dormant()
	}
	r := m.apply(tx, c)
	if r.Code != parley.OK && !mutant.On(mutant.EventForRefusal) || r.Repeat {
		return r
	}
	x := Change{Tenant: c.Tenant, Conversation: id, Seq: r.Seq}
	switch {
	case c.Kind == kindErase:
		x.Type, x.User = UserErased, parley.UserID(c.Body)
	case c.Kind == kindReport:
		x.Type, x.Actor, x.Conversation, x.Size = ReportCreated, parley.UserID(c.Body[16:]), parley.ConversationID(c.Body[32:]), len(c.Body)
	case inConversation && !holdsCopies(id):
		if _, row := conversationIn(tx, c, id); row != nil && !row.dormant() {
			x.Version = row.version()
			x.describe(tx, c, row, wasOpen)
		}
	}
	if x.Type != 0 {
		emit(tx, &x)
	}
	return r
}

// describe fills in what an accepted command did to its conversation. The type stays 0 for
// commands that the outbox does not report, such as a member's own settings.
func (x *Change) describe(tx *engine.Tx, c *engine.Command, row conversation, wasOpen bool) {
	d := decoder{b: c.Body[16:]}
	x.Actor = d.user()
	switch c.Kind {
	case kindSend:
		x.Type, x.Size, x.opens = MessageCreated, len(c.Body), !wasOpen
		x.Quiet = c.Body[sendHeaderSize-1]&extrasBit != 0 && c.Body[sendHeaderSize]&extraQuiet != 0
		if x.opens {
			x.User = row.member(x.Actor).peer().user()
		}
	case kindCreate:
		if wasOpen {
			return
		}
		if x.Type, x.Size = ConversationCreated, len(c.Body); row.kind() == parley.Direct {
			x.User = row.member(x.Actor).peer().user()
		}
	case kindRename, kindDescribe, kindGovern, kindTimer, kindEncrypt, kindReset:
		x.Type, x.Size = ConversationUpdated, len(c.Body)
	case kindEdit, kindDelete, kindReact, kindUnreact, kindEncryptedEdit, kindEncryptedReact:
		x.describeAmendment(tx, c)
	case kindExpire:
		x.describeExpiry(c)
	default:
		x.describeMembership(c, &d)
	}
}

func (x *Change) describeAmendment(tx *engine.Tx, c *engine.Command) {
	d := decoder{b: c.Body}
	t := d.target()
	x.Type, x.Seq = ReactionRemoved, t.seq
	switch c.Kind {
	case kindEdit:
		x.Type, x.Size, x.value = MessageEdited, len(c.Body), uint64(tx.Conversation(amendmentsOf(t.conversation, t.seq)).Last())
	case kindEncryptedEdit:
		x.Type, x.Size, x.value = MessageEdited, len(c.Body), uint64(tx.Conversation(groupLogOf(t.conversation)).Last())
	case kindEncryptedReact:
		if x.Emoji = lockedEmoji(d.b); x.Emoji != "" {
			x.Type = ReactionAdded
		}
	case kindDelete:
		x.Type, x.User = MessageDeleted, t.author
	case kindReact:
		if x.Emoji = d.text(); x.Emoji != "" {
			x.Type = ReactionAdded
		}
	}
}

func (x *Change) describeExpiry(c *engine.Command) {
	d := decoder{b: c.Body}
	e := d.expiry()
	x.Actor, x.Seq = parley.UserID{}, e.messages.From
	for _, a := range e.sent {
		x.Type, x.value = MessagesExpired, x.value|a.which
	}
}

// describeMembership takes the rest of the command after its actor.
func (x *Change) describeMembership(c *engine.Command, d *decoder) {
	switch c.Kind {
	case kindAdd:
		x.Type, x.Size = MemberAdded, len(c.Body)
	case kindFollow:
		x.Type, x.User = MemberAdded, d.user()
	case kindJoin:
		x.Type, x.User = MemberAdded, x.Actor
	case kindRemove:
		x.Type, x.User = MemberRemoved, d.user()
	case kindRole:
		x.Type, x.User, x.Role = MemberRoleChanged, d.user(), parley.Role(d.u8())
	case kindBan:
		x.Type, x.User, x.Actor = MemberUnbanned, x.Actor, parley.UserID{}
		if d.u8() == 1 {
			x.Type = MemberBanned
		}
	}
}
