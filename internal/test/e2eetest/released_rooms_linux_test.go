package e2eetest

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestReleasedClientsInARoom has the SDKs of the latest release follow a room, write in it, and count its unread messages.
func TestReleasedClientsInARoom(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	g := newMixedGroup(t, "--owner-rooms", "--room-rate", "-1")
	owner := g.observe("cem")
	g.c = id(owner.call(&wire.Request{Create: &wire.Create{Title: "room", Channel: true}}).State.Conversation)
	owner.call(&wire.Request{Control: &wire.Control{Conversation: g.c[:], Public: new(true), Permissions: []*wire.Override{
		{Permission: wire.Permission_PERMISSION_SEND, Role: wire.Role_ROLE_MEMBER},
	}}})
	for _, follower := range []*observer{g.ann, g.bob} {
		follower.call(&wire.Request{Join: &wire.Join{Code: chat.PublicCode(parley.ConversationID(g.c))}})
	}
	g.expectUnread("joining", 1)
	for _, v := range g.devices {
		g.texts[v.say(g.c, v.name)] = v.name
		first := g.expectUnread("an own message", 1)
		g.send(owner, &wire.Send{Text: "from the staff"})
		g.expectUnread("the staff's message", 3)
		g.read(v, first)
		g.expectUnread("a partial read", 3)
	}
	g.addDevices(releasedGo, releasedNode)
	g.expectUnread("a sync from nothing", 4)
	g.survivesTroll(owner)
}

// survivesTroll causes the pushes of a large room: reaction totals, and merged deletions.
func (g *mixedGroup) survivesTroll(owner *observer) {
	var troll *observer
	for i := range 50 {
		troll = g.observe(fmt.Sprint("viewer", i))
		troll.call(&wire.Request{Join: &wire.Join{Code: chat.PublicCode(parley.ConversationID(g.c))}})
	}
	troll.call(&wire.Request{React: &wire.React{Conversation: g.c[:], Seq: g.state().Last, Emoji: "👍"}})
	var spam []uint64
	for range 30 {
		spam = append(spam, g.send(troll, &wire.Send{Text: "spam"}))
	}
	g.expectUnread("the spam", 35)
	ban := &wire.ChangeMembers{Conversation: g.c[:], Ban: []string{troll.conn.Welcome().User}, DeleteMessages: true}
	owner.call(&wire.Request{ChangeMembers: ban})
	for _, seq := range spam {
		delete(g.texts, seq)
	}
	g.expectUnread("the ban", 6)
}
