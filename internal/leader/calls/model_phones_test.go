package calls

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/notify"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/wire"
)

// phones has a closed app for each user, and the planner that notifies them. An app has no timer: only a push stops its ringing.
type phones struct {
	w         *world
	users     map[string]parley.Identity
	planner   *notify.Planner
	positions map[string]chat.Position // of each consumer
	ringing   map[string]bool
	rungFor   map[string]uint64 // the sequence in the last push
	silenced  map[string]uint64 // the call for which a user need not ring again
	restarted time.Time
}

func newPhones(w *world, names []string) *phones {
	p := &phones{w: w, users: map[string]parley.Identity{}, ringing: map[string]bool{}, silenced: map[string]uint64{}}
	p.rungFor = map[string]uint64{}
	addresses := p.restart()
	for _, name := range names {
		p.users[name] = w.user(name)
		address := parley.PushAddress{Provider: parley.FCM, Address: name, DataOnly: true}
		w.ok(addresses.Set(w.ctx, p.users[name], chat.Device{ID: parley.DeviceID{9}}, address))
	}
	return p
}

func (p *phones) restart() *chat.PushAddresses {
	addresses := chat.OpenPushAddresses(p.w.Service)
	p.planner = notify.New(p.w.Service, addresses, p, notify.Options{Now: p.w.now, NoBadgeUpdates: true})
	p.planner.Close() // verify does its work
	p.positions, p.restarted = map[string]chat.Position{}, p.w.now()
	return addresses
}

func (p *phones) Enqueue(_ context.Context, batch []push.Notification) error {
	for i := range batch {
		p.ringing[batch[i].Content.User] = batch[i].Content.RingMs > 0
		p.rungFor[batch[i].Content.User] = batch[i].Content.Seq
	}
	return nil
}

func (*phones) Retain(context.Context, []push.Registered) error { return nil }

// feed does what a hub does for a consumer.
func (p *phones) feed(c events.Consumer) {
	var b events.Batch
	p.w.ok(chat.Outbox{Service: p.w.Service}.Read(p.positions[c.Name], func(e *chat.Change) bool {
		due := time.UnixMicro(e.Time).Add(c.Delay)
		if due.After(p.w.now().Add(time.Millisecond)) {
			return false
		}
		p.positions[c.Name] = e.Position
		if c.HasType(e.Type) && !due.Before(p.restarted.Add(-c.Redo)) {
			b.Events = append(b.Events, events.Event{Change: *e})
		}
		return true
	}))
	p.w.ok(c.Sink.Publish(p.w.ctx, &b))
}

// shouldRing reports whether the user's open apps ring.
func (p *phones) shouldRing(who parley.Identity) bool {
	seq := p.w.openCall()
	if seq == 0 {
		return false
	}
	status, err := p.w.try(who, &wire.Call{Seq: seq, Action: check})
	return err == nil && status.RingMs > 0
}

func (p *phones) hasJustMoved(seq uint64) bool {
	c, err := p.w.x.load(p.w.ctx, parley.Identity{}, p.w.id(seq))
	p.w.ok(err)
	return c.Moved && p.w.now().Sub(time.UnixMicro(c.Ended)) < actions.RingGap
}

// verify checks that the closed apps ring exactly while the open ones do, apart from the gap of a move.
func (p *phones) verify() {
	p.shouldRing(p.w.ann) // a check can end a call whose room is missing
	messages := p.planner.Consumers()[0]
	p.feed(p.planner.CallConsumer())
	p.feed(p.planner.CallConsumer())
	p.feed(messages)
	messages.Finish(p.w.ctx)
	for name, who := range p.users {
		should := p.shouldRing(who)
		if !should && p.ringing[name] && p.hasJustMoved(p.rungFor[name]) {
			continue
		}
		if !should || p.silenced[name] != p.w.openCall() {
			equal(p.w.t, name+"'s phone rings", p.ringing[name], should)
		}
		if !should {
			p.silenced[name] = p.w.openCall()
		}
	}
}
