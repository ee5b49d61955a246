package chat

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Lead returns the Service for one term in which a replica leads. It shares the engine of s,
// which Open returned, and has its own epoch, caches and Deliverer. The engine must be taking
// commands, and ctx should end with the term. Close the Service when the term ends.
//
// The settings come from the log: o.Engine and the options that are proposed to the log are
// ignored. The rules are raised to o.Rules, and at least to OldestRules, which every member
// knows. If the log or the disk is too full for that, Lead fails below OldestRules. Otherwise
// it succeeds, and RaiseRules can try again.
func Lead(ctx context.Context, s *Service, o Options) (*Service, error) {
	if s.relay == nil {
		return nil, fmt.Errorf("chat: %w", engine.ErrNotReplicated)
	}
	raiseTo := o.Rules
	o.Engine, o.Rules = s.opts.Engine, 0
	led := newService(ctx, s.fs, s.dir, s.machine, o)
	led.engine, led.relay, led.led = s.engine, s.relay, true
	if err := led.joinShards(); err != nil {
		return nil, err
	}
	if mutant.On(mutant.ReplicaFlagsOverrideLog) {
		if err := led.proposeSettings(); err != nil {
			return nil, err
		}
	}
	led.slow.elected = led.now()
	led.readLog()
	led.epoch = led.newEpoch()
	// The epoch comes first, because raising the rules can add events.
	if led.carries(rules.OutboxKey) != nil || o.Engine.Restoring { // otherwise the restore has done it
		if err := (Outbox{led}).renew(ctx); err != nil {
			return nil, errors.Join(err, led.Close())
		}
	}
	led.warnIfRulesExceed(raiseTo)
	raiseTo = max(raiseTo, OldestRules)
	if !led.has(uint32(raiseTo)) {
		err := RaiseRules(ctx, led, raiseTo)
		full := errors.Is(err, parley.DiskFull) || errors.Is(err, parley.Overloaded)
		if canWait := full && led.has(OldestRules); err != nil && !canWait {
			return nil, errors.Join(err, led.Close())
		}
	}
	led.relay.attach(led)
	led.shards.serve()
	return led, nil
}

// readLog takes the settings, the rules and the earlier epochs from the log.
func (s *Service) readLog() {
	s.want, s.taken = s.obeyed(), true
	s.bodyMax, s.retention = int(s.want.BodyMax), s.want.Retention
	s.earlier = s.beats()
	s.readRules()
}

// IndexPushAddresses is OpenPushAddresses for a new leader, which must serve before all
// users have been read. It returns at once. Set and Any wait for the index: call Any before
// Recipients uses the addresses, and before the engine is closed.
func IndexPushAddresses(s *Service) *PushAddresses {
	p := &PushAddresses{service: s}
	p.mu.Lock()
	go func() {
		defer p.mu.Unlock()
		p.index()
	}()
	return p
}

// relay passes what a replica applies to the Deliverer of the Service that leads, if any does.
type relay struct {
	effects *rules.Effects
	mu      sync.Mutex              // held during a delivery, and to change to
	to      atomic.Pointer[Service] // nil, or one with a Deliverer
}

func newRelay(m *Machine) *relay {
	r := &relay{effects: rules.Listen(m)}
	r.effects.Off.Store(true)
	return r
}

func (r *relay) attach(s *Service) {
	if s.opts.Deliverer == nil {
		s = nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.to.Store(s)
	r.effects.Off.Store(s == nil)
}

// detach returns when the Deliverer of s has had its last Deliver.
func (r *relay) detach(s *Service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.to.CompareAndSwap(s, nil) {
		r.effects.Off.Store(true)
	}
}

func (r *relay) applied() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.to.Load(); s != nil {
		s.deliver(r.effects)
	} else {
		r.effects.Deliver(nil, true)
	}
}

func (r *relay) completed() {
	if s := r.to.Load(); s != nil {
		s.opts.Deliverer.Delivered()
	}
}
