package e2eetest

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestReleasedClientsInARoom has the SDKs of each release follow a room, write in it, and count its unread messages.
func TestReleasedClientsInARoom(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	for _, version := range releases(t) {
		t.Run(version, func(t *testing.T) {
			g := newMixedGroup(t, version, "--owner-rooms", "--room-rate", "-1")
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
			g.addDevices(goSDK.of(version), nodeJS.of(version))
			g.expectUnread("a sync from nothing", 4)
		})
	}
}
