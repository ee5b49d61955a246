package gateway

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/tenantclaim"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wire"
)

// upgradeTimeout bounds the write of the answer: on a fresh connection it does
// not wait at all.
const upgradeTimeout = 5 * time.Second

// ServeHTTP is the WebSocket endpoint. It judges the handshake, asks the backend
// who the token is, and takes the connection over. The connection must be plain
// TCP, or come by a Listener.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.beginHandshake() {
		s.counters.stopping.Add(1)
		again(http.StatusServiceUnavailable, "server is shutting down").write(w)
		return
	}
	defer s.handshakes.Done()
	if asksWhyRefused(r) {
		s.answerProbe(w, r)
		return
	}
	h, no := readHandshake(r, s.options.Origins)
	if no != nil {
		s.counters.handshakes.Add(1)
		s.tellRefused(r, no)
		s.noteRefusal(no)
		no.write(w)
		return
	}
	if !s.options.Compression {
		h.deflate = 0
	}
	session, welcome, no := s.login(r.Context(), h, acceptedOf(r))
	switch {
	case no != nil && no.close != 0 && h.browser:
		s.closeAtOnce(w, h, no)
	case no != nil:
		no.write(w)
	default:
		s.upgrade(w, h, session, welcome)
	}
}

// tellRefused logs why a handshake was not taken, of one in a second at most: a page sees
// only that it failed. The host is there because proxies like to change it, and then the
// server's own pages are strange to it.
func (s *Server) tellRefused(r *http.Request, no *refusal) {
	now, last := time.Now().Unix(), s.refusalTold.Load()
	if now != last && s.refusalTold.CompareAndSwap(last, now) {
		s.options.Logger.Info("handshake rejected", "reason", no.reason, "origin", r.Header.Get("Origin"), "host", r.Host)
	}
}

// again refuses what may be otherwise in a moment. Those who heed it come back
// spread over some seconds.
func again(status int, reason string) *refusal {
	after := 1 + rand.N(retryAfterMax)
	return refuse(status, reason).with("Retry-After", strconv.Itoa(after)).closing(wire.CloseOverloaded)
}

// retryAfterMax is the longest Retry-After, in seconds.
const retryAfterMax = 5

// beginHandshake has Close wait for this one. It is false when it is too late.
func (s *Server) beginHandshake() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Load() {
		return false
	}
	s.handshakes.Add(1)
	return true
}

// login asks who a token is and admits a session.
func (s *Server) login(ctx context.Context, h handshake, from *accepted) (*session, *wire.Welcome, *refusal) {
	if s.registry.full() { // before the price of checking a token
		return nil, nil, s.refuseSession(from)
	}
	ctx, cancel := context.WithTimeout(ctx, s.options.AuthenticateTimeout)
	defer cancel()
	defer context.AfterFunc(s.context, cancel)()
	if !s.line.enter(ctx, from) {
		s.counters.authenticating.Add(1)
		return nil, nil, again(http.StatusServiceUnavailable, "too many concurrent handshakes")
	}
	defer s.line.leave()
	mark := s.shutOut.mark()
	h.device.ChecksReadOnly = true
	who, welcome, expires, err := s.backend.Authenticate(ctx, h.token, h.device)
	if err != nil {
		s.counters.handshakes.Add(1)
		return nil, nil, s.refuseToken(err)
	}
	s.line.succeeded.Store(int64(timing.Now()))
	var device parley.DeviceID
	copy(device[:], h.device.Device)
	session, err := s.admit(who, device, tokenid.Of(h.token), h.protocol, expires)
	if err != nil {
		s.backend.Ended(0, who, device)
		if errors.Is(err, errUserSessions) {
			s.counters.userSessions.Add(1)
			return nil, nil, again(http.StatusTooManyRequests, "too many sessions for this user")
		}
		return nil, nil, s.refuseSession(from)
	}
	if no := s.shutOut.since(mark, who.User, device); no != nil {
		s.counters.revoked.Add(1)
		session.ended()
		return nil, nil, no
	}
	if welcome.ReadOnly {
		session.reader = new(welcome.User)
	}
	welcome.Device = h.device.Device
	if !expires.IsZero() {
		welcome.TokenExpiresInMs = leftOf(expires)
	}
	return session, welcome, nil
}

func (s *Server) refuseSession(from *accepted) *refusal {
	if from != nil {
		from.listener.overloaded.Raise(timing.Now())
	}
	s.counters.sessions.Add(1)
	if minute := time.Now().Unix() / 60; s.fullLogged.Swap(minute) != minute {
		s.options.Logger.Warn("refusing clients at the session limit; raise --sessions and the file descriptor limit, or add a gateway",
			"sessions", s.options.SessionsMax)
	}
	return again(http.StatusServiceUnavailable, "too many sessions")
}

