package chat

import (
	"fmt"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/rules"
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
	mu sync.Mutex // guards below
	// current becomes previous when it is full, or older than the longest interval.
	current, previous map[slowSender]slowSend
	since             time.Time
}

const slowSendersMax = 1 << 18

type slowSender struct {
	conversation parley.ConversationID
	user         parley.UserID
}

type slowSend struct {
	at     time.Time
	stream parley.StreamID
	number parley.Number
}

// admit decides whether a member's send goes to the log. With parley.SlowMode, Expected is the wait in milliseconds.
func (x *slowMode) admit(m rules.Member, limits sendLimits, body []byte, now time.Time) engine.Result {
	from, stream, number, kind := rules.SendOf(body)
	key := slowSender{parley.ConversationID(body), from}
	stored := m.Streams().Decide(stream, number, rules.SendHash(body))
	if stored.Repeat || stored.Code == parley.NumberReused {
		return engine.Result{} // apply answers it, and stores nothing
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	last := x.last(key)
	extras, _, _ := rules.ContentOf(body)
	code, interval := m.SendRefusal(kind, &extras, now.UnixMicro()), limits.own
	switch wait := last.at.Add(interval).Sub(now); {
	case last.stream == stream && last.number == number: // it is in flight, or apply has refused it
	case stored.Code == parley.ResendUnknown:
		return stored
	case stored.Code == parley.OK && code != parley.OK:
		return engine.Result{Code: code}
	case wait > 0 && wait <= interval+time.Second: // a longer wait means that the clock was set back
		return retryAfter(wait)
	case stored.Code != parley.OK:
		return stored
	case limits.room != 0:
		if wait := x.takeRoomTurn(key.conversation, limits.room, now.Sub(last.at), now); wait > 0 {
			return retryAfter(wait)
		}
	}
	x.remember(key, slowSend{now, stream, number}, now)
	return engine.Result{}
}

func retryAfter(wait time.Duration) engine.Result {
	return engine.Result{Code: parley.SlowMode, Expected: parley.Number((wait + time.Millisecond - 1) / time.Millisecond)}
}

func (x *slowMode) last(key slowSender) slowSend {
	if last, known := x.current[key]; known {
		return last
	}
	return x.previous[key]
}

func (x *slowMode) remember(key slowSender, send slowSend, now time.Time) {
	if x.current == nil || len(x.current) >= slowSendersMax || now.Sub(x.since) > parley.SlowModeMax {
		x.previous, x.current, x.since = x.current, make(map[slowSender]slowSend), now
	}
	x.current[key] = send
}
