package engine

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

type authorMachine struct{ receiptMachine }

func (authorMachine) AuthorOf(c *Command) uint64 { return uint64(c.Body[0]) }

// testSender returns the origin and the author of its next command.
type testSender func(*rand.Rand) (origin uint64, author byte)

// spacedShare returns the share of 30 seconds in which the interval applies. The crowd sends 600 independent commands a second,
// and each loop sends one 1 ms after every commit.
func spacedShare(crowd testSender, loops []testSender) float64 {
	v := newInterval(&Options{CommitInterval: 15 * time.Millisecond}, authorMachine{})
	random := rand.New(rand.NewPCG(1, 2))
	send := func(s testSender) {
		origin, author := s(random)
		v.proposed(origin, []Command{{Body: []byte{author}}}, timing.Now())
	}
	const steps = 30_000
	spaced := 0
	for range steps {
		time.Sleep(time.Millisecond)
		since := timing.Now() - v.last
		if random.IntN(10) < 6 {
			send(crowd)
		}
		if since == time.Millisecond {
			for _, loop := range loops {
				send(loop)
			}
		}
		if v.applies {
			spaced++
		}
		if since >= max(v.current(), 2*time.Millisecond) {
			v.committed()
		}
	}
	return float64(spaced) / steps
}

func TestCommitIntervalEndsForASenderWhoWaits(t *testing.T) {
	sessions := func(r *rand.Rand) (uint64, byte) { return 2 + r.Uint64N(300), 0 }
	session := func(*rand.Rand) (uint64, byte) { return 1, 0 }
	users := func(r *rand.Rand) (uint64, byte) { return 0, byte(2 + r.IntN(250)) }
	bot := func(*rand.Rand) (uint64, byte) { return 0, 1 }
	for _, c := range []struct {
		name  string
		crowd testSender
		loops []testSender
	}{
		{"sessions", sessions, nil},
		{"an app that sends everything by REST", users, nil},
		{"a bot that does not wait", bot, nil},
		{"a session in a loop", sessions, []testSender{session}},
		{"a bot in a loop", sessions, []testSender{bot}},
		{"a bot in three loops", sessions, []testSender{bot, bot, bot}},
		{"a bot in a loop beside other REST calls", users, []testSender{bot}},
		{"a loop with changing authors", sessions, []testSender{users}},
	} {
		synctest.Test(t, func(t *testing.T) {
			share := spacedShare(c.crowd, c.loops)
			if (c.loops == nil && share < 0.95) || (c.loops != nil && share > 0.06) {
				t.Errorf("%s: the interval applies for %.2f of the time", c.name, share)
			}
		})
	}
}

// In a cluster, a commit can take more than half of the interval.
func TestASenderWithSlowCommitsIsRecognised(t *testing.T) {
	var senders waitingSenders
	for commit := uint32(1); commit <= waitsAfter; commit++ {
		known, unknown := senders.proposed(1, commit, true), senders.proposed(0, commit, true)
		if known != (commit == waitsAfter) || unknown {
			t.Errorf("after %d commits, the session waits: %v, and the callers without one: %v", commit, known, unknown)
		}
	}
}
