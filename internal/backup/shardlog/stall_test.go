package shardlog

import (
	"testing"
	"time"
)

func TestStalledRound(t *testing.T) {
	w := newWorld(t)
	w.node.Now = func() time.Time { return at(6) }
	w.a.say(1, 3, 5)
	w.b.say(1, 1000)    // a wrong clock
	w.ship(2, w.a, w.b) // it begins at second 2, and reads the logs at second 6
	w.want(at(2), "0-3: 1 4-7: 1 1000")

	w.ship(8, w.a, w.b)
	w.want(at(2), "0-3: 1 4-7: 1 1000")
	w.want(at(4), "0-3: 1 3 4-7: 1 1000")
	w.want(latest, "0-3: 1 3 5 4-7: 1 1000")
}
