package calls

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/access/ratelimit"
	"github.com/parleychat/parley/internal/rules"
)

// ringLimits keep a user from ringing others again and again. They are only in the leader's memory.
type ringLimits struct {
	all        *ratelimit.PerUser
	unanswered *ratelimit.PerUser // by pairKey
}

func newRingLimits() ringLimits {
	return ringLimits{all: ratelimit.New(20, 15*time.Second), unanswered: ratelimit.New(3, 5*time.Minute)}
}

func pairKey(caller, callee parley.UserID) parley.UserID {
	sum := sha256.Sum256(append(caller[:], callee[:]...))
	return parley.UserID(sum[:len(caller)])
}

// pairs returns a key for each user whom a caller rings in a conversation. A new group thus gives the caller no further rings.
func pairs(caller parley.UserID, row rules.Conversation) (keys []parley.UserID) {
	for i := range row.Members() {
		if m := row.Place(i); m.Role() != 0 && m.User() != caller {
			keys = append(keys, pairKey(caller, m.User()))
		}
	}
	return keys
}

// check returns an error if a member must wait before they start a call.
func (l ringLimits) check(caller rules.Member, rings bool, now time.Time) error {
	wait := l.all.Wait(caller.User(), now)
	if rings {
		for _, key := range pairs(caller.User(), caller.Row) {
			wait = max(wait, l.unanswered.Wait(key, now))
		}
	}
	if wait > 0 {
		return limitError{wait.Truncate(time.Second) + time.Second}
	}
	return nil
}

// count records the start of a call. A direct call back counts as an answer.
func (l ringLimits) count(caller rules.Member, rings bool, now time.Time) {
	l.all.Take(caller.User(), 1, now)
	if rings {
		for _, key := range pairs(caller.User(), caller.Row) {
			l.unanswered.Take(key, 1, now)
		}
	}
	if caller.Row.Kind() == parley.Direct {
		l.answered(caller.Peer().User(), caller.Row)
	}
}

// answered forgets a user's unanswered calls to all members, so that one who never answers cannot stop a group's calls.
func (l ringLimits) answered(caller parley.UserID, row rules.Conversation) {
	for _, key := range pairs(caller, row) {
		l.unanswered.Refill(key)
	}
}

type limitError struct{ wait time.Duration }

func (e limitError) Error() string {
	return fmt.Sprintf("%v: too many calls; the next one can start in %v", parley.SlowMode, e.wait)
}

func (e limitError) Unwrap() error { return &chat.SlowModeError{RetryAfter: e.wait} }
