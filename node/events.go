package node

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
)

// The defaults of EventsConfig.
const (
	DefaultEventsRetention = events.DefaultRetention
	DefaultEventsBacklog   = events.DefaultBacklogMax
)

// EventsConfig tunes the event outbox. A webhook, Kafka or a device's push address turns the
// outbox on; otherwise it is off unless Feed is set.
type EventsConfig struct {
	// Feed turns the outbox on for GET /v1/admin/events.
	Feed bool
	// Retention is how long events stay after every consumer has them.
	Retention time.Duration
	// BacklogMax limits the outbox in bytes. Consumers that are further behind get a gap event.
	BacklogMax int64
	// RemindAfter, if above 0, is how long a message can stay unread before a conversation.unread
	// event reports that. It turns the outbox on.
	RemindAfter time.Duration
}

// consumers are the parts of a node that read the outbox.
type consumers struct {
	shared *sharedConsumers
	hub    *events.Hub
	kafka  *kafkaClient // nil without brokers
	push   notifications

	// Nil on a standalone server.
	abort    context.CancelFunc // ends what the hub waits for
	draining *sync.WaitGroup    // Replica.draining
	dropping sync.WaitGroup     // leader.dropForeignMedia
}

// openConsumers starts the consumers. It must precede the first request.
func (l *shardLeader) openConsumers() (err error) {
	c, x := &l.config, &l.consumers
	o := events.Options{
		Retention: c.Events.Retention, BacklogMax: c.Events.BacklogMax, Logger: c.Logger,
		DiskReserve: 2 * cmp.Or(c.Chat.Engine.ReserveBytes, 512<<20),
	}
	if m := c.systemClock(); m != nil {
		o.Now, o.Safe = m.Now, m.Safe
	}
	ofNode := c
	x.shared = new(sharedConsumers)
	if l.term != nil {
		x.shared, ofNode = &l.node.consumers, &l.node.config.Config
		o.Node = &x.shared.hubs
		o.Term, x.abort = context.WithCancel(l.term.Context)
		x.draining, o.Everywhere = &l.node.draining, x.push.inUse
	}
	x.hub = events.New(l.service, o)
	if err := cmp.Or(x.shared.open(ofNode), addConsumers(x.hub, x.shared.webhooks)); err != nil {
		return err
	}
	if c.Events.RemindAfter > 0 {
		if err := x.hub.Add(events.Reminders(l.service, c.Events.RemindAfter)); err != nil {
			return err
		}
	}
	x.kafka, err = x.shared.kafka.join(x.hub)
	if err != nil {
		return err
	}
	err = x.push.open(l)
	if err == nil {
		err = x.hub.Start(c.wantsEvents() || l.keepsEvents())
	}
	if err != nil {
		x.release()
	} else if l.term != nil {
		x.dropping.Go(func() { l.dropForeignMedia(o.Term) })
	}
	return err
}

func (c *Config) wantsEvents() bool {
	return c.Events.Feed || c.Events.RemindAfter > 0 || len(c.Webhooks) > 0 || len(c.Kafka.Brokers) > 0
}

// keepsEvents reports whether the outbox is to be on although no flag asks for it. One node's
// flags never turn a cluster's outbox off.
func (l *shardLeader) keepsEvents() bool {
	if l.term != nil {
		return chat.Outbox{Service: l.service}.Enabled()
	}
	return l.consumers.push.inUse()
}

// finishMax is how long a cluster's consumers may finish their work when the layers restart
// within a term. Nobody is served meanwhile, and the next layers repeat what is left.
const finishMax = 250 * time.Millisecond

// close must precede that of the store.
func (x *consumers) close() {
	if x.abort != nil {
		defer time.AfterFunc(finishMax, x.abort).Stop()
	}
	x.hub.Close()
	x.release()
}

// release drains the clients of push providers and Kafka. That can take seconds, so a cluster
// node, which may be about to lead again, does it in the background and without the store.
func (x *consumers) release() {
	drain := func() {
		_ = x.push.dispatcher.Close() // it never fails
		x.kafka.close()
	}
	x.push.stop()
	x.kafka.resign()
	if x.draining == nil {
		drain()
		return
	}
	x.abort()
	x.dropping.Wait()
	x.push.detach()
	x.draining.Go(drain)
}
