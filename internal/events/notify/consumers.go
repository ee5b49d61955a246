package notify

import (
	"context"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
)

// lane is one of the planner's consumers. Each has its own position in the outbox.
type lane int

const (
	laneMain lane = iota
	// laneChannels has the messages of channels, which can take minutes. A crash repeats them from
	// the oldest that is unfinished, and must not repeat all other notifications since then.
	laneChannels
	laneUnread // has the messages again when Options.UnreadAfter has passed
	lanes
)

// laneSink passes a lane's events to the planner.
type laneSink struct {
	planner *Planner
	lane    lane
}

// Publish implements events.Sink.
func (s laneSink) Publish(ctx context.Context, b *events.Batch) error {
	return s.planner.publish(ctx, s.lane, b)
}

// Consumers describes how a hub is to feed the planner.
func (p *Planner) Consumers() []events.Consumer {
	var once sync.Once
	var finished bool
	finish := func(ctx context.Context) bool {
		once.Do(func() { finished = p.finish(ctx) })
		return finished
	}
	consumer := func(l lane, name string, delay time.Duration, types ...chat.ChangeType) events.Consumer {
		return events.Consumer{
			Name: name, Sink: laneSink{p, l}, Filter: events.FilterOf(types...), Raw: true, Delay: delay,
			Redo: p.opts.Interval + redoMargin, Finish: finish,
			Unfinished: func() chat.Position { return chat.Position(p.unfinished[l].Load()) },
			BatchMax:   batchMax, BatchBytes: 1 << 30, BackoffMax: 10 * time.Second, // raw events have no content
		}
	}
	all := []events.Consumer{
		consumer(laneMain, "notifications", p.opts.Grace, chat.MessageCreated, chat.MessageDeleted, chat.MessagesExpired,
			chat.ConversationRead, chat.ConversationUpdated, chat.MemberRemoved, chat.MemberRoleChanged),
		consumer(laneChannels, "notifications-channels", p.opts.Grace, chat.MessageCreated, chat.MessageDeleted, chat.MessagesExpired),
	}
	all[laneChannels].Parent = all[laneMain].Name
	if p.opts.UnreadAfter > 0 {
		all = append(all, consumer(laneUnread, "notifications-unread", max(p.opts.UnreadAfter, p.opts.Grace), chat.MessageCreated))
	}
	return all
}
