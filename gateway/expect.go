package gateway

import (
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/prefetch"
)

// Expect says that pushes for some users follow at once, for some dozens at most. It
// changes nothing but how long they take: each push goes to another session, which is in no
// cache of the processor, nor is the end of its outbox. Asked for together, those of all come
// at the same time. It may be called from any goroutine.
func (s *Server) Expect(users []parley.UserID) {
	if !prefetch.Peeks {
		return
	}
	for i := range users {
		prefetch.Line(prefetch.Address(s.registry.entry(&users[i])))
	}
	for i := range users {
		if c := s.registry.entry(&users[i]).Load(); c != nil {
			prefetch.Lines(prefetch.Field(c, unsafe.Offsetof(c.who)))
		}
	}
	for i := range users {
		if c := s.registry.entry(&users[i]).Load(); c != nil {
			// Without the lock, so it may be no address at all.
			if b := c.outbox.b; b != nil {
				prefetch.Lines(prefetch.Address(unsafe.SliceData(b)) + uintptr(len(b)))
			}
		}
	}
}

// prefetchPushes is the number of a group's sessions that are prefetched together.
const prefetchPushes = 16

// expectNext precedes the push to users[i].
func (s *Server) expectNext(users []parley.UserID, i int) {
	if len(users) > 2 && i%prefetchPushes == 0 {
		s.Expect(users[i:min(i+prefetchPushes, len(users))])
	}
}

// prefetchWrites is the number of sessions whose writes are prefetched together.
const prefetchWrites = 16

// expectWrites loads what the writes to some sessions need into the CPU cache. The poller calls it.
func expectWrites(sessions []*session) {
	if !prefetch.Peeks {
		return
	}
	for _, c := range sessions {
		prefetch.Line(prefetch.Field(c, unsafe.Offsetof(c.admitted)))
		prefetch.Lines(prefetch.Field(c, unsafe.Offsetof(c.who)))
	}
	for _, c := range sessions {
		conn, _ := c.conn.(*nbioConn)
		prefetch.Line(prefetch.Address(conn))
		prefetch.Line(prefetch.Address(c.outbox.buffer))
		prefetch.Lines(prefetch.Address(unsafe.SliceData(c.outbox.b)))
	}
	for _, c := range sessions {
		if conn, ok := c.conn.(*nbioConn); ok {
			prefetch.Lines(prefetch.Address(conn.conn))
		}
	}
}
