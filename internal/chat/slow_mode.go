package chat

import (
	"fmt"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/expiring"
	"github.com/parleychat/parley/internal/chat/callstate"
	"github.com/parleychat/parley/internal/chat/rules"
)

// SlowModeError says how long a member must wait before their next message. It matches parley.SlowMode.
type SlowModeError struct{ RetryAfter time.Duration }

// Error names the wait.
func (e *SlowModeError) Error() string {
	return fmt.Sprintf("%v: the next message can be sent in %v", parley.SlowMode, e.RetryAfter)
}

// Unwrap returns parley.SlowMode.
func (e *SlowModeError) Unwrap() error { return parley.SlowMode }

// slowMode remembers each member's last send to a conversation with slow mode, or to a room. It is only in the
// leader's memory, so a flood causes no writes, and a failover allows each member one early message.
type slowMode struct {
	calls   callstate.State
	elected time.Time // when this node began to lead; zero on a standalone server

	mu sync.Mutex // guards below
	// sends rotates when its young generation is full, or older than the longest interval.
	sends expiring.Generations[slowSender, slowSend]
	since time.Time
}

const slowSendersMax = 1 << 18

type slowSender struct {
	conversation parley.ConversationID
	user         parley.UserID
	extra        bool // see room_bytes.go
}

type slowSend struct {
	at     time.Time
	stream parley.StreamID
	number parley.Number
	size   int32
}

// admit decides whether a member's send goes to the log. With parley.SlowMode, Expected is the wait in milliseconds.
func (x *slowMode) admit(m rules.Member, limits sendLimits, body []byte, now time.Time) engine.Result {
	from, stream, number, kind := rules.SendOf(body)
	key := slowSender{conversation: parley.ConversationID(body), user: from}
	stored := m.Streams().Decide(stream, number, rules.SendHash(body))
	if stored.Repeat || stored.Code == parley.NumberReused {
		return engine.Result{} // apply answers it, and stores nothing
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	last := x.last(key)
	extras, _, _ := rules.ContentOf(body)
	code := m.SendRefusal(kind, &extras, now.UnixMicro())
	switch wait := last.wait(limits.own, now); {
	case last.covers(body, limits): // it is in flight, or apply has refused it
	case stored.Code == parley.ResendUnknown:
		return stored
	case stored.Code == parley.OK && code != parley.OK:
		return engine.Result{Code: code}
	case stored.Code == parley.OK && x.continuesCall(m, body, now):
		return engine.Result{}
	case wait > 0:
		return retryAfter(wait)
	case stored.Code != parley.OK:
		return stored
	case limits.room != 0:
		turn := roomTurn{key, limits.room, now.Sub(last.at), costOf(len(body), limits.room)}
		if wait := x.roomWait(turn, now); wait > 0 {
			return retryAfter(wait)
		}
		x.takeRoomTurn(turn, now)
	}
	x.remember(key, slowSend{now, stream, number, int32(len(body))}, now)
	return engine.Result{}
}

// predict returns how long admit would make a new send wait, or 0. It counts nothing.
func (x *slowMode) predict(m rules.Member, limits sendLimits, body []byte, now time.Time) time.Duration {
	key := slowSender{conversation: parley.ConversationID(body), user: m.User()}
	x.mu.Lock()
	defer x.mu.Unlock()
	last := x.last(key)
	if last.covers(body, limits) || x.continuesCall(m, body, now) {
		return 0
	}
	if wait := last.wait(limits.own, now); wait > 0 || limits.room == 0 {
		return wait
	}
	return x.roomWait(roomTurn{key, limits.room, now.Sub(last.at), costOf(len(body), limits.room)}, now)
}

// covers reports whether a send can use the turn of this one: it has the same number, and in a room costs no more.
func (s slowSend) covers(body []byte, limits sendLimits) bool {
	_, stream, number, _ := rules.SendOf(body)
	return s.stream == stream && s.number == number && (limits.room == 0 || len(body) <= max(int(s.size), ordinaryBytes))
}

// wait returns what is left of an interval after the send.
func (s slowSend) wait(interval time.Duration, now time.Time) time.Duration {
	wait := s.at.Add(interval).Sub(now)
	if wait < 0 || wait > interval+time.Second { // the latter if the clock was set back
		return 0
	}
	return wait
}

func retryAfter(wait time.Duration) engine.Result {
	return engine.Result{Code: parley.SlowMode, Expected: parley.Number((wait + time.Millisecond - 1) / time.Millisecond)}
}

func (x *slowMode) last(key slowSender) slowSend { return x.sends.Get(key) }

func (x *slowMode) remember(key slowSender, send slowSend, now time.Time) {
	if x.sends.Young() >= slowSendersMax || now.Sub(x.since) > parley.SlowModeMax {
		x.sends.Rotate()
		x.since = now
	}
	x.sends.Set(key, send)
}
