package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// rowBans starts the companion row that lists a conversation's banned users, in ascending order.
const rowBans = 'b'

// bansMax is part of the rules, so it never changes.
const bansMax = 10_000

func bansOf(c parley.ConversationID) parley.ConversationID { return companion(rowBans, c, [16]byte{}) }

func decodeBans(row []byte) ([]parley.UserID, error) {
	d := decoder{b: row[1:]}
	users := d.users()
	if !d.whole() || len(users) > bansMax || !slices.IsSortedFunc(users, compareUsers) {
		return nil, fmt.Errorf("%w: invalid ban row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return users, nil
}

func bansIn(at *engine.Conversation) (users []parley.UserID) {
	if at != nil {
		users, _ = decodeBans(at.Row()) // CheckConversation has read it
	}
	return users
}

// anyBanned reports whether one of the users is banned from the command's conversation.
func anyBanned(tx *engine.Tx, c parley.ConversationID, users ...parley.UserID) bool {
	list := tx.Conversation(bansOf(c))
	if list == nil {
		return false
	}
	banned := list.Row()[1+2:] // searched in place, because decoding would copy it for every follower
	return slices.ContainsFunc(users, func(u parley.UserID) bool {
		_, is := sort.Find(len(banned)/len(u), func(i int) int { return compareUsers(u, parley.UserID(banned[i*len(u):])) })
		return is
	})
}

// applyBan changes the list. A separate command removes the member.
func applyBan(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, user, on := d.conversation(), d.user(), d.u8()
	if !d.whole() || on > 1 {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case row.kind() == parley.Direct, on == 1 && row.needs(user):
		return refuse(parley.NotAllowed)
	}
	list := tx.Conversation(bansOf(id))
	banned := bansIn(list)
	switch i, is := slices.BinarySearchFunc(banned, user, compareUsers); {
	case is == (on == 1):
		return engine.Result{Repeat: true}
	case is:
		banned = slices.Delete(banned, i, i+1)
	case len(banned) == bansMax:
		return refuse(parley.TooLarge)
	default:
		banned = slices.Insert(banned, i, user)
	}
	if b := appendUsers([]byte{rowBans}, banned); list == nil {
		tx.Create(bansOf(id), b)
	} else {
		copy(tx.Resize(list, len(b)), b)
	}
	return engine.Result{}
}

// Ban removes a user from a group or channel, who then cannot join it or be added to it
// until the ban is lifted. It is idempotent.
func (a Admin) Ban(ctx context.Context, c parley.ConversationID, u parley.UserID, on bool) error {
	err := a.Service.appendTo(ctx, a.Identity(), c, kindBan, append(appendActor(nil, c, u), byte(one(on))))
	if err != nil || !on {
		return err
	}
	if err := a.Service.Remove(ctx, a.Identity(), c, u); !errors.Is(err, parley.NotMember) {
		return err
	}
	return nil
}

// Bans lists the users who are banned from a conversation.
func (a Admin) Bans(ctx context.Context, c parley.ConversationID) (users []parley.UserID, err error) {
	if err := a.Service.lookRow(ctx, a.Tenant, c, func(conversation, parley.Seq) {}); err != nil {
		return nil, err
	}
	e := a.Service.engine
	err = e.Look(ctx, e.Partition(a.Tenant, c), bansOf(c), func(_ *engine.View, at *engine.Conversation) { users = bansIn(at) })
	if err == nil {
		err = DirectoryOf(a.Service).Load(ctx, users...)
	}
	return users, err
}
