package people

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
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

	mu  sync.Mutex // guards due
	due map[parley.UserID]struct{}
}

// recheckEvery is also the least delay of a check, which lets the home reply first to a client
// that revokes itself.
const recheckEvery = 2 * time.Second

// Recheck has a user's sessions checked soon. It does not wait.
func (r *Revocations) Recheck(u parley.UserID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.due == nil {
		r.due = map[parley.UserID]struct{}{}
	}
	r.due[u] = struct{}{}
}

// Run makes the checks until sleep returns false.
func (r *Revocations) Run(sleep func(time.Duration) bool) {
	for waiting := map[parley.UserID]struct{}{}; sleep(recheckEvery); {
		maps.DeleteFunc(waiting, func(u parley.UserID, _ struct{}) bool { return r.check(u) })
		if len(waiting) == 0 {
			waiting = map[parley.UserID]struct{}{} // frees the memory of a burst
		}
		r.mu.Lock()
		due := r.due
		r.due = nil
		r.mu.Unlock()
		maps.Copy(waiting, due)
	}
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
