package calls

import (
	"crypto/subtle"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/access/ratelimit"
)

// ringLimits keep a user from ringing others again and again. They are only in the leader's memory.
type ringLimits struct {
	all        *ratelimit.PerUser
	unanswered *ratelimit.PerUser // by memberKey
}

func newRingLimits() ringLimits {
	return ringLimits{all: ratelimit.New(20, 15*time.Second), unanswered: ratelimit.New(3, 5*time.Minute)}
}

func memberKey(u parley.UserID, c parley.ConversationID) (key parley.UserID) {
	subtle.XORBytes(key[:], u[:], c[:])
	return key
}

// check returns an error if the user must wait before they start a call.
func (l ringLimits) check(u parley.UserID, c parley.ConversationID, rings bool, now time.Time) error {
	wait := l.all.Wait(u, now)
	if rings {
		wait = max(wait, l.unanswered.Wait(memberKey(u, c), now))
	}
	if wait > 0 {
		return limitError{wait.Truncate(time.Second) + time.Second}
	}
	return nil
}

func (l ringLimits) count(u parley.UserID, c parley.ConversationID, rings bool, now time.Time) {
	l.all.Take(u, 1, now)
	if rings {
		l.unanswered.Take(memberKey(u, c), 1, now)
	}
}

// answered forgets a user's unanswered calls in a conversation.
func (l ringLimits) answered(u parley.UserID, c parley.ConversationID) {
	l.unanswered.Refill(memberKey(u, c))
}

type limitError struct{ wait time.Duration }

func (e limitError) Error() string {
	return fmt.Sprintf("%v: too many calls; the next one can start in %v", parley.SlowMode, e.wait)
}

func (e limitError) Unwrap() error { return &chat.SlowModeError{RetryAfter: e.wait} }
