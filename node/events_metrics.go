package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/kafka"
	"github.com/parleychat/parley/internal/events/notify"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/leader/hook"
)

// eventStats are those of the outbox, the notification planner and the hook.
type eventStats struct {
	outbox  events.Stats
	planner notify.Stats
	hook    hook.Stats
}

var exportedOfEvents = []metric[eventStats]{
	level("parley_events_enabled", "1 if the event outbox is on.", func(s *eventStats) int { return truth(s.outbox.Enabled) }),
	level("parley_events_bytes", "Disk space used by the outbox.", func(s *eventStats) int64 { return s.outbox.Bytes }),
	level("parley_events_bytes_max", "Limit on that space (--events-backlog).", func(s *eventStats) int64 { return s.outbox.BytesMax }),
	counter("parley_notify_messages_total", "Notifications of messages that were queued, one for each device.",
		func(s *eventStats) uint64 { return s.planner.Messages }),
	counter("parley_notify_clears_total", "Requests to clear a notification that were queued.",
		func(s *eventStats) uint64 { return s.planner.Clears }),
	counter("parley_notify_stale_total", "Messages that were too old to notify.", func(s *eventStats) uint64 { return s.planner.Stale }),
	counter("parley_notify_failures_total", "Users or conversations that were not notified because the store could not be read.",
		func(s *eventStats) uint64 { return s.planner.Failures }),
	level("parley_notify_waiting", "Conversations with coalesced notifications, or whose members are being notified.",
		func(s *eventStats) int { return s.planner.Waiting }),
	counter("parley_hook_allowed_total", "Sends and edits that the moderation hook allowed.",
		func(s *eventStats) uint64 { return s.hook.Allowed }),
	counter("parley_hook_rejected_total", "Sends and edits that it rejected.", func(s *eventStats) uint64 { return s.hook.Rejected }),
	counter("parley_hook_failed_total", "Calls without a valid response in time, whether they failed open or closed.",
		func(s *eventStats) uint64 { return s.hook.Failed }),
	counter("parley_hook_overloaded_total", "Sends and edits rejected at a limit of the hook's queue, or for status 429.",
		func(s *eventStats) uint64 { return s.hook.Overloaded }),
	level("parley_hook_queue", "Sends and edits that are waiting for the hook or being checked.",
		func(s *eventStats) int { return s.hook.Queue }),
	level("parley_hook_queue_max", "Limit on those; 0 without a hook.", func(s *eventStats) int { return s.hook.QueueMax }),
}

// exportedOfConsumers have the label "consumer".
var exportedOfConsumers = []metric[events.ConsumerStats]{
	level("parley_events_consumer_lag_seconds", "Age of the oldest event that the consumer has not processed.",
		func(s *events.ConsumerStats) float64 { return s.Lag.Seconds() }),
	level("parley_events_consumer_backlog_bytes", "Outbox bytes that the consumer has not processed, rounded up to whole files.",
		func(s *events.ConsumerStats) int64 { return s.Backlog }),
	counter("parley_events_consumer_published_total", "Events that the consumer's destination accepted.",
		func(s *events.ConsumerStats) uint64 { return s.Published }),
	counter("parley_events_consumer_failures_total", "Failed attempts to publish a batch.",
		func(s *events.ConsumerStats) uint64 { return s.Failures }),
	counter("parley_events_consumer_gaps_total", "Gap events, each of which stands for events that the consumer missed.",
		func(s *events.ConsumerStats) uint64 { return s.Gaps }),
	level("parley_events_consumer_suspended", "1 if a webhook answered 410 and gets nothing until a replay or restart.",
		func(s *events.ConsumerStats) int { return truth(s.Suspended) }),
}

// notifierStats are those of a process that delivers notifications: a server or a notifier.
type notifierStats struct {
	kafka kafka.ConsumerStats
	push  push.Stats
}

var exportedOfNotifiers = []metric[notifierStats]{
	level("parley_notifier_partitions", "Partitions of Kafka's notification topic that are assigned to this process.",
		func(s *notifierStats) int64 { return int64(s.kafka.Partitions) }),
	level("parley_notifier_lag_records", "Unread records in those partitions, as of their last fetch.",
		func(s *notifierStats) int64 { return s.kafka.Lag }),
	counter("parley_notifier_records_total", "Records read from the notification topic.",
		func(s *notifierStats) uint64 { return s.kafka.Records }),
	counter("parley_notifier_expired_total", "Records dropped because they had expired.",
		func(s *notifierStats) uint64 { return s.kafka.Expired }),
	counter("parley_notifier_malformed_total", "Records dropped because they were malformed or of an unknown version.",
		func(s *notifierStats) uint64 { return s.kafka.Malformed }),
	counter("parley_notifier_failures_total", "Failed attempts to read the notification topic.",
		func(s *notifierStats) uint64 { return s.kafka.Failures }),
	level("parley_push_queued", "Notifications that are waiting or in flight.", func(s *notifierStats) int { return s.push.Queued }),
}

var pushResults = metric[notifierStats]{
	name: "parley_push_notifications_total", help: "Notifications by provider and result.", kind: "counter",
}

func (s *notifierStats) collect(to chan<- prometheus.Metric) {
	collectAll(to, exportedOfNotifiers, s)
	for _, c := range s.push.Counts {
		to <- pushResults.number(pushResults.desc("provider", "result"), float64(c.N), c.Provider.String(), c.Result.String())
	}
}

func collectAll[S any](to chan<- prometheus.Metric, metrics []metric[S], stats *S) {
	for i := range metrics {
		to <- metrics[i].value(metrics[i].desc(), stats)
	}
}

// eventsCollector is unchecked: which consumers there are is known only once the store is open.
type eventsCollector struct {
	leader func() *shardLeader // returns nil on a follower
}

// Describe implements prometheus.Collector.
func (eventsCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c eventsCollector) Collect(to chan<- prometheus.Metric) {
	l := c.leader()
	if l == nil {
		return
	}
	x := &l.consumers
	stats, notifier := eventStats{outbox: x.hub.Stats(), hook: l.hook.gate.Stats()}, notifierStats{push: x.push.dispatcher.Stats()}
	if x.push.planner != nil {
		stats.planner = x.push.planner.Stats()
	}
	if x.kafka != nil && x.kafka.notifier.Load() != nil {
		notifier.kafka = x.kafka.notifier.Load().Stats()
	}
	collectAll(to, exportedOfEvents, &stats)
	notifier.collect(to)
	for _, consumer := range stats.outbox.Consumers {
		for i := range exportedOfConsumers {
			m := &exportedOfConsumers[i]
			to <- m.number(m.desc("consumer"), m.of(&consumer), consumer.Name)
		}
	}
}