// refuseToken answers for an error of Authenticate.
func (s *Server) refuseToken(err error) *refusal {
	code, ok := errors.AsType[parley.Code](err)
	switch {
	case ok && code == parley.BadToken:
		reason := code.String()
		if errors.Is(err, tenantclaim.Err) {
			reason = tenantclaim.Reason
		}
		return refuse(http.StatusUnauthorized, reason).with("WWW-Authenticate", `Bearer error="invalid_token"`).closing(wire.CloseBadToken)
	case ok && code == parley.Revoked:
		return refuseRevoked()
	case ok && code == parley.Suspended:
		return refuseSuspended()
	case ok && !code.Retry():
		return refuse(http.StatusForbidden, code.String())
	case ok:
		return again(http.StatusServiceUnavailable, code.String())
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return again(http.StatusServiceUnavailable, "token verification timed out")
	}
	s.options.Logger.Error("cannot verify token", "err", err)
	return again(http.StatusServiceUnavailable, "cannot verify the token; retry later")
}

// upgrade answers the handshake, with the welcome in the same write, and gives
// the connection to the poller.
func (s *Server) upgrade(w http.ResponseWriter, h handshake, c *session, welcome *wire.Welcome) {
	conn, buffered, err := hijack(w)
	if err != nil {
		s.options.Logger.Error("cannot take over connection for WebSocket", "err", err)
		c.ended()
		return
	}
	c.deflate, c.frames.Compression = h.deflate, h.deflate != 0
	answer := s.appendWelcome(h.appendAnswer(make([]byte, 0, 512)), h.protocol, welcome)
	if err = write(conn, answer); err == nil {
		c.lane.wrote(1, len(answer))
		err = c.lane.poller.adopt(conn, c, buffered)
	}
	if err != nil { // the client has gone, or we are going
		_ = conn.Close()
		c.ended()
	}
}

// hijack takes the connection from net/http, with what was read behind the
// handshake.
func hijack(w http.ResponseWriter) (conn net.Conn, buffered []byte, err error) {
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "cannot upgrade this connection to WebSocket", http.StatusInternalServerError)
		return nil, nil, err
	}
	if n := rw.Reader.Buffered(); n > 0 {
		peeked, _ := rw.Reader.Peek(n) // n are there
		buffered = append(buffered, peeked...)
	}
	return conn, buffered, conn.SetDeadline(time.Time{})
}

func write(conn net.Conn, b []byte) error {
	if err := conn.SetWriteDeadline(time.Now().Add(upgradeTimeout)); err != nil {
		return err
	}
	if _, err := conn.Write(b); err != nil {
		return err
	}
	return conn.SetWriteDeadline(time.Time{})
}

// appendAnswer appends the response that makes the connection a WebSocket.
func (h handshake) appendAnswer(b []byte) []byte {
	b = append(b, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: "...)
	b = append(b, wire.AcceptKey(h.key)...)
	b = append(b, "\r\nSec-WebSocket-Protocol: "...)
	b = append(b, h.protocol.String()...)
	b = h.deflate.appendTo(b)
	return append(b, "\r\n\r\n"...)
}

// appendWelcome appends the first frame of a session.
func (s *Server) appendWelcome(b []byte, p wire.Subprotocol, welcome *wire.Welcome) []byte {
	welcome.HeartbeatMs = uint32(s.options.Heartbeat.Milliseconds())
	welcome.FrameMax = uint32(s.options.FrameMax)
	welcome.RequestsMax = uint32(s.options.RequestsMax)
	item := wire.AppendServerMessage(nil, p, &wire.ServerMessage{Welcome: welcome})
	b = wire.AppendHeader(b, wire.Header{Fin: true, Opcode: p.Opcode(), Length: len(item)})
	return append(b, item...)
}

// refusedLinger bounds how long a client that was refused may keep its
// connection, and refusedBytes what is read of it meanwhile.
const (
	refusedLinger = time.Second
	refusedBytes  = 16 << 10
)

// closeAtOnce refuses a browser's token. A page can not see the status of a
// failed handshake, and would try for ever; so the handshake succeeds, and the
// close code says what is wrong.
func (s *Server) closeAtOnce(w http.ResponseWriter, h handshake, no *refusal) {
	conn, _, err := hijack(w)
	if err != nil {
		return
	}
	defer conn.Close()
	payload := wire.AppendClose(nil, no.close, no.reason)
	b := wire.AppendHeader(h.appendAnswer(nil), wire.Header{Fin: true, Opcode: wire.OpClose, Length: len(payload)})
	end, ok := conn.(interface{ CloseWrite() error })
	if write(conn, append(b, payload...)) != nil || !ok || end.CloseWrite() != nil {
		return
	}
	// Until the client has closed: an end with unread bytes would be a reset, and
	// the close code lost.
	if conn.SetReadDeadline(time.Now().Add(refusedLinger)) == nil {
		_, _ = io.CopyN(io.Discard, conn, refusedBytes)
	}
}
