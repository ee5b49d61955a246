package watch

import (
	"time"

	"github.com/parleychat/parley/wire"
)

const (
	typingMax   = 8               // conversations in which a session types at once
	typingEvery = 2 * time.Second // between two notifications for one conversation
)

// typed is a session's last typing notification for a conversation.
type typed struct {
	Key
	at     time.Time
	active bool
}

// Typing rate-limits a typing notification and returns its recipients: the other users'
// sessions that watch the conversation. A session that is not registered has none.
func (w *Table) Typing(session wire.SessionID, k Key, active bool, now time.Time) []Viewer {
	w.mu.Lock()
	defer w.mu.Unlock()
	by := w.sessions[session]
	if by == nil {
		return nil
	}
	if !by.mayType(k, active, now) {
		w.TypingDropped.Add(1)
		return nil
	}
	c := w.open[k]
	if c == nil {
		return nil
	}
	list := make([]Viewer, 0, len(c.watchers))
	for _, s := range c.watchers {
		if s.who.User != by.who.User {
			list = append(list, Viewer{s.id, s.who, k.Conversation})
		}
	}
	return list
}

// mayType records a notification and reports whether to pass it on. The first stop after a
// start always passes.
func (s *watcher) mayType(k Key, active bool, now time.Time) bool {
	at, oldest := -1, 0
	for i := range s.typed {
		if s.typed[i].Key == k {
			at = i
		}
		if s.typed[i].at.Before(s.typed[oldest].at) {
			oldest = i
		}
	}
	if at < 0 {
		at = oldest
	}
	t := &s.typed[at]
	if t.Key == k && t.active && !active {
		t.active = false // the time stays, so an immediate restart is still limited
		return true
	}
	if !t.at.IsZero() && now.Sub(t.at) < typingEvery {
		return false
	}
	*t = typed{k, now, active}
	return true
}
