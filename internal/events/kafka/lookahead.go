package kafka

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A notifier that is behind would send a user's notifications to a phone that somebody else has
// taken over since, because the record that says so comes later. It therefore reads the rest of the
// partition first, for those records alone.

const (
	// behindAfter is the age of a record from which the notifier looks ahead.
	behindAfter = 2 * time.Second
	// aheadLife is how long it then does without looking at the partition's end again.
	aheadLife = time.Second
	// aheadMax limits the users that it remembers for a partition. It reads on as they are passed.
	aheadMax = 100_000
	// aheadIdle is the time without records after which it forgets a partition.
	aheadIdle = time.Minute
)

// lookahead has the records of Queue.Retain that a notifier has not reached. A nil one has none.
type lookahead struct {
	cluster    *Cluster
	partitions map[int32]*partitionAhead
}

type partitionAhead struct {
	handled, read int64     // the offsets of the last records that the notifier and the lookahead have seen
	used, readAt  time.Time // when they did
	retained      map[userID]retention
}

// retention is the newest record of Queue.Retain for a user.
type retention struct {
	offset    int64
	addresses []string
}

// prepare reads ahead of a batch, in the partitions in which it is late.
func (l *lookahead) prepare(ctx context.Context, batch []*kgo.Record) error {
	if l == nil {
		return nil
	}
	now, late := time.Now(), make(map[int32]bool)
	maps.DeleteFunc(l.partitions, func(_ int32, p *partitionAhead) bool { return now.Sub(p.used) > aheadIdle })
	for _, r := range batch {
		p := l.partitions[r.Partition]
		if p == nil || r.Offset != p.handled+1 { // a batch is repeated, or another member had the partition
			p = &partitionAhead{retained: make(map[userID]retention)}
			l.partitions[r.Partition] = p
		}
		p.handled, p.read, p.used = r.Offset, max(p.read, r.Offset), now
		if now.Sub(r.Timestamp) > behindAfter && now.Sub(p.readAt) > aheadLife {
			late[r.Partition] = true
		}
	}
	if len(late) == 0 {
		return nil
	}
	if err := l.read(ctx, slices.Collect(maps.Keys(late))); err != nil {
		return fmt.Errorf("look for later changes of push addresses: %w", err)
	}
	return nil
}

// read reads some partitions up to their ends.
func (l *lookahead) read(ctx context.Context, partitions []int32) error {
	c, err := l.cluster.newClient(kgo.FetchMaxBytes(4<<20),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())) // the default would wait at the end of a truncated partition
	if err != nil {
		return err
	}
	defer c.close()
	from, err := l.unread(ctx, c, partitions)
	if err != nil {
		return err
	}
	c.AddConsumePartitions(map[string]map[int32]kgo.Offset{l.cluster.notificationsTopic().name: from})
	for done := make(map[int32]bool); len(done) < len(from); {
		wait, cancel := context.WithTimeout(ctx, l.cluster.attemptMax)
		fetches := c.PollFetches(wait)
		cancel()
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			p := l.partitions[f.Partition]
			for _, r := range f.Records {
				p.note(r)
			}
			if p.read+1 >= f.HighWatermark || len(p.retained) >= aheadMax {
				done[f.Partition], p.readAt = true, time.Now()
			}
		})
	}
	return nil
}

// unread returns where to fetch from, for those partitions that have unread records. If Kafka has lost or deleted the last
// record that was read, a fetch from one of the others would wait for the next write.
func (l *lookahead) unread(ctx context.Context, c *client, partitions []int32) (map[int32]kgo.Offset, error) {
	ctx, cancel := context.WithTimeout(ctx, l.cluster.attemptMax)
	defer cancel()
	topic := l.cluster.notificationsTopic()
	starts, err := topic.offsets(ctx, c, partitions, startOffset)
	if err != nil {
		return nil, err
	}
	ends, err := topic.offsets(ctx, c, partitions, endOffset)
	if err != nil {
		return nil, err
	}
	from := make(map[int32]kgo.Offset)
	for partition, end := range ends {
		p := l.partitions[partition]
		if end <= p.read { // Kafka has lost records, so others may have their offsets now
			p.read = p.handled
		}
		if next := max(starts[partition], p.read+1); next < end {
			from[partition] = kgo.NewOffset().At(next)
		} else {
			p.readAt = time.Now()
		}
	}
	return from, nil
}

func (p *partitionAhead) note(record *kgo.Record) {
	if record.Offset <= p.read || len(p.retained) >= aheadMax {
		return
	}
	p.read = record.Offset
	if !bytes.Contains(record.Value, []byte(`"retain"`)) {
		return
	}
	var r notificationRecord
	if json.Unmarshal(record.Value, &r) == nil && r.Version == version && r.Retain != nil {
		p.retained[r.User] = retention{record.Offset, *r.Retain}
	}
}

// cancels reports whether a later record says that a notification's user has lost its address. Call
// it for each record of a prepared batch, in order.
func (l *lookahead) cancels(record *kgo.Record, r *notificationRecord) bool {
	if l == nil {
		return false
	}
	p := l.partitions[record.Partition]
	later, ok := p.retained[r.User]
	if ok && later.offset <= record.Offset {
		delete(p.retained, r.User)
		return false
	}
	return ok && r.Retain == nil && !slices.Contains(later.addresses, r.Address)
}
