package people

import (
	"errors"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// TokenSockets are Sockets that know the token of each session.
type TokenSockets interface {
	EndRevokedTokens(u parley.UserID, revoked func(token [16]byte) bool)
}

// Revocations closes the sessions of revoked devices, revoked tokens, and erased or suspended users that the
// request for the revocation has not closed. That happens if their gateway has no link to the
// user's home, if their handshake was in progress, or if a background job has begun the erasure. Set Devices before use.
type Revocations struct {
	Devices *Devices

	task *work.Task // nil before Start

	mu  sync.Mutex // guards due
	due map[parley.UserID]time.Time
}

// recheckEvery is also the least delay of a check, which lets the home reply first to a client
// that revokes itself.
const recheckEvery = 2 * time.Second

// Start makes the checks until the pool closes.
func (r *Revocations) Start(pool *work.Pool) {
	r.task = pool.NewTask(recheckEvery, func() time.Duration { return r.Round(time.Now()) })
}

// Recheck has a user's sessions checked soon. It does not wait.
func (r *Revocations) Recheck(u parley.UserID) { r.checkAt(u, time.Now().Add(recheckEvery)) }

func (r *Revocations) checkAt(u parley.UserID, at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.due == nil {
		r.due = map[parley.UserID]time.Time{}
	}
	if was, ok := r.due[u]; !ok || at.Before(was) {
		r.due[u] = at
	}
	r.task.Wake()
}

// Round makes the checks that are due, and returns the pause before the next round.
func (r *Revocations) Round(now time.Time) time.Duration {
	var users []parley.UserID
	pause := recheckEvery
	r.mu.Lock()
	for u, at := range r.due {
		if !at.After(now) {
			users = append(users, u)
			delete(r.due, u)
		}
	}
	if len(r.due) == 0 {
		r.due, pause = nil, work.Idle // frees the memory of a burst
	}
	r.mu.Unlock()
	for _, u := range users {
		if !r.check(u) {
			r.checkAt(u, now)
		}
	}
	return pause
}

// check returns false if it must be repeated, because the user's home has not answered.
func (r *Revocations) check(u parley.UserID) bool {
	d, directory := r.Devices, chat.DirectoryOf(r.Devices.Service)
	for _, session := range d.Sockets.Sessions(u, nil) {
		id, open := d.Sockets.Device(session)
		if !open {
			continue
		}
		if !directory.Current(u) { // Admits would wait
			return false
		}
		if err := d.Service.Admits(parley.Identity{User: u}, id); errors.Is(err, parley.Revoked) {
			d.disconnect(u, id)
		} else if errors.Is(err, parley.Suspended) {
			d.Sockets.EndDevice(u, id, wire.CloseSuspended, parley.Suspended.String())
		} else if err != nil {
			return false
		}
	}
	return d.endRevokedTokens(u)
}

// endRevokedTokens closes the sessions that use a revoked token. It returns false if the user's
// home has not answered.
func (d *Devices) endRevokedTokens(u parley.UserID) bool {
	answered, directory := true, chat.DirectoryOf(d.Service)
	if sockets, ok := d.Sockets.(TokenSockets); ok {
		sockets.EndRevokedTokens(u, func(token [16]byte) bool {
			err := directory.AdmitsToken(u, token)
			revoked := errors.Is(err, parley.Revoked)
			answered = answered && (err == nil || revoked)
			return revoked
		})
	}
	return answered
}
