// Package shed decides when new sends are refused, so that accepted ones stay fast.
//
// A queue is overloaded if it is both long and slow. Either alone is not: a long queue on a fast
// machine empties in time, and a short one that is slow has met a pause, which refusals cannot help.
// Other requests, such as receipts, complete accepted work and are never shed.
// See docs/internals/decisions/0040-shed-sends.md.
package shed

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

const (
	// More than bulkSends sends of one session are refused once work waits for bulkDelay. The log
	// refuses all others at maxDelay.
	bulkSends = 32
	bulkDelay = 100 * time.Millisecond
	maxDelay  = 500 * time.Millisecond

	// Queues are short below these lengths.
	inputMin   = 4096 // sends, and readCost for each read
	backlogMin = 8192 // commands
	readCost   = 2

	// retryMs is the least that a refused client waits; the most is twice that. Earlier retries
	// would take the CPU from accepted sends.
	retryMs = 400
)

// Sends counts the sends among requests.
func Sends(requests []*wire.Request) (n int) {
	for _, r := range requests {
		if r.Send != nil {
			n++
		}
	}
	return n
}

// Refusal returns the error for the sends of one socket read.
func Refusal() wire.Error {
	return wire.Error{Code: uint32(parley.Overloaded), Name: parley.Overloaded.String(), RetryAfterMs: retryMs + rand.Uint32N(retryMs)}
}

func tooSlowForBulk(delay time.Duration, sends int) bool {
	return delay > bulkDelay && sends > bulkSends
}

// Input watches the requests that wait in the kernel for a gateway to read them. The poller's
// wakeup queues behind the readable sockets, so it waits as long as they do.
//
// It never refuses a few sends. Their refusal would cost the poller the same read and write as their receipt, and they would come again.
type Input struct {
	Overload Signal

	since atomic.Int64 // when the pending wakeup was sent; 0 without one
	taken int          // since the last wakeup; owned by the poller
}

// Waking records that a wakeup was sent.
func (q *Input) Waking(now time.Duration) { q.since.Store(int64(now)) }

// Woken records that the poller has received it.
func (q *Input) Woken() {
	q.since.Store(0)
	q.taken = 0
}

// Admit reports whether the poller should accept the sends of one read.
func (q *Input) Admit(now time.Duration, sends int) bool {
	if since := time.Duration(q.since.Load()); q.taken >= inputMin && since != 0 {
		refuse := tooSlowForBulk(now-since, sends)
		if refuse || now-since > maxDelay {
			q.Overload.Raise(now)
		}
		if refuse {
			return false
		}
	}
	q.taken += readCost + sends
	return true
}

// Backlog watches the commands that wait for a log. It is safe for concurrent use.
type Backlog struct {
	Overload Signal

	commands atomic.Int64
	oldest   atomic.Int64 // about when the oldest of them arrived
}

// Admit reports whether the sends among the requests of one read should be accepted.
func (q *Backlog) Admit(now time.Duration, requests []*wire.Request) bool {
	if q.commands.Load() < backlogMin {
		return true
	}
	if delay := now - time.Duration(q.oldest.Load()); delay <= maxDelay && !tooSlowForBulk(delay, Sends(requests)) {
		return true
	}
	q.Overload.Raise(now)
	return false
}

// Add counts commands that arrive.
func (q *Backlog) Add(now time.Duration, commands int) {
	if q.commands.Add(int64(commands)) == int64(commands) {
		q.oldest.Store(int64(now))
	}
}

// Done counts commands that arrived at a time and have completed. The log completes commands in
// order, so those that remain are younger. That is not so if the log never had them.
func (q *Backlog) Done(arrived time.Duration, commands int, logged bool) {
	q.commands.Add(-int64(commands))
	if logged && int64(arrived) > q.oldest.Load() {
		q.oldest.Store(int64(arrived))
	}
}
