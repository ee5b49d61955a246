package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/kafka"
	"github.com/parleychat/parley/internal/events/push"
)

// DefaultKafkaTopic is the default of KafkaConfig.Topic.
const DefaultKafkaTopic = kafka.DefaultTopic

// KafkaConfig names the Kafka cluster that receives events and notifications.
type KafkaConfig struct {
	// Brokers are HOST:PORT addresses. Without any, Kafka is not used.
	Brokers []string
	// Topic receives the events. The names of the other topics start with it.
	Topic string
	// Types are the event types to publish, such as message.created or member.*. None means all.
	Types []string

	// TLS is nil for plain connections.
	TLS *tls.Config
	// SASL is empty, PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM. The last one
	// finds its credentials as an S3 store does.
	SASL           string
	User, Password string
	// TokenURL and Scopes are for OAUTHBEARER, with User and Password as the client's ID and secret.
	TokenURL string
	Scopes   []string

	// Compression is none, gzip, snappy, lz4 or zstd. The default is snappy.
	Compression string

	// ExternalNotifiers leaves the delivery of notifications to processes that call OpenNotifier.
	ExternalNotifiers bool
}

// Check returns an error for a configuration that cannot work. It does not connect.
func (c *KafkaConfig) Check() error {
	_, _, err := c.parse(nil)
	return err
}

func (c *KafkaConfig) parse(logger *slog.Logger) (*kafka.Cluster, events.Filter, error) {
	filter, err := events.ParseFilter(c.Types)
	if err != nil {
		return nil, filter, fmt.Errorf("kafka: %w", err)
	}
	cluster, err := kafka.New(kafka.Config{
		Brokers: c.Brokers, Topic: c.Topic, TLS: c.TLS, Compression: c.Compression,
		SASL: c.SASL, User: c.User, Password: c.Password, TokenURL: c.TokenURL, Scopes: c.Scopes,
	}, logger)
	return cluster, filter, err
}

// sharedKafka is a node's producers, and its membership of the consumer groups. That belongs to one
// of its leaders at a time, because any leader can handle any user's records.
type sharedKafka struct {
	cluster  *kafka.Cluster
	external bool
	filter   events.Filter
	sink     *kafka.Sink
	queue    *kafka.Queue
	member   chan struct{} // held by the leader that consumes
	users    atomic.Int32
}

// openSharedKafka returns nil without brokers.
func openSharedKafka(c *Config) (*sharedKafka, error) {
	if len(c.Kafka.Brokers) == 0 {
		return nil, nil
	}
	cluster, filter, err := c.Kafka.parse(c.Logger)
	if err != nil {
		return nil, err
	}
	return &sharedKafka{
		cluster: cluster, external: c.Kafka.ExternalNotifiers, filter: filter,
		sink: cluster.NewSink(), queue: cluster.NewQueue(), member: make(chan struct{}, 1),
	}, nil
}

// kafkaClient is one leader's use of Kafka. Its methods accept a nil receiver.
type kafkaClient struct {
	*sharedKafka
	resigned chan struct{}
	waiting  sync.WaitGroup // for the membership

	// Nil unless this leader has become the node's member.
	notifier atomic.Pointer[kafka.Consumer]
	feedback *kafka.Consumer
}

// join adds the consumer that publishes a hub's events. It returns nil for a nil receiver.
func (s *sharedKafka) join(hub *events.Hub) (*kafkaClient, error) {
	if s == nil {
		return nil, nil
	}
	s.users.Add(1)
	return &kafkaClient{sharedKafka: s, resigned: make(chan struct{})}, hub.Add(s.sink.Consumer(s.filter))
}

// routeNotifications returns the queue that notifications go to. Without Kafka that is local.
// With Kafka it is a topic, from which this process may feed local; addresses that any
// notifier finds invalid come to invalid.
func (k *kafkaClient) routeNotifications(local push.Queue, invalid func(context.Context, push.Invalid) error) push.Queue {
	if k == nil {
		return local
	}
	k.waiting.Go(func() {
		select {
		case k.member <- struct{}{}:
		case <-k.resigned:
			return
		}
		k.feedback = k.cluster.ConsumeFeedback(invalid)
		if !k.external {
			k.notifier.Store(k.cluster.ConsumeNotifications(local))
		}
	})
	return k.queue
}

// failing also covers the topics of notifications and feedback.
func (k *kafkaClient) failing() bool { return k != nil && k.cluster.Failing() }

// resign lets another leader join the consumer groups, while this one still has to leave them.
func (k *kafkaClient) resign() {
	if k == nil {
		return
	}
	close(k.resigned)
	if k.waiting.Wait(); k.feedback != nil {
		<-k.member
	}
}

// close must follow resign, and the closing of the local queue.
func (k *kafkaClient) close() {
	if k == nil {
		return
	}
	var leaving sync.WaitGroup // each may wait for a cluster that does not answer
	defer leaving.Wait()
	if notifier := k.notifier.Load(); notifier != nil {
		leaving.Go(notifier.Close)
	}
	if k.feedback != nil {
		leaving.Go(k.feedback.Close)
	}
	if k.users.Add(-1) == 0 {
		k.sink.Close()
		k.queue.Close()
	}
}
