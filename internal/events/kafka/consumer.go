package kafka

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parleychat/parley/internal/base/timing"
)

const (
	pollMax    = 500 // records
	retryMin   = 100 * time.Millisecond
	retryMax   = 5 * time.Second
	closeMax   = 3 * time.Second  // for the last commit and for leaving the group
	sessionMax = 10 * time.Second // after this silence, a member's partitions go to the others
)

// ConsumerStats describe a Consumer.
type ConsumerStats struct {
	Partitions int    // assigned to this member
	Lag        int64  // records of those partitions that were unread at their last fetch
	Records    uint64 // handled, including those that were dropped
	Expired    uint64 // dropped because they were too old
	Malformed  uint64 // dropped because they could not be read
	Failures   uint64 // of the cluster or of the handler
}

// Consumer is a member of a consumer group. It commits an offset only after its record was
// handled and a further delay has passed, so the member that follows a killed one repeats
// the work that may not have been finished.
type Consumer struct {
	cluster  *Cluster
	topic    topic
	group    string
	delay    time.Duration
	handle   func(context.Context, []*kgo.Record) (dropped, error) // is retried until it succeeds
	finished func() bool                                           // reports at Close whether the work on all handled records is done

	stop    context.CancelFunc
	stopped chan struct{}
	client  *client // belongs to run until stopped is closed

	mu       sync.Mutex      // guards below
	handled  []offset        // not yet marked for commit, oldest first
	assigned map[int32]int64 // the lag by partition
	stats    ConsumerStats
}

// dropped counts the records that a handler skipped.
type dropped struct{ expired, malformed uint64 }

// offset is a position that may be committed from a time on.
type offset struct {
	partition int32
	next      kgo.EpochOffset
	due       time.Time
}

func (c *Consumer) start() *Consumer {
	var ctx context.Context
	ctx, c.stop = context.WithCancel(context.Background())
	c.stopped, c.assigned = make(chan struct{}), map[int32]int64{}
	go c.run(ctx)
	return c
}

func (c *Consumer) run(ctx context.Context) {
	defer close(c.stopped)
	for failures := 0; ; failures++ {
		var err error
		if c.client == nil {
			err = c.join(ctx)
		}
		for err == nil && ctx.Err() == nil {
			err = c.poll(ctx)
			if err == nil && c.Stats().Partitions > 0 {
				failures = 0
			}
		}
		if ctx.Err() != nil {
			return
		}
		if _, rejoins := errors.AsType[*kgo.ErrGroupSession](err); !rejoins {
			c.leave() // a new client also recovers from a topic that was deleted
		}
		if !c.backOff(ctx, failures, err) {
			return
		}
	}
}

// backOff reports false if ctx ended first.
func (c *Consumer) backOff(ctx context.Context, failures int, err error) bool {
	c.mu.Lock()
	c.stats.Failures++
	c.mu.Unlock()
	c.cluster.noteFailures(failures + 1)
	if failures&(failures+1) == 0 {
		c.cluster.logger.Warn("cannot consume from Kafka; retrying", "topic", c.topic.name, "group", c.group, "failures", failures+1, "err", err)
	}
	return timing.Sleep(ctx, min(retryMin<<min(failures, 10), retryMax))
}

func (c *Consumer) join(ctx context.Context) error {
	admin, err := c.cluster.newClient()
	if err != nil {
		return err
	}
	defer admin.close()
	ctx, cancel := context.WithTimeout(ctx, c.cluster.attemptMax)
	defer cancel()
	_, err = c.topic.ensure(ctx, admin)
	if err != nil {
		return err
	}
	c.client, err = c.cluster.newClient(
		kgo.ConsumeTopics(c.topic.name), kgo.ConsumerGroup(c.group), kgo.FetchMaxBytes(4<<20),
		kgo.SessionTimeout(sessionMax), kgo.HeartbeatInterval(time.Second),
		kgo.BlockRebalanceOnPoll(), kgo.AutoCommitMarks(), kgo.AutoCommitInterval(time.Second),
		kgo.OnPartitionsAssigned(c.onAssigned), kgo.OnPartitionsRevoked(c.onRevoked), kgo.OnPartitionsLost(c.onLost),
	)
	return err
}

