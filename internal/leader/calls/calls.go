// Package calls runs the voice and video calls of a shard. It stores their state as annotations, gives
// members tokens for LiveKit, which carries the media, and watches the room of each open call.
//
// Only the annotations and LiveKit's rooms outlast a leader. A room is created before its call is
// stored and deleted after the call has ended, so a new leader finds its work by listing the rooms.
// docs/reference/protocol-calls.md has the rules.
package calls

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/expiring"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Pool has the limits of the workers that calls have to themselves, so that a slow LiveKit holds up no other request.
var Pool = work.Options{Workers: 32, QueueMax: 1024, UserQueueMax: 32, UserWorkers: 2}

// openMax is how many calls a shard starts at once.
const openMax = 4096

// Options are the parts that a Switchboard uses.
type Options struct {
	Service *chat.Service
	LiveKit *livekit.Client // nil if the server has no calls
	Pool    *work.Pool
	Device  func(wire.SessionID) (parley.DeviceID, bool)
	Confirm func(context.Context) error // see work.Replier.Confirm
	Now     func() time.Time
	Logger  *slog.Logger
}

// Stats describe the calls of a leader.
type Stats struct {
	Open     int // calls whose room has not been deleted
	Started  uint64
	Answered uint64
	Failures uint64 // requests to LiveKit that failed
}

// Switchboard serves the call request, and ends calls.
type Switchboard struct {
	opts    Options
	limits  *ringLimits
	task    *work.Task
	adopted bool // the rooms of earlier leaders are known; only the task uses it

	moving expiring.Map[parley.ConversationID, bool] // a successor is expected

	started, answered, failures atomic.Uint64
	logged                      atomic.Int64 // when a failure was last logged, in Unix minutes

	seed  maphash.Seed
	turns [256]sync.Mutex // see lock

	mu    sync.Mutex // guards rooms
	rooms map[callID]*room
}

// New returns a switchboard that polls nothing until Start.
func New(o Options) *Switchboard {
	return &Switchboard{opts: o, limits: newRingLimits(), seed: maphash.MakeSeed(), rooms: make(map[callID]*room)}
}

// Start watches the open calls until the pool closes.
func (x *Switchboard) Start() {
	if x.opts.LiveKit != nil {
		x.task = x.opts.Pool.NewTask(pollEvery, func() time.Duration { return x.round(x.opts.Pool.Context()) })
		x.task.Within(0)
	}
}

// Stats returns the current values.
func (x *Switchboard) Stats() Stats {
	x.mu.Lock()
	defer x.mu.Unlock()
	return Stats{Open: len(x.rooms), Started: x.started.Load(), Answered: x.answered.Load(), Failures: x.failures.Load()}
}

// lock orders the changes to a conversation's calls, and guards their rooms.
func (x *Switchboard) lock(ctx context.Context, c parley.ConversationID) (unlock func()) {
	turn := &x.turns[maphash.Comparable(x.seed, c)%uint64(len(x.turns))]
	if !turn.TryLock() {
		defer yield.Park(ctx, yield.Commit).Resume()
		turn.Lock()
	}
	return turn.Unlock
}

var errMedia = fmt.Errorf("%w: the media server for calls is not available", parley.Unavailable)

// mediaError records a failure of LiveKit, and returns what a client may learn of it. It returns nil for nil.
func (x *Switchboard) mediaError(err error) error {
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, livekit.ErrNotInstalled):
		return fmt.Errorf("%w: %w", parley.Unsupported, err)
	}
	x.failures.Add(1)
	x.warn("a request to LiveKit failed", err)
	return errMedia
}

// warn logs at most once a minute, because every call fails in every round.
func (x *Switchboard) warn(message string, err error) {
	if minute := x.opts.Now().Unix() / 60; x.logged.Swap(minute) != minute {
		x.opts.Logger.Warn(message, "err", err)
	}
}
