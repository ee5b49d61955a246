package node

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/wire"
)

// passages asks the sockets when a message came and left.
func (l *shardLeader) passages(w *chat.Way) (p rest.Passages) {
	t := &w.Timing
	if t.Origin > 0 {
		r, _ := l.gateway.ReadBefore(wire.SessionID(t.Origin), t.Asked)
		p.Reading, p.Read = r.Began, r.Done
	}
	users := make([]parley.UserID, len(w.Members))
	for i := range w.Members {
		users[i] = w.Members[i].User
	}
	writes, whole := l.gateway.WritesAfter(users, t.Applied, t.Told)
	p.Whole = whole
	for _, o := range writes {
		p.Left = append(p.Left, rest.Departure{User: o.User, Left: o.Left, Early: o.Early, Receipt: uint64(o.Session) == t.Origin})
	}
	return p
}
