package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// valueMax keeps a record, with its key and headers, within Kafka's default limit for a batch.
const valueMax = 999_000

// producer writes batches of records to one topic. Each write has a client to itself.
//
// A failed write has stored a prefix of each partition's records, so a retry of the whole
// batch keeps their first occurrences in order. The client is then discarded with everything
// it has buffered, because an idempotent producer would otherwise retry without end.
type producer struct {
	cluster *Cluster
	topic   topic
	turns   chan struct{} // one for each write in progress

	failures atomic.Int64 // in a row

	mu   sync.Mutex // guards idle
	idle []*client  // the one used last is taken first
}

// writesMax limits the concurrent writes, and so the clients, of a producer that a node's shards share.
const writesMax = 8

// writer is a producer during one write.
type writer struct {
	*producer
	client *client // nil before the first write and after a failure
}

func (p *producer) take() *writer {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &writer{producer: p}
	if n := len(p.idle); n > 0 {
		w.client, p.idle = p.idle[n-1], p.idle[:n-1]
	}
	return w
}

func (w *writer) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.client != nil {
		w.idle = append(w.idle, w.client)
	}
}

func (k *Cluster) newProducer(t topic) *producer {
	return &producer{cluster: k, topic: t, turns: make(chan struct{}, writesMax)}
}

// partitioner hashes keys as the Java client does. A record without a key names its partition.
var partitioner = kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic(topic)
	return func(r *kgo.Record, n int) int {
		if r.Key == nil {
			return int(r.Partition)
		}
		return byKey.Partition(r, n)
	}
})

// write returns nil once all in-sync replicas have the records. A record without a key goes
// to every partition. The records are not used after write returns.
func (p *producer) write(ctx context.Context, records []kgo.Record) error {
	ctx, cancel := context.WithTimeoutCause(ctx, p.cluster.attemptMax, timeoutError(p.cluster.attemptMax))
	defer cancel()
	select {
	case p.turns <- struct{}{}:
		defer func() { <-p.turns }()
	case <-ctx.Done():
		return fmt.Errorf("write to Kafka topic %s: %w", p.topic.name, context.Cause(ctx))
	}
	w := p.take()
	defer w.release()
	var pending sync.WaitGroup
	err := w.attempt(ctx, records, &pending)
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if errors.Is(err, kerr.UnsupportedCompressionType) || errors.Is(err, kerr.UnsupportedForMessageFormat) {
			err = fmt.Errorf("the broker may not accept this compression; try --kafka-compression none: %w", err)
		}
		w.disconnect()
		p.Close() // the other clients would each fail once for the same reason
		err = fmt.Errorf("write to Kafka topic %s: %w", p.topic.name, err)
	}
	if err == nil {
		p.failures.Store(0)
	} else if !errors.Is(err, context.Canceled) && !isTooLarge(err) {
		p.cluster.noteFailures(int(p.failures.Add(1)))
	}
	pending.Wait()
	return err
}

func isTooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

type timeoutError time.Duration

func (e timeoutError) Error() string {
	return fmt.Sprintf("no acknowledgement within %v; check the brokers, their advertised listeners and the in-sync replicas",
		time.Duration(e))
}

func (w *writer) attempt(ctx context.Context, records []kgo.Record, pending *sync.WaitGroup) (err error) {
	broadcast := false
	for i := range records {
		if size := len(records[i].Value); size > valueMax { // the client would skip it and send the records after it
			return fmt.Errorf("a record has %d bytes, and the limit is %d: %w", size, valueMax, kerr.MessageTooLarge)
		}
		broadcast = broadcast || records[i].Key == nil
	}
	fresh, partitions := w.client == nil, 0
	if fresh {
		// Idempotence and acks=all are the client's defaults.
		w.client, err = w.cluster.newClient(
			kgo.DefaultProduceTopic(w.topic.name), kgo.RecordPartitioner(partitioner), kgo.StopProducerOnDataLossDetected(),
			kgo.ManualFlushing(), kgo.MaxBufferedRecords(math.MaxInt32),
		)
	}
	if err == nil && (fresh || broadcast) {
		partitions, err = w.topic.ensure(ctx, w.client)
	}
	if err != nil {
		return err
	}

	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	promise := func(_ *kgo.Record, err error) {
		if err != nil {
			fail(err)
		}
		pending.Done()
	}
	now := time.Now()
	produce := func(r *kgo.Record) {
		r.Timestamp = now
		pending.Add(1)
		w.client.Produce(ctx, r, promise)
	}
	for i := range records {
		if records[i].Key != nil {
			produce(&records[i])
			continue
		}
		for partition := range partitions {
			produce(&kgo.Record{Partition: int32(partition), Value: records[i].Value, Headers: records[i].Headers})
		}
	}
	if ctx.Err() == nil && w.client.Flush(ctx) == nil {
		pending.Wait()
	}
	return context.Cause(ctx)
}

func (w *writer) disconnect() {
	if w.client != nil {
		w.client.close()
		w.client = nil
	}
}

// Close closes the connections that no write is using. A later write makes new ones.
func (p *producer) Close() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, c := range idle {
		c.close()
	}
}
