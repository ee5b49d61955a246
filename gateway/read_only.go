package gateway

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/wire"
)

// refuseWrites refuses what a read-only session may not ask. It returns the other requests, in the same slice, and
// marks them for the leader, which checks what depends on a stored role or device.
func (c *session) refuseWrites(all []*wire.Request) []*wire.Request {
	refusal := wire.Error{Code: uint32(parley.NotAllowed), Name: parley.NotAllowed.String(), Message: readonly.ErrRefused.Error()}
	m, kept := wire.ServerMessage{Error: &refusal}, all[:0]
	for _, r := range all {
		if requests.ForReaders(r, *c.reader) {
			r.ReadOnly = true
			kept = append(kept, r)
			continue
		}
		m.ReplyTo, c.answered = r.Id, true
		c.answer(&m)
	}
	return kept
}
