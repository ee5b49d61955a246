package model

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// deleteConversation deletes a group or channel. Its invitations and files then belong to one without members.
func (w *world) deleteConversation(c *conversation) {
	w.conversations = slices.DeleteFunc(w.conversations, func(o *conversation) bool { return o == c })
	clear(c.members)
}

// deleteSome has the backend delete about half of the groups and channels while some devices are
// away. Package purge and apitest cover direct conversations, which can start again.
func (p *play) deleteSome() error {
	for _, d := range p.present()[1:] {
		if p.oneIn(3) {
			d.cut()
		}
	}
	for _, c := range slices.Clone(p.world.conversations) {
		if c.isDirect() || p.oneIn(2) {
			continue
		}
		got, err := p.server.administer(&call{method: "DELETE", path: in(c.id, "")})
		if err != nil {
			return err
		}
		var no reasons
		no.when(c.held, parley.Held)
		if !c.held {
			p.world.deleteConversation(c)
		}
		if err := p.backendGot("deletes "+c.name, got, no); err != nil {
			return err
		}
	}
	if err := p.check(true); err != nil {
		return fmt.Errorf("after the deletions: %w", err)
	}
	return nil
}
