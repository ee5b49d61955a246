package bench

import (
	"slices"
	"time"

	"github.com/parleychat/parley/wire"
)

// SDK has the users of a scenario make the requests of a chat screen on the TypeScript SDK.
// The tests of both must match testdata/sdk-trace.json.
type SDK struct {
	Typing    time.Duration `yaml:"typing"`     // how long a user types each message
	ReadAfter time.Duration `yaml:"read_after"` // mean time until a user opens a chat with a new message
}

func (s SDK) enabled() bool { return s != SDK{} }

const (
	typingEvery = 4 * time.Second       // between the SDK's typing hints
	marksApart  = time.Second           // at least, between its requests with watermarks
	renderTime  = 30 * time.Millisecond // until the screen shows a message and marks it as read
)

// screen is the state of a user's app. It always shows one chat. It is guarded by user.mu.
type screen struct {
	open    int32    // the place that it shows
	watched bool     // whether this connection watches that place
	plans   []action // the earliest first
	drafts  int      // planned sends
	markAt  time.Duration
	timer   *time.Timer
}

// action is something that a user will do in a chat.
type action struct {
	at    time.Duration
	kind  actionKind
	place int32
}

type actionKind uint8

const (
	actionOpen actionKind = iota
	actionRead
	actionType
	actionSend
)

func (s *screen) plan(at time.Duration, kind actionKind, p int32) {
	i := len(s.plans)
	for i > 0 && s.plans[i-1].at > at {
		i--
	}
	s.plans = slices.Insert(s.plans, i, action{at, kind, p})
}

// draft has the user open a chat, type and send. The message's latency counts from the planned end of the typing.
func (u *user) draft(p int32, from time.Duration) {
	u.show(p, from)
	end := from + renderTime + u.run.Scenario.SDK.Typing
	for at := from + renderTime; at < end; at += typingEvery {
		u.screen.plan(at, actionType, p)
	}
	u.screen.plan(end, actionSend, p)
	u.screen.drafts++
}

func (u *user) show(p int32, now time.Duration) {
	s := &u.screen
	if s.open != p {
		s.open, s.watched = p, false
	}
	if u.places[p].unread {
		s.plan(now+renderTime, actionRead, p)
	}
}

// planReads decides when the user reads the messages that have arrived.
func (u *user) planReads(now time.Duration) {
	s := &u.screen
	for _, p := range u.dirty {
		at := &u.places[p]
		if at.unread || at.seen == at.held.prefix {
			continue
		}
		at.unread = true
		if p == s.open { // one mark says both delivered and read
			s.plan(now+renderTime, actionRead, p)
			s.markAt = max(s.markAt, now+renderTime)
			continue
		}
		mean := u.run.Scenario.SDK.ReadAfter
		s.plan(now+mean/2+time.Duration(u.random.Uint64()%uint64(mean+1)), actionOpen, p)
	}
}

// act performs the actions that are due.
func (u *user) act(b *batch, now time.Duration) error {
	if !u.run.Scenario.SDK.enabled() {
		return nil
	}
	s := &u.screen
	u.planReads(now)
	for len(s.plans) > 0 && s.plans[0].at <= now {
		a := s.plans[0]
		s.plans = slices.Delete(s.plans, 0, 1)
		u.perform(b, a, now)
		if err := u.flush(b); err != nil {
			return err
		}
	}
	if s.watched || u.syncing {
		return nil
	}
	s.watched = true
	return u.request(b, slot{kind: slotWatch})
}

func (u *user) perform(b *batch, a action, now time.Duration) {
	switch at := &u.places[a.place]; {
	case a.kind == actionType:
		b.add(&wire.Request{Typing: &wire.Typing{Conversation: at.id[:], Active: true}}, requestOverhead)
	case a.kind == actionSend:
		u.screen.drafts--
		u.due.push(a.at)
		u.drawn = append(u.drawn, a.place)
	case !at.unread: // the user has looked at the chat in the meantime
	case a.kind == actionOpen:
		u.show(a.place, now)
	case a.kind == actionRead:
		at.unread, at.seen = false, at.held.prefix
		if !at.dirty {
			at.dirty = true
			u.dirty = append(u.dirty, a.place)
		}
	}
}

// setTimer gives the user a turn when the next action or watermark is due.
func (u *user) setTimer(now time.Duration) {
	s := &u.screen
	marks := len(u.dirty) > 0 && s.markAt > now
	if !marks && len(s.plans) == 0 {
		return
	}
	next := s.markAt
	if len(s.plans) > 0 && (!marks || s.plans[0].at < next) {
		next = s.plans[0].at
	}
	if s.timer != nil {
		s.timer.Reset(next - u.run.now())
		return
	}
	s.timer = time.AfterFunc(next-u.run.now(), func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.proceed(u.run.now())
	})
}
