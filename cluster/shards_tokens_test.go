package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/people"
	"github.com/parleychat/parley/internal/tokenid"
	"github.com/parleychat/parley/link"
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
		rounds := 0
		r.Run(func(time.Duration) bool { rounds++; return rounds <= 2 })
		return len(s.open) < 2
	})
	if !slices.Equal(s.open, []string{"another token"}) {
		t.Errorf("the open sessions have the tokens %q", s.open)
	}
}
