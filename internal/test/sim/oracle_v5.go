package sim

import (
	"encoding/binary"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// This file has what rules version 5 adds to the oracle's changes.

const kindProfile = 14

// profile is a user's name and picture, which verify's model does not keep.
type profile [2]string

// changeProfile makes x the change of a profile command, if that changes the name or the picture.
func (o *oracle) changeProfile(c *verify.Command, record []byte, x *expected) {
	body := record[17:]
	if record[1]&0x80 != 0 {
		body = body[12:]
	}
	u, what, rest := parley.UserID(body), body[16], body[18:]
	n, rest := int(rest[0]), rest[1:]
	if n == 255 {
		n, rest = int(binary.LittleEndian.Uint16(rest)), rest[2:]
	}
	texts, known := profile{string(rest[:n]), string(rest[n+2:])}, false
	for _, id := range o.model.Users {
		known = known || id == u
	}
	if c.Version != 1 || !known || (o.model.Retired[u] && texts != (profile{})) {
		return
	}
	now := o.profiles[u]
	for i, text := range texts {
		if what&(1<<i) != 0 {
			now[i] = text
		}
	}
	if now != o.profiles[u] {
		o.profiles[u], x.Type, x.User = now, chat.UserUpdated, u
	}
}

func (o *oracle) owners(id parley.ConversationID) (owners []parley.UserID) {
	if conv := o.model.Conversations[id]; conv != nil {
		for u, m := range conv.Members {
			if m.Role == parley.RoleOwner {
				owners = append(owners, u)
			}
		}
	}
	return owners
}

// addVersion5 marks the newest change if a block hides it, and adds one for a new owner whom it does not name.
func (o *oracle) addVersion5(formerOwners []parley.UserID) {
	x := &o.changes[len(o.changes)-1]
	switch conv := o.model.Conversations[x.Conversation]; x.Type {
	case chat.MessageCreated, chat.MessageEdited, chat.ReactionAdded:
		for u, m := range conv.Members {
			has := func(r parley.SeqRange) bool { return r.From <= x.Seq && (r.To == 0 || x.Seq <= r.To) }
			sees := !m.Blocked && slices.ContainsFunc(m.Belongs, has)
			x.Blocked = x.Blocked || (conv.Kind == parley.Direct && u != x.Actor && !sees)
		}
	case chat.MemberAdded, chat.MemberRemoved, chat.MemberRoleChanged:
		for _, u := range o.owners(x.Conversation) {
			if !slices.Contains(formerOwners, u) && (u != x.User || x.Role != parley.RoleOwner) {
				heir := *x
				heir.Type, heir.Actor, heir.User, heir.Role = chat.MemberRoleChanged, parley.UserID{}, u, parley.RoleOwner
				x.Number = 1
				o.changes = append(o.changes, heir)
			}
		}
	default:
	}
}
