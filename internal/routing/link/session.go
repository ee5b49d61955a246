package link

import (
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Session is a client's session, which can be attached to the uplinks of several shards.
type Session struct {
	session wire.SessionID
	who     parley.Identity
	device  parley.DeviceID
	admission
	ended atomic.Bool
}

// Incarnation returns that of the cluster when the session logged in.
func (s *Session) Incarnation() parley.Incarnation { return parley.Incarnation(s.incarnation) }

// End prevents further attachments. It must be called before another session with the same
// place is attached.
func (s *Session) End() { s.ended.Store(true) }

// Open returns the session that resulted from an Authenticate of this uplink or a sibling.
func (l *Uplink) Open(session wire.SessionID, who parley.Identity, device parley.DeviceID) *Session {
	s := &Session{session: session, who: who, device: device, admission: l.admissions.take(login{who, device})}
	if l.holder == nil {
		s.opened.time = sinceBoot()
	}
	return s
}

// Attach announces a session to the leader, on this link and every later one, so that it gets
// pushes. It does nothing if the session is attached or has ended.
func (l *Uplink) Attach(s *Session) { l.attach(s) }

func (l *Uplink) attach(s *Session) *line {
	for place := l.lines.at(uint32(s.session)); ; {
		last := place.Load()
		if last != nil && last.Session == s {
			if last.use() {
				return last
			}
			last.end() // the leader must see the detachment before the next attachment
		}
		if s.ended.Load() {
			return nil
		}
		next := &line{Session: s, up: l}
		if !place.CompareAndSwap(last, next) {
			continue
		}
		if last != nil {
			last.end() // its place is free a moment before Ended tells it
		}
		if s.ended.Load() {
			l.Detach(s)
			return nil
		}
		if o := l.out.Load(); o != nil {
			next.announce(o)
			o.flush()
		}
		return next
	}
}

// Detach undoes Attach. Unanswered requests fail if they have a Receiver, and are otherwise
// never answered.
func (l *Uplink) Detach(s *Session) {
	if line := l.line(s.session); line != nil {
		line.end()
		l.lines.at(uint32(s.session)).CompareAndSwap(line, nil)
	}
}

// restore returns the ID of the session that a frame from the store names.
func (l *Uplink) restore(named uint64) wire.SessionID {
	id := wire.SessionID(named)
	if place := l.lines.peek(uint32(id)); l.holder != nil && id != 0 && place != nil {
		if s := place.Load(); s != nil && s.session|highMask == id {
			return s.session
		}
	}
	return id
}
