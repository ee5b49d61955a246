package calls

import (
	"context"
	"slices"
	"time"
)

// ghostTime is how long LiveKit may list several participants while it counts one. With Redis, it lists those of a
// crashed node until the room is deleted.
const ghostTime = time.Minute

// census is what LiveKit has last said about a room. One request counts the participants of all rooms, and
// those of one room are listed only if they may have changed.
type census struct {
	present     []participant
	count       int       // of the round in which present was listed
	settled     bool      // the call is active, and has two users
	found       time.Time // when the room was last known to exist
	singleSince time.Time // since when the count is 1, or zero
}

// outdated reports whether a room's participants must be listed. The count lags by seconds,
// so it is not trusted while the end of the call depends on it.
func (r *room) outdated(count int, now time.Time) bool {
	for _, g := range r.guests {
		if g.connecting(now) {
			return true
		}
	}
	return !r.settled || count != r.count || count < len(r.present)
}

// record stores a list of participants that was requested at the given time.
func (r *room) record(present []participant, asked time.Time) {
	r.present = present
	for _, p := range present {
		if g := r.guests[p]; !g.admitted.After(asked) {
			r.guests[p] = guest{left: g.left}
		}
	}
}

// survey updates a room's census from the counts of a round, and reports whether LiveKit has answered.
// It takes the conversation's lock, but does not hold it during a request.
func (x *Switchboard) survey(ctx context.Context, r *room, counts map[string]int) bool {
	count, found := counts[r.name]
	unlock, now := x.lock(ctx, r.id.conversation), x.opts.Now()
	if found {
		r.found = now
	}
	if count != 1 {
		r.singleSince = time.Time{}
	} else if r.singleSince.IsZero() {
		r.singleSince = now
	}
	outdated := r.outdated(count, now)
	unlock()
	if !outdated {
		return true
	}
	present, err := x.participants(ctx, r)
	if err != nil {
		return false
	}
	defer x.lock(ctx, r.id.conversation)()
	r.count = count
	r.record(present, now)
	return true
}

// hasCompany reports whether two users are in the room.
func (c *census) hasCompany(now time.Time) bool {
	return severalUsers(c.present) && (c.singleSince.IsZero() || now.Sub(c.singleSince) < ghostTime)
}

func severalUsers(list []participant) bool {
	return slices.ContainsFunc(list, func(p participant) bool { return p.user != list[0].user })
}
