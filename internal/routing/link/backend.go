package link

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/tenantclaim"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/wire"
)

// Opened is for gateway.Options.Opened.
func (l *Uplink) Opened(session wire.SessionID, who parley.Identity, device parley.DeviceID) {
	l.Attach(l.Open(session, who, device))
}

// sinceBoot is a clock that all gateways of a machine share, and nobody sets: were it
// set back, a client that came again would look like the older of its two sessions.
func sinceBoot() int64 {
	var t unix.Timespec
	_ = unix.ClockGettime(bootClock, &t) // it fails for unknown clocks alone
	return t.Nano() / 1000
}

// line is that of a session, nil where there is none.
func (l *Uplink) line(session wire.SessionID) *line {
	if place := l.lines.peek(uint32(session)); place != nil {
		if s := place.Load(); s != nil && s.session == session {
			return s
		}
	}
	return nil
}

// Ended implements gateway.Backend.
func (l *Uplink) Ended(session wire.SessionID, who parley.Identity, device parley.DeviceID) {
	if session == 0 {
		l.admissions.take(login{who, device})
		l.endLogin(who, device)
		return
	}
	if s := l.line(session); s != nil {
		l.Detach(s.Session)
	}
}

// endLogin reports that a login did not result in a session.
func (l *Uplink) endLogin(who parley.Identity, device parley.DeviceID) {
	if o := l.out.Load(); o != nil {
		if b, ok := o.begin(kindEnded, always); ok {
			o.end(appendMember(appendU64(b, 0), who, device))
		}
	}
}

// Submit implements gateway.Backend.
func (l *Uplink) Submit(session wire.SessionID, _ parley.Identity, requests []*wire.Request) {
	o, s := l.out.Load(), l.line(session)
	if l.holder != nil && s != nil {
		l.holder.submit(s, requests, Origin{})
		return
	}
	if o != nil && s != nil && s.submit(o, requests) {
		o.flush()
		return
	}
	ids := make([]uint32, len(requests))
	for i, r := range requests {
		ids[i] = r.Id
	}
	l.refuse(session, ids, parley.Overloaded) // none of them has left
	l.gateway.Flush()
}

// Authenticate implements gateway.Backend. While there is no link it is
// parley.Unavailable; with UplinkOptions.Hold it first waits for the next link.
func (l *Uplink) Authenticate(ctx context.Context, token string, device *wire.Device) (parley.Identity, *wire.Welcome, time.Time, error) {
	for {
		who, welcome, expires, err := l.TryAuthenticate(ctx, token, device)
		if !errors.Is(err, ErrNoLink) {
			return who, welcome, expires, err
		}
		if err = parley.Unavailable; l.holder != nil {
			err = l.Await(ctx)
		}
		if err != nil {
			return who, welcome, expires, err
		}
	}
}

// TryAuthenticate is Authenticate that returns ErrNoLink instead of waiting for a link. For a
// user of another shard, the error is a Redirect.
func (l *Uplink) TryAuthenticate(ctx context.Context, token string, device *wire.Device) (parley.Identity, *wire.Welcome, time.Time, error) {
	a, err := l.login(ctx, token, device)
	if err != nil {
		return parley.Identity{}, nil, time.Time{}, err
	}
	admitted := admission{token: tokenid.Of(token)}
	if l.holder != nil {
		admitted.opened, admitted.subject, admitted.incarnation = a.rank, a.welcome.User, a.incarnation
	}
	l.admissions.add(login{a.who, deviceOf(device)}, admitted)
	return a.who, a.welcome, a.expires, nil
}

// ErrNoLink reports a call that found no link, or whose link ended before the answer.
var ErrNoLink = errors.New("link: ended before the reply")

// login makes one attempt of Authenticate.
func (l *Uplink) login(ctx context.Context, token string, device *wire.Device) (authenticated, error) {
	id, answer := l.newCall()
	if err := l.ask(id, token, device); err != nil {
		l.endCall(id)
		return authenticated{}, err
	}
	select {
	case a, ok := <-answer:
		if !ok {
			return a, ErrNoLink
		}
		if a.code == codeRedirect {
			return a, Redirect{a.home}
		}
		if a.code == parley.BadToken && a.expires.UnixMicro() == causeTenantClaim {
			return a, tenantclaim.Err
		}
		if a.code != parley.OK {
			return a, a.code
		}
		return a, nil
	case <-ctx.Done():
	}
	if !l.endCall(id) { // it has come at this moment
		if a, ok := <-answer; ok && a.code == parley.OK {
			l.endLogin(a.who, deviceOf(device))
		}
	}
	return authenticated{}, ctx.Err()
}

func deviceOf(d *wire.Device) (id [16]byte) {
	copy(id[:], d.Device)
	return id
}

func (l *Uplink) newCall() (uint32, <-chan authenticated) {
	answer := make(chan authenticated, 1)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.call++
	l.calls[l.call] = answer
	return l.call, answer
}

// endCall has nobody wait for an answer. It is false if it has been given.
func (l *Uplink) endCall(id uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.calls[id]
	delete(l.calls, id)
	return ok
}

// ask sends a call.
func (l *Uplink) ask(id uint32, token string, device *wire.Device) error {
	d, err := device.MarshalVT()
	if err != nil {
		return err
	}
	o := l.out.Load()
	if o == nil {
		return ErrNoLink
	}
	b, ok := o.begin(kindAuthenticate, requestBytesMax)
	if !ok && o.reason() != nil {
		return ErrNoLink
	}
	if !ok {
		return parley.Unavailable
	}
	o.end(append(appendBytes(appendU32(b, id), token), d...))
	o.flush()
	return nil
}
