package calls

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/expiring"
	"github.com/parleychat/parley/internal/base/ratelimit"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
)

const (
	unansweredMax   = 3
	unansweredEvery = 5 * time.Minute
)

// ringLimits keep a user from disturbing others again and again. They are only in the leader's memory.
type ringLimits struct {
	all        *ratelimit.PerUser
	moves      *ratelimit.PerUser // that a user has asked for
	unanswered *ratelimit.PerUser // by pairKey

	lastRing expiring.Map[parley.UserID, time.Time] // by pairKey
}

func newRingLimits() *ringLimits {
	return &ringLimits{
		all: ratelimit.New(20, 15*time.Second), moves: ratelimit.New(3, time.Minute), unanswered: ratelimit.New(unansweredMax, unansweredEvery),
	}
}

func pairKey(caller, callee parley.UserID) parley.UserID {
	sum := sha256.Sum256(append(caller[:], callee[:]...))
	return parley.UserID(sum[:len(caller)])
}

// answered forgets a caller's unanswered calls to a user.
func (l *ringLimits) answered(caller, callee parley.UserID) {
	l.unanswered.Refill(pairKey(caller, callee))
}

// callees returns the members whom a call can ring.
func callees(caller parley.UserID, row rules.Conversation) (members []rules.Member) {
	for i := range row.Members() {
		if m := row.Place(i); m.Role() != 0 && m.User() != caller {
			members = append(members, m)
		}
		if len(members)+1 >= actions.QuietMembers {
			return nil
		}
	}
	return members
}

// checkLimits returns an error if the user must wait before they start a call.
func (r *request) checkLimits(ctx context.Context, rings bool) error {
	wait := r.limits.all.Wait(r.who.User, r.opts.Now())
	if rings && r.id.conversation.IsDirect() {
		for _, callee := range callees(r.who.User, r.member.Row) {
			wait = max(wait, r.ringWait(ctx, callee))
		}
	}
	return mustWait("too many calls", wait)
}

// checkSlowMode returns an error if the user could not send a call's message now.
func (r *request) checkSlowMode() error {
	interval := r.member.Row.SlowMode()
	if interval == 0 || r.member.Role() >= parley.RoleAdmin {
		return nil
	}
	last := r.opts.Service.LastSlowSend(r.id.member(r.who.User))
	return mustWait("slow mode is on", min(last.Add(interval).Sub(r.opts.Now()), interval))
}

// ringWait returns how long the user must wait before they ring a member again. A message from that member ends the wait.
func (r *request) ringWait(ctx context.Context, callee rules.Member) time.Duration {
	key, now := pairKey(r.who.User, callee.User()), r.opts.Now()
	if rang, ok := r.limits.lastRing.Get(key, now); ok && r.hasReplied(ctx, callee, rang) {
		r.limits.answered(r.who.User, callee.User())
	}
	return r.limits.unanswered.Wait(key, now)
}

// hasReplied looks in this conversation, and in the direct one of both users if this shard has it.
func (r *request) hasReplied(ctx context.Context, callee rules.Member, since time.Time) bool {
	if r.wroteSince(ctx, r.id, callee, since) {
		return true
	}
	direct := callID{tenant: r.id.tenant, conversation: parley.DirectConversation(r.id.tenant, r.who.User, callee.User())}
	if direct.conversation == r.id.conversation || !r.owns(direct) {
		return false
	}
	row, err := r.row(ctx, direct)
	return err == nil && r.wroteSince(ctx, direct, row.Member(callee.User()), since)
}

func (r *request) wroteSince(ctx context.Context, in callID, m rules.Member, since time.Time) bool {
	if m.None() || m.LastOwn() == 0 {
		return false
	}
	page, err := r.opts.Service.InspectMessages(ctx, in.tenant, in.conversation, parley.SeqRange{From: m.LastOwn(), To: m.LastOwn()}, 1, false)
	return err == nil && len(page.Items) > 0 && page.Items[0].Message.Kind.Counts() && page.Items[0].Message.At.After(since)
}

// countRings records whom a new call rings, and exempts the members whom the user has rung too often.
// The limit is for each pair of users, so a new group gives a caller no further rings.
func (r *request) countRings(ctx context.Context) {
	for _, callee := range callees(r.who.User, r.member.Row) {
		key, now := pairKey(r.who.User, callee.User()), r.opts.Now()
		if r.ringWait(ctx, callee) > 0 {
			r.opts.Service.CallState().Unrung.Set(r.id.member(callee.User()), r.id.seq, now, 2*actions.RingTime)
			continue
		}
		r.limits.unanswered.Take(key, 1, now)
		r.limits.lastRing.Set(key, now, now, unansweredMax*unansweredEvery)
		if r.id.conversation.IsDirect() { // a call back counts as an answer
			r.limits.answered(callee.User(), r.who.User)
		}
	}
}

// mustWait returns nil unless the wait is positive.
func mustWait(cause string, wait time.Duration) error {
	if wait <= 0 {
		return nil
	}
	return limitError{cause, wait.Truncate(time.Second) + time.Second}
}

type limitError struct {
	cause string
	wait  time.Duration
}

func (e limitError) Error() string {
	return fmt.Sprintf("%v: %s; the next call can start in %v", parley.SlowMode, e.cause, e.wait)
}

func (e limitError) Unwrap() error { return &chat.SlowModeError{RetryAfter: e.wait} }