func (c *Consumer) onAssigned(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range partitions[c.topic.name] {
		c.assigned[p] = 0
	}
}

func (c *Consumer) onRevoked(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
	c.onLost(ctx, client, partitions)
	if err := client.CommitMarkedOffsets(ctx); err != nil {
		c.cluster.logger.Warn("cannot commit Kafka offsets; some records will be handled again", "topic", c.topic.name, "err", err)
	}
}

func (c *Consumer) onLost(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range partitions[c.topic.name] {
		delete(c.assigned, p)
		c.handled = slices.DeleteFunc(c.handled, func(o offset) bool { return o.partition == p })
	}
}

// poll handles the records that arrive within a second, and marks the offsets that are due.
func (c *Consumer) poll(ctx context.Context) (failure error) {
	wait, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := c.client.PollRecords(wait, pollMax)
	defer c.client.AllowRebalance()
	fetches.EachError(func(_ string, _ int32, err error) {
		if _, ok := errors.AsType[*kgo.ErrDataLoss](err); ok { // the client has moved on by itself
			c.cluster.logger.Warn("Kafka has lost records", "topic", c.topic.name, "err", err)
		} else if !errors.Is(err, wait.Err()) {
			failure = err
		}
	})
	if records := fetches.Records(); len(records) > 0 {
		skipped, err := c.handle(ctx, records)
		for failures := 0; err != nil; failures++ {
			if ctx.Err() != nil || !c.backOff(ctx, failures, err) {
				return err
			}
			skipped, err = c.handle(ctx, records)
		}
		c.note(fetches, skipped)
	}
	c.mark(time.Now())
	return failure
}

// note records that fetches were handled.
func (c *Consumer) note(fetches kgo.Fetches, skipped dropped) {
	if skipped.malformed > 0 {
		c.cluster.logger.Warn("dropping Kafka records that are malformed or of an unknown version",
			"topic", c.topic.name, "records", skipped.malformed)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.Expired += skipped.expired
	c.stats.Malformed += skipped.malformed
	due := time.Now().Add(c.delay)
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if len(p.Records) > 0 {
			last := p.Records[len(p.Records)-1]
			c.handled = append(c.handled, offset{p.Partition, kgo.EpochOffset{Epoch: last.LeaderEpoch, Offset: last.Offset + 1}, due})
			c.assigned[p.Partition] = max(p.HighWatermark-last.Offset-1, 0)
			c.stats.Records += uint64(len(p.Records))
		}
	})
}

// mark lets the client commit the offsets that are due at a time.
func (c *Consumer) mark(at time.Time) {
	offsets := map[int32]kgo.EpochOffset{}
	c.mu.Lock()
	for ; len(c.handled) > 0 && !c.handled[0].due.After(at); c.handled = c.handled[1:] {
		offsets[c.handled[0].partition] = c.handled[0].next
	}
	c.mu.Unlock()
	if len(offsets) > 0 {
		c.client.MarkCommitOffsets(map[string]map[int32]kgo.EpochOffset{c.topic.name: offsets})
	}
}

// leave commits the marked offsets and leaves the group, if the cluster answers in time.
func (c *Consumer) leave() {
	if c.client == nil {
		return
	}
	timeout := time.AfterFunc(closeMax, c.client.cancel)
	defer timeout.Stop()
	c.client.CloseAllowingRebalance() // calls onRevoked
	c.client.cancel()
	c.client = nil
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handled = nil
	clear(c.assigned)
}

// Stop returns when no more records are being handled.
func (c *Consumer) Stop() {
	c.stop()
	<-c.stopped
}

// Close stops the consumer and leaves the group. If the work on all handled records is
// finished, their offsets are committed; otherwise the next member repeats the recent ones.
func (c *Consumer) Close() {
	c.Stop()
	if c.client != nil && c.finished() {
		c.mark(time.Now().Add(c.delay))
	}
	c.leave()
}

// Stats returns the consumer's counters.
func (c *Consumer) Stats() ConsumerStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	for _, lag := range c.assigned {
		s.Partitions, s.Lag = s.Partitions+1, s.Lag+lag
	}
	return s
}
