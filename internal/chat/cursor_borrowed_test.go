package chat

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestBorrowedCursor(t *testing.T) {
	strict.Test(t)
	w := open(t, Options{})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	w.say(u[0], c, "hello")
	w.clock.pass(40 * 24 * time.Hour)
	w.say(u[0], w.group(u[0]), "tick") // advances the floor
	own, sent, day := w.engine.Incarnation(), w.state(u[1], c).Changed.UnixMicro(), (24 * time.Hour).Microseconds()
	for _, lent := range []struct {
		name string
		cursor
		full bool
	}{
		{"the same clock", cursor{incarnation: own, since: sent}, false},
		{"a clock 30 days ahead", cursor{incarnation: own, since: sent + 30*day}, false},
		{"another shard's full listing", cursor{whole: true, incarnation: own, since: sent}, false},
		{"stale", cursor{incarnation: own, since: sent - 30*day}, true},
		{"from the future", cursor{incarnation: own, since: sent + 100*day}, true},
		{"from before a restore", cursor{incarnation: own + 1, since: sent}, true},
		{"without a time", cursor{incarnation: own}, true},
		{"the smallest time", cursor{incarnation: own, since: math.MinInt64}, true},
	} {
		all, last := w.list(u[1], append(Cursor{shard.BorrowedCursor}, lent.encode()...), 10, nil)
		if !slices.Equal(conversations(all), []parley.ConversationID{c}) || last.Authoritative != lent.full {
			t.Errorf("%s: listed %v, authoritative %v", lent.name, conversations(all), last.Authoritative)
		}
	}
}
