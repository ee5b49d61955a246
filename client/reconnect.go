package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// connect keeps the client connected until it stops.
func (c *Client) connect() {
	attempts, hasty := 0, 0
	refused := "" // the token that was, since the last welcome
	for c.stopping.Err() == nil {
		began := time.Now()
		token, welcomed, pause, err := c.connectOnce()
		if c.stopping.Err() != nil {
			break
		}
		if welcomed {
			attempts, refused = 0, ""
		}
		fatal, again := false, false
		switch {
		case isRevoked(err):
			err, fatal = fmt.Errorf("%w: %w", ErrRevoked, err), true
		case isSuspended(err):
			err = fmt.Errorf("%w: %w", parley.Suspended, err)
		case isLogin(err) && !welcomed: // else it has only ended
			again = token == refused // the app has no other yet, or a clock is behind
			fatal = refused != "" && !again
			refused = token
		case isFatal(err):
			fatal = true
		}
		c.disconnected(err, fatal)
		if fatal {
			return
		}
		if (isLogin(err) || errors.Is(err, errRenewed)) && pause == 0 && !again {
			if welcomed && time.Since(began) < sessionShort {
				hasty++
			} else {
				hasty = 0
			}
			if hasty < 2 {
				continue // with another token
			}
		}
		if pause == 0 {
			pause = c.o.backoff(attempts)
			attempts++
		}
		select {
		case <-time.After(pause):
		case <-c.stopping.Done():
		}
	}
}

// sessionShort is a session whose token ended so soon that another is no reason
// to connect again at once, time after time.
const sessionShort = time.Second

// isRevoked reports that the device, or its token, was shut out.
func isRevoked(err error) bool {
	if e, ok := errors.AsType[*CloseError](err); ok {
		return e.Code == wire.CloseRevoked
	}
	if e, ok := errors.AsType[*HandshakeError](err); ok {
		return e.Status == http.StatusForbidden && strings.HasPrefix(e.Body, parley.Revoked.String())
	}
	return false
}

// isSuspended reports that the backend has suspended the user. The client retries until they are reinstated.
func isSuspended(err error) bool {
	if e, ok := errors.AsType[*CloseError](err); ok {
		return e.Code == wire.CloseSuspended
	}
	e, ok := errors.AsType[*HandshakeError](err)
	return ok && e.Status == http.StatusLocked && strings.HasPrefix(e.Body, parley.Suspended.String())
}

// isLogin reports an error that another token may cure.
func isLogin(err error) bool {
	if e, ok := errors.AsType[*CloseError](err); ok {
		return e.Code >= 4300 && e.Code < 4400
	}
	if e, ok := errors.AsType[*HandshakeError](err); ok {
		return e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
	}
	return false
}

// isFatal reports an error that trying again does not cure.
func isFatal(err error) bool {
	if e, ok := errors.AsType[*CloseError](err); ok {
		return e.Code >= 4200 && e.Code < 4300
	}
	return errors.Is(err, ErrOtherUser)
}

// connectOnce connects and reads until the connection ends. token is what it came
// with, and pause how long the server wants to be left alone, 0 if it said nothing.
func (c *Client) connectOnce() (token string, welcomed bool, pause time.Duration, err error) {
	token, err = c.nextToken()
	if err != nil {
		return "", false, 0, fmt.Errorf("client: token: %w", err)
	}
	conn, err := c.dial(token)
	if err != nil {
		if e, ok := errors.AsType[*HandshakeError](err); ok {
			pause = e.RetryAfter
			if c.upgradeBlocked(e) { // without the HandshakeError, whose 403 would count against the token
				err = fmt.Errorf("%w: %s", ErrWebSocketBlocked, e.Error())
			}
		}
		return token, false, pause, err
	}
	s := c.newSession(conn, token)
	if err := c.attach(s); err != nil {
		_ = conn.Close()
		return token, true, 0, err
	}
	c.talking.Go(s.write)
	err = c.readWatched(s)
	c.detach(s)
	if s.layer != nil {
		s.layer.Close()
	}
	s.renewal.Wait()               // one asks for a token at a time
	if errors.Is(err, ErrClosed) { // by us
		err = s.leaving
	}
	return token, true, s.backIn, err
}

// attach makes a session the client's. c.mu must not be held.
func (c *Client) attach(s *session) error {
	w := s.welcome
	if err := c.committed(); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.usable(); err != nil {
		return err
	}
	tenant := tenantOf(s.token)
	if m := &c.meta; m.User != "" && (m.User != w.User || (m.Tenant != nil && *m.Tenant != tenant)) {
		return fmt.Errorf("%w: store user is %q, token is for %q in tenant %d", ErrOtherUser, m.User, w.User, tenant)
	}
	if err := c.startLayer(s, tenant); err != nil {
		return err
	}
	c.meta.User, c.meta.Tenant = w.User, &tenant
	c.meta.BodyMax = int(w.BodyMax)
	if c.meta.Stream == 0 {
		c.useStream(parley.StreamID(w.Stream))
	}
	switch incarnation := parley.Incarnation(w.Incarnation); c.meta.Incarnation {
	case incarnation:
	case 0:
		c.meta.Incarnation = incarnation
	default:
		c.restore(s, incarnation)
	}
	c.adoptWaiting(w.Features)
	c.putMeta()
	c.session, c.welcome = s, w
	c.clock = clockOf(s.token, w)
	c.endSilences(time.Now())
	close(c.online)
	c.connectionIs(Connection{Online: true})
	c.startSync(s)
	c.tickEncrypted()
	c.pump()
	return nil
}

// tenantOf is the tenant that a token names. The server alone checks it; here it
// says whose the store is.
func tenantOf(token string) parley.TenantID {
	return parley.TenantID(numberClaim(token, "tenant"))
}

// detach takes the session away, and tells everybody who waits for an answer.
func (c *Client) detach(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.end()
	c.session = nil
	answers := s.answers
	s.answers = nil
	for _, answer := range answers {
		answer(nil)
	}
	for _, answer := range s.held {
		answer(nil)
	}
	s.held = nil
	c.lost()
	for _, v := range c.conversations {
		v.sentMarks, v.pulling, v.stateDue = parley.Watermarks{}, false, false
	}
	c.pulls = nil
	c.unsettle()
	c.nobodyTypes()
}

// disconnected tells why there is no connection.
func (c *Client) disconnected(err error, fatal bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if fatal {
		c.giveUp(err)
		return
	}
	c.log.Debug("disconnected", "err", err)
	if errors.Is(err, errRenewed) {
		c.connection = Connection{Err: err} // not worth telling, if it is not for long
		return
	}
	c.connectionIs(Connection{Err: err})
}

func (c *Client) connectionIs(now Connection) {
	c.connection = now
	c.notes.add(note{kind: noteConnection})
}

// waitOnline waits for a session in which something can begin. Where there is
// one, it returns with c.mu held, so that it is not left before it is used.
func (c *Client) waitOnline(ctx context.Context) (*session, error) {
	for {
		c.mu.Lock()
		s, online, err := c.session, c.online, c.usable()
		if err == nil && s != nil && s.leaving == nil {
			return s, nil
		}
		c.mu.Unlock()
		if err != nil {
			return nil, err
		}
		select {
		case <-online:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-c.stopping.Done():
			c.mu.Lock()
			err := c.usable()
			c.mu.Unlock()
			if err == nil {
				err = ErrClosed
			}
			return nil, err
		}
	}
}
