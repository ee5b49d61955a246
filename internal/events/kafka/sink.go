package kafka

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
)

var contentType = []byte("application/cloudevents+json")

var typeNames = func() (names [events.TypeMax + 1][]byte) {
	for t := chat.MessageCreated; t <= events.TypeMax; t++ {
		names[t] = []byte(events.TypeName(t))
	}
	return names
}()

// Sink publishes events as CloudEvents in structured mode, keyed by their subject. Several hubs may share it.
type Sink struct {
	*producer
}

// records is the memory of a batch.
type records struct {
	records []kgo.Record
	headers [][3]kgo.RecordHeader
}

var spareRecords = sync.Pool{New: func() any { return new(records) }}

// NewSink returns the sink for the events topic.
func (k *Cluster) NewSink() *Sink { return &Sink{producer: k.newProducer(k.eventsTopic())} }

// Consumer describes the sink to an events.Hub. Batches are large because each one waits for
// a round trip to the brokers.
func (s *Sink) Consumer(filter events.Filter) events.Consumer {
	return events.Consumer{
		Name:       "kafka",
		Sink:       s,
		Filter:     filter,
		BatchMax:   16384,
		BatchBytes: 8 << 20,
		BackoffMax: 5 * time.Second,
		ReadAhead:  true,
	}
}

// Publish implements events.Sink.
func (s *Sink) Publish(ctx context.Context, b *events.Batch) error {
	n, m := len(b.Events), spareRecords.Get().(*records)
	defer spareRecords.Put(m)
	m.records, m.headers = slices.Grow(m.records[:0], n)[:n], slices.Grow(m.headers[:0], n)[:n]
	defer clear(m.records)
	defer clear(m.headers)
	for i := range b.Events {
		e := &b.Events[i]
		m.headers[i] = [3]kgo.RecordHeader{
			{Key: "content-type", Value: contentType},
			{Key: "ce_type", Value: typeNames[e.Type]},
			{Key: "ce_id", Value: e.ID},
		}
		m.records[i] = kgo.Record{Value: e.JSON, Headers: m.headers[i][:]}
		if e.Type != events.Gap {
			m.records[i].Key = e.Key
		}
	}
	err := s.write(ctx, m.records)
	if isTooLarge(err) {
		return fmt.Errorf("%w; the topic's max.message.bytes should be at least 1 MiB: %w", events.ErrTooLarge, err)
	}
	return err
}
