package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/events/push"
)

// A backlog is read no faster than the local queue drains, because a full queue drops notifications.
const (
	queuedMax  = 2000
	drainCheck = 100 * time.Millisecond
	drainMax   = 3 * time.Second
)

// notifier passes records of the notifications topic to a local queue.
type notifier struct {
	local   push.Queue
	stats   func() push.Stats // of local
	dropped uint64            // by local, before the last batch that it took
	ahead   *lookahead
}

// ConsumeNotifications joins the group of notifiers and passes its share to a local queue,
// usually a push.Dispatcher. Close that queue before the consumer.
func (k *Cluster) ConsumeNotifications(local push.Queue) *Consumer {
	n := &notifier{local: local, stats: func() push.Stats { return push.Stats{} }}
	n.ahead = &lookahead{k, make(map[int32]*partitionAhead)}
	if counted, ok := local.(interface{ Stats() push.Stats }); ok {
		n.stats = counted.Stats
	}
	c := &Consumer{
		cluster:  k,
		topic:    k.notificationsTopic(),
		group:    k.name + "-notifiers",
		delay:    k.settle,
		handle:   n.handle,
		finished: n.finished,
	}
	return c.start()
}

func (n *notifier) handle(ctx context.Context, records []*kgo.Record) (skipped dropped, err error) {
	before := n.awaitDrain(ctx)
	if err := n.ahead.prepare(ctx, records); err != nil {
		return skipped, err
	}
	batch, now := make([]push.Notification, 0, len(records)), time.Now()
	var retained []push.Registered
	for _, record := range records {
		var r notificationRecord
		switch {
		case json.Unmarshal(record.Value, &r) != nil || r.Version != versionOf(r.Topic) || (r.Address == "" && r.Retain == nil):
			skipped.malformed++
		case n.ahead.cancels(record, &r):
		case r.Retain != nil:
			u := push.Registered{User: parley.UserID(r.User), Addresses: *r.Retain}
			retained = append(retained, u)
			batch = slices.DeleteFunc(batch, func(o push.Notification) bool {
				return o.User == u.User && !slices.Contains(u.Addresses, o.Address.Address)
			})
		case !r.Expires.IsZero() && r.Expires.Before(now):
			skipped.expired++
		default:
			if now.Sub(record.Timestamp) > push.PreviewLife { // the message may have been deleted since
				r.Content = r.Content.WithoutPreview()
			}
			batch = append(batch, push.Notification{
				User: parley.UserID(r.User), Registered: r.Registered, Expires: r.Expires, Content: r.Content, Transient: r.Transient,
				Address: parley.PushAddress{
					Provider: r.Provider, Address: r.Address, P256DH: r.P256DH, Auth: r.Auth,
					HidePreview: r.HidePreview, DataOnly: r.DataOnly, Topic: r.Topic,
				},
			})
		}
	}
	if len(retained) > 0 {
		err = n.local.Retain(ctx, retained)
	}
	if len(batch) == 0 || err != nil {
		return skipped, err
	}
	err = n.local.Enqueue(ctx, batch)
	if err == nil {
		n.dropped = before.Total(push.Dropped)
	} else if errors.Is(err, push.ErrClosed) { // the process is stopping
		<-ctx.Done()
	}
	return skipped, err
}

// awaitDrain waits while the local queue is long and shrinking. It does not wait for a queue
// that is stuck, because one provider that hangs must not delay the others.
func (n *notifier) awaitDrain(ctx context.Context) push.Stats {
	s := n.stats()
	for waited := time.Duration(0); s.Active > queuedMax && waited < drainMax && timing.Sleep(ctx, drainCheck); waited += drainCheck {
		before := s.Active
		s = n.stats()
		if s.Active >= before {
			break
		}
	}
	return s
}

func (n *notifier) finished() bool {
	s := n.stats()
	return s.Queued == 0 && s.Total(push.Dropped) == n.dropped
}
