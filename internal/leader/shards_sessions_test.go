package leader

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/people"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/wire"
)

var _ people.TokenSockets = (*link.Hub)(nil)

// tokenSockets has a session for each of its tokens.
type tokenSockets struct {
	*sockets
	open []string
}

func (s *tokenSockets) EndRevokedTokens(_ parley.UserID, revoked func([16]byte) bool) {
	s.open = slices.DeleteFunc(s.open, func(token string) bool { return revoked(tokenid.Of(token)) })
}

func TestOtherShardsCloseSessionsOfRevokedTokens(t *testing.T) {
	p := openPair(t)
	name := p.name(p.far) // which is also the token
	who := p.near.users[p.connect(name)]
	if err := p.far.router.RevokeDevice(t.Context(), who, parley.DeviceID{}); err != nil {
		t.Fatal(err)
	}
	s := &tokenSockets{p.near.sockets, []string{name, "another token"}}
	r := people.Revocations{Devices: &people.Devices{Service: p.near.service, Sockets: s}}
	eventually(t, "closing the session", func() bool {
		r.Recheck(who.User)
		r.Round(time.Now().Add(time.Hour))
		return len(s.open) < 2
	})
	if !slices.Equal(s.open, []string{"another token"}) {
		t.Errorf("the open sessions have the tokens %q", s.open)
	}
}

func TestRevocationDoesNotWaitForAHungShard(t *testing.T) {
	p := openPair(t)
	h, name, phone, laptop := p.near, p.name(p.near), parley.DeviceID{1}, parley.DeviceID{2}
	var session int
	for _, d := range []parley.DeviceID{phone, laptop} {
		session = h.connect(name, d)
		keys := &wire.PublishKeys{Serial: 1, LastResort: mlstest.NewDevice(name, d, 0).KeyPackage(time.Now())}
		if m := h.ask(session, &wire.Request{PublishKeys: keys}); m.Error != nil {
			t.Fatal(m.Error)
		}
	}
	for p.owner(shard.Partition(0, parley.ConversationID(h.group(session)), 4)) != p.far {
		t.Log("the group is on the near shard")
	}
	keyRemoved := shard.Method[struct{ Key [32]byte }, bool]{Name: "chat.key-removed"}
	keyRemoved.Handle(chat.PeersOf(p.far.service), func(context.Context, struct{ Key [32]byte }) (bool, error) {
		<-t.Context().Done()
		return false, parley.Unavailable
	})
	for i, d := range []parley.DeviceID{phone, laptop} { // the laptop revokes itself last
		h.router.Submit(wire.SessionID(session+1), h.users[session], []*wire.Request{
			{Id: uint32(1000 + i), RevokeDevice: &wire.RevokeDevice{Device: d[:]}},
		})
		eventually(t, "closing the device", func() bool { return slices.Contains(h.closedDevices(), d) })
	}
}
