package gateway

import (
	"github.com/parleychat/parley/internal/routing/shed"
	"github.com/parleychat/parley/wire"
)

// shedSends refuses the sends among requests if the poller is behind. It returns the other
// requests, in the same slice.
func (c *session) shedSends(requests []*wire.Request) []*wire.Request {
	s, sends := c.server, shed.Sends(requests)
	if sends == 0 || c.lane.input.Admit(c.lane.passages.reading, sends) {
		return requests
	}
	s.counters.shed.Add(uint64(sends))
	c.answered = true
	refusal, kept := shed.Refusal(), requests[:0]
	m := wire.ServerMessage{Error: &refusal}
	for _, r := range requests {
		if r.Send == nil {
			kept = append(kept, r)
			continue
		}
		m.ReplyTo = r.Id
		c.answer(&m)
	}
	return kept
}
