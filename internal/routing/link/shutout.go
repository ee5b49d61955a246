package link

import (
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// shutOut is who was shut out last, for gateways that had no link at that moment.
type shutOut struct {
	mu   sync.Mutex // guards below
	last []ended
	next int
}

// shutOutKept is how many there may be while a gateway has no link.
const shutOutKept = 1024

// ended is a device whose sessions were ended, all that were open then.
type ended struct {
	user   parley.UserID
	device parley.DeviceID
	at     rank
	code   wire.CloseCode
	reason string
}

func (o *shutOut) note(e ended) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.next == len(o.last) {
		o.last = append(o.last, e)
	}
	o.last[o.next] = e
	o.next = (o.next + 1) % shutOutKept
}

// of is the end that a session has missed, nil if it has not.
func (o *shutOut) of(s *seat) *ended {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range o.last {
		if e := &o.last[i]; !e.at.before(s.opened) && e.user == s.who.User && e.device == s.device {
			missed := *e
			return &missed
		}
	}
	return nil
}
