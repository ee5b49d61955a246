package link

import (
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// ReplyEncoded is Reply for the receipts of one or more sends, as items of the binary subprotocol.
func (h *Hub) ReplyEncoded(session wire.SessionID, items []byte) error {
	p := h.port(session)
	if p == nil {
		return runs.Each(items, func(m *wire.ServerMessage) { h.Reply(session, m) })
	}
	h.owed.at(p.number - 1).Add(-int64(runs.Count(items)))
	b, ok := p.out.begin(kindReceipts, h.options.ReplyBytesMax)
	if !ok {
		p.cut()
		return nil
	}
	p.out.end(append(appendU64(b, uint64(h.local(session))), items...))
	p.touch()
	return nil
}

// PushEncoded is Push for one or more messages, as items of the binary subprotocol.
func (h *Hub) PushEncoded(to []parley.UserID, but wire.SessionID, items []byte) error {
	if h.fanout != nil {
		h.fanout.Push(to, but, items)
	} else {
		hubLinks{h}.Send(to, nil, but, items)
	}
	return nil
}

// receipts carries out kindReceipts.
func (l *Uplink) receipts(f *fields) error {
	s, items := l.line(l.restore(f.u64())), f.rest()
	if s == nil {
		return nil
	}
	var err error
	for len(items) > 0 && err == nil {
		var item []byte
		var id uint32
		item, items = runs.Cut(items)
		id, _, err = cutReply(item)
		if err == nil {
			err = l.settle(s, id, item)
		}
	}
	return errors.Join(err, l.passReplies(s)) // nothing else would answer the requests that are settled
}
