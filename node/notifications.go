package node

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/notify"
	"github.com/parleychat/parley/internal/events/push"
)

// The defaults of NotifyConfig.
const (
	DefaultNotifyAfter    = notify.DefaultGrace
	DefaultNotifyInterval = notify.DefaultInterval

	DefaultNotifyUnreadAfter = notify.DefaultUnreadAfter
)

// NotifyConfig says when members are notified.
type NotifyConfig struct {
	// After is the grace period: a member whose devices have not confirmed the delivery of a
	// message within it is notified.
	After time.Duration
	// Interval is the least time between two notifications for one conversation.
	Interval time.Duration
	// HidePreviews keeps message text out of all notifications.
	HidePreviews bool
	// UnreadAfter is how long a message that a device has confirmed can stay unread before its
	// recipient is notified all the same. If it is negative, they are never notified.
	UnreadAfter time.Duration
	// NoBadgeUpdates leaves out the silent pushes that only correct the badge of an APNs or FCM address.
	NoBadgeUpdates bool
}

// notifications is the notification service and the registry of its addresses.
type notifications struct {
	hub        *events.Hub
	addresses  *chat.PushAddresses
	dispatcher *push.Dispatcher // nil without a provider; its methods accept that
	planner    *notify.Planner  // nil without a provider
	ordered    bool             // Kafka gives all of a user's notifications to one dispatcher, so a late one overtakes none

	mu       sync.RWMutex // shared by forget and Registered; guards below
	detached bool
}

// registry is called before open, and used after it.
func (x *notifications) registry() chat.PushRegistry { return x }

// open adds the notification service to l.consumers.hub.
func (x *notifications) open(l *shardLeader) (err error) {
	c := &l.config
	x.hub = l.consumers.hub
	if l.term != nil {
		x.addresses = chat.IndexPushAddresses(l.service)
		x.addresses.ServeShards()
	} else {
		x.addresses = chat.OpenPushAddresses(l.service)
	}
	x.dispatcher, err = c.openDispatcher(&l.consumers.shared.push, x.forget)
	if err != nil || x.dispatcher == nil {
		return err
	}
	queue := l.consumers.kafka.routeNotifications(x.dispatcher, x.forget)
	x.planner = notify.New(l.service, x.addresses, queue, notify.Options{
		Grace: c.Notify.After, Interval: c.Notify.Interval, HidePreviews: c.Notify.HidePreviews, Logger: c.Logger,
		UnreadAfter: c.Notify.UnreadAfter, NoBadgeUpdates: c.Notify.NoBadgeUpdates,
		Queued: func() int { return x.dispatcher.Stats().Active },
	})
	x.ordered = l.consumers.kafka != nil
	x.dispatcher.SetSource(x)
	consumers := x.planner.Consumers()
	if c.Chat.Calls {
		consumers = append(consumers, x.planner.CallConsumer())
	}
	for _, consumer := range consumers {
		if err := x.hub.Add(consumer); err != nil {
			return err
		}
	}
	return nil
}

// Registered implements push.Source.
func (x *notifications) Registered(ctx context.Context, n *push.Notification, late bool) (bool, error) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	switch {
	case !x.detached:
		return x.planner.Registered(ctx, n, late)
	case late:
		return false, errDetached
	}
	return true, nil
}

// Missed implements push.Source.
func (x *notifications) Missed(u parley.UserID, lost bool) {
	if lost || !x.ordered {
		x.planner.Missed(u, lost)
	}
}

var errDetached = fmt.Errorf("%w: the leader's services have stopped", parley.Unavailable)

func (c *Config) openDispatcher(shared *push.Shared, invalid func(context.Context, push.Invalid) error) (*push.Dispatcher, error) {
	if c.Notify.After < 0 || c.Notify.Interval < 0 {
		return nil, fmt.Errorf("--notify-after (%v) and --notify-interval (%v) must not be negative", c.Notify.After, c.Notify.Interval)
	}
	providers := c.Push
	if c.Dev && providers.Contact == "" {
		providers.Contact = DevPushContact
	}
	return providers.open(c.Data, shared, invalid, c.Logger)
}

func (x *notifications) forget(ctx context.Context, i push.Invalid) error {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if x.detached { // the next notification for the address reports it again
		return errDetached
	}
	return x.addresses.Drop(ctx, i.User, i.Address, i.Since)
}

// detach keeps the dispatcher and Kafka from using the store, so that they may outlive it.
func (x *notifications) detach() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.detached = true
}

// inUse reports whether some device may be notified.
func (x *notifications) inUse() bool { return x.planner != nil && x.addresses.Any() }

// stop ends the planning, and leaves the dispatcher open. It may follow an open that failed.
func (x *notifications) stop() {
	if x.addresses != nil {
		x.addresses.Any() // waits for the index
	}
	if x.planner != nil {
		x.planner.Close()
	}
}

// Set implements chat.PushRegistry.
func (x *notifications) Set(ctx context.Context, by parley.Identity, d chat.Device, a parley.PushAddress) error {
	if a.Provider == 0 {
		return x.addresses.Set(ctx, by, d, a)
	}
	if err := x.dispatcher.Check(a); err != nil {
		return err
	}
	if a.Provider == parley.APNs || a.Provider == parley.APNsSandbox {
		a.Address = strings.ToLower(a.Address) // two spellings must not give a phone two owners
	}
	// The consumer's position is stored first, so that a crash skips no message sent after this call.
	if err := x.hub.EnableAll(ctx); err != nil {
		return fmt.Errorf("turn on the event outbox: %w", err)
	}
	return x.addresses.Set(ctx, by, d, a)
}

// Of implements chat.PushRegistry.
func (x *notifications) Of(u parley.UserID) []chat.PushTarget { return x.addresses.Of(u) }

// Offers implements chat.PushRegistry.
func (x *notifications) Offers(p parley.PushProvider) bool { return x.dispatcher.Offers(p) }

// WebKey implements chat.PushRegistry.
func (x *notifications) WebKey() []byte { return x.dispatcher.WebKey() }
