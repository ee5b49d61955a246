package forward

import (
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Sockets is the part of leader.Sockets that answers a session.
type Sockets interface {
	Reply(session wire.SessionID, m *wire.ServerMessage)
	Device(session wire.SessionID) (parley.DeviceID, bool)
}

// A temporary session has a serial number in bits 32 to 55 of its ID, and temporaryMark in the others.
// That gives it the gateway number 0, which link.Hub never assigns.
const (
	temporaryMark = 1<<24 - 1
	serialShift   = 32
	serialMask    = (1<<24 - 1) << serialShift
)

func isTemporary(session wire.SessionID) bool { return session&^serialMask == temporaryMark }

// Sessions adds a temporary session to the sockets for each forwarded request that is being served.
// Such a session has a device and takes one reply. It gets no pushes or hints.
type Sessions struct {
	sockets Sockets

	mu        sync.Mutex // guards below
	serial    wire.SessionID
	temporary map[wire.SessionID]temporarySession
}

type temporarySession struct {
	device  parley.DeviceID
	replied chan<- reply
}

type reply struct {
	encoded []byte
	err     error
}

// NewSessions returns the sessions of the sockets.
func NewSessions(s Sockets) *Sessions {
	return &Sessions{sockets: s, temporary: make(map[wire.SessionID]temporarySession)}
}

func (s *Sessions) open(device parley.DeviceID) (wire.SessionID, <-chan reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serial++
	session, replied := (s.serial<<serialShift)&serialMask|temporaryMark, make(chan reply, 1)
	s.temporary[session] = temporarySession{device, replied}
	return session, replied
}

// close ends a temporary session, and returns it if it was open.
func (s *Sessions) close(session wire.SessionID) (temporarySession, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, open := s.temporary[session]
	delete(s.temporary, session)
	return t, open
}

// Reply implements Sockets.
func (s *Sessions) Reply(session wire.SessionID, m *wire.ServerMessage) {
	if !isTemporary(session) {
		s.sockets.Reply(session, m)
	} else if t, open := s.close(session); open {
		encoded, err := m.MarshalVT() // now, because the caller may reuse m
		t.replied <- reply{encoded, err}
	}
}

// Device implements Sockets.
func (s *Sessions) Device(session wire.SessionID) (parley.DeviceID, bool) {
	if !isTemporary(session) {
		return s.sockets.Device(session)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t, open := s.temporary[session]
	return t.device, open
}
