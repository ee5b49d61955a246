package main

import (
	"cmp"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

// eventFlags are those of the outbox, its consumers, the hook and the audit log.
type eventFlags struct {
	feed      bool
	retention time.Duration
	backlog   size
	remind    time.Duration

	webhook webhookFlags
	kafka   kafkaFlags
	notify  notifyFlags
	push    pushFlags
	hook    hookFlags
	audit   auditFlags
}

const eventsBacklogMin = 64 << 10

func (s *eventFlags) add(f *pflag.FlagSet) {
	s.backlog = node.DefaultEventsBacklog
	f.BoolVar(&s.feed, "events", false, "record events for GET /v1/admin/events; a webhook, Kafka or a device's push address does so too")
	f.DurationVar(&s.retention, "events-retention", node.DefaultEventsRetention,
		"how long events stay available to the pull feed and to replays")
	f.Var(&s.backlog, "events-backlog",
		"maximum disk space for events, which take about 50 bytes each; a consumer that falls further behind gets a gap event")
	f.DurationVar(&s.remind, "remind-after", 0,
		"record a conversation.unread event when a member has left a message unread for this long, from 1m to 24h; 0 never does")
	s.webhook.add(f)
	s.hook.add(f)
	s.audit.add(f)
	group(f, groupEvents)
	s.kafka.add(f)
	group(f, groupKafka)
	s.notify.add(f)
	s.push.add(f)
	group(f, groupPush)
}

func (s *eventFlags) apply(f *pflag.FlagSet, c *node.Config) error {
	if err := s.audit.apply(f, c); err != nil {
		return err
	}
	switch {
	case s.retention < time.Second:
		return usagef("--events-retention (%v) must be at least 1s", s.retention)
	case s.backlog < eventsBacklogMin:
		return usagef("--events-backlog (%v) must be at least 64KiB", &s.backlog)
	case s.remind != 0 && (s.remind < time.Minute || s.remind > 24*time.Hour):
		return usagef("--remind-after (%v) must be between 1m and 24h, or 0 for no reminders", s.remind)
	}
	c.Events = node.EventsConfig{Feed: s.feed, Retention: s.retention, BacklogMax: int64(s.backlog), RemindAfter: s.remind}
	return cmp.Or(s.webhook.apply(f, c), s.hook.apply(f, c), s.kafka.apply(f, c), s.notify.apply(f, c), s.push.apply(f, c))
}
