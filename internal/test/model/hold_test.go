package model

import (
	"fmt"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

// This file follows docs/backend/holds.md. Package node covers expiry and erasures under a hold.

var allScopes = append([]auth.Scope{auth.ScopeHolds}, auth.Scopes...)

// holdSome has the backend put some conversations on hold, and everybody try to delete in them. It releases some again.
func (p *play) holdSome() error {
	for _, c := range p.world.conversations {
		if c.dormant || c.last() == 0 || p.oneIn(2) {
			continue
		}
		for _, on := range []bool{true, p.oneIn(2)} {
			if err := p.backendHolds(c, on); err != nil {
				return err
			}
			if err := p.allDelete(c); err != nil {
				return err
			}
		}
	}
	return p.check(true)
}

func (p *play) backendHolds(c *conversation, on bool) error {
	method := map[bool]string{true: "PUT", false: "DELETE"}[on]
	got, err := p.server.administer(&call{method: method, path: in(c.id, "/hold")})
	if err != nil {
		return err
	}
	c.held = on
	return p.backendGot(fmt.Sprintf("calls %s on the hold of %s", method, c.name), got, nil)
}

func (p *play) allDelete(c *conversation) error {
	deletion := func() *wire.Request {
		seq := 1 + p.rng.Uint64N(c.last())
		return &wire.Request{Delete: &wire.Delete{Conversation: c.id, Ranges: []*wire.SeqRange{{From: seq, To: seq}}, ForEveryone: true}}
	}
	for _, d := range p.present() {
		if !c.has(d.user) {
			continue
		}
		if err := p.does(d, deletion()); err != nil {
			return err
		}
	}
	return p.backendDoes(c, deletion())
}
