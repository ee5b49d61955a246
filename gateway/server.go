package gateway

import (
	"context"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wire"
)

// Server holds the sockets of one process.
type Server struct {
	options  Options
	began    time.Time // what meters count from
	registry *registry
	lanes    []*lane
	heart    *heart
	shutOut  shutOut
	counters counters
	evictor  evictor

	line *line // of handshakes whose token is to be checked

	sessionRates, userRates rates

	// Set by Start.
	backend Backend
	context context.Context // done by Close
	cancel  context.CancelFunc
	loops   sync.WaitGroup

	refusingUntil atomic.Int64 // by timing.Now; see noteRefusal

	refusalTold atomic.Int64 // the second in which a refused handshake was logged last
	fullLogged  atomic.Int64 // the minute in which the session limit was logged last

	draining  atomic.Bool
	closed    atomic.Bool
	panicOnce sync.Once

	mu         sync.Mutex // guards handshakes against Close
	handshakes sync.WaitGroup
}

// New makes a gateway that does nothing before Start.
func New(o Options) *Server {
	o = o.withDefaults()
	s := &Server{
		options:      o,
		began:        time.Now(),
		sessionRates: o.sessionRates(),
		userRates:    o.userRates(),
		registry:     newRegistry(o.SessionsMax, o.UserSessionsMax),
		lanes:        newLanes(o.Pollers),
		line:         newLine(o.HandshakesMax, o.HandshakesWaitingMax),
	}
	s.heart = newHeart(s)
	s.context, s.cancel = context.WithCancel(context.Background())
	return s
}

// Start begins to serve a backend. It is called once, before the first request
// comes to ServeHTTP.
func (s *Server) Start(b Backend) error {
	if err := s.startPollers(); err != nil {
		return err
	}
	s.start(b)
	return nil
}

// start starts everything but the poller.
func (s *Server) start(b Backend) {
	s.backend = b
	s.loops.Go(func() { s.heart.run(s.context.Done()) })
}

// admit makes a session of an authenticated handshake. Pushes reach it from now
// on.
func (s *Server) admit(who parley.Identity, device parley.DeviceID, token [16]byte, p wire.Subprotocol, expires time.Time) (*session, error) {
	c := &session{
		server: s, who: who, device: device, token: token, protocol: p, expires: expires, admitted: timing.Now(),
		lane: s.laneOf(who.User), frames: wire.Reassembler{Server: true, Limit: s.options.FrameMax},
	}
	if err := s.registry.admit(c); err != nil {
		return nil, err
	}
	s.counters.opened.Add(1)
	if s.options.Opened != nil {
		s.options.Opened(c.id, who, device)
	}
	return c, nil
}

// panicked counts a panic and logs the first.
func (s *Server) panicked(v any) {
	s.counters.panics.Add(1)
	s.panicOnce.Do(func() {
		s.options.Logger.Error("closed a connection after a panic; further panics are counted but not logged",
			"panic", v, "stack", string(debug.Stack()))
	})
}

// Close ends all sessions and stops. Drain before it is the polite way. A second
// Close returns nil.
func (s *Server) Close() error {
	s.mu.Lock()
	again := s.closed.Swap(true)
	s.draining.Store(true)
	s.mu.Unlock()
	if again {
		return nil
	}
	s.cancel()
	s.handshakes.Wait()
	s.loops.Wait()
	for c := range s.registry.all() {
		c.end(wire.CloseGoingAway, "server is shutting down")
	}
	for _, l := range s.lanes {
		l.stop()
	}
	return nil
}
