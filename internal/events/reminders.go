package events

import (
	"context"
	"time"

	"github.com/parleychat/parley/internal/chat"
)

// Reminders returns the consumer that causes a conversation.unread event when a member has left a message
// unread for a time. It keeps no state besides its position: the conversation's row records who was reminded.
func Reminders(s *chat.Service, after time.Duration) Consumer {
	return Consumer{
		Name: "reminders", Sink: reminderSink{s, after}, Filter: FilterOf(chat.MessageCreated), Raw: true, Delay: after,
		BatchMax: 1024, BatchBytes: 1 << 30, BackoffMax: 10 * time.Second, // raw events have no content
	}
}

type reminderSink struct {
	service *chat.Service
	after   time.Duration
}

// Publish implements Sink.
func (s reminderSink) Publish(ctx context.Context, b *Batch) error {
	changes := make([]*chat.Change, len(b.Events))
	for i := range b.Events {
		changes[i] = &b.Events[i].Change
	}
	return s.service.Remind(ctx, changes, s.after)
}
