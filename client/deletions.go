package client

import "github.com/parleychat/parley/wire"

// pushedDeletions takes each deletion as an amendment, without counting it as a push. c.mu is held.
func (c *Client) pushedDeletions(s *session, w *wire.Deletions) {
	for i := range min(len(w.Seqs), len(w.Versions)) {
		a := &wire.Amendment{Conversation: w.Conversation, Seq: w.Seqs[i], Version: w.Versions[i], Deleted: true, Moderated: w.Moderated}
		if s.layer == nil || !s.layer.Push(&wire.ServerMessage{Amendment: a}) {
			c.pushedAmendment(s, a)
		}
	}
}
