// Package kafka publishes events to a Kafka topic, and carries notifications from the server
// to notifiers and invalid push addresses back. Nothing connects before it is used, and
// everything keeps retrying, so an unreachable cluster delays neither start-up nor shutdown.
// docs/backend/kafka.md has the record formats.
package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// DefaultTopic is the default of Config.Topic.
const DefaultTopic = "parley-events"

// Config says how to reach a cluster.
type Config struct {
	// Brokers are HOST:PORT addresses of some of the cluster's brokers.
	Brokers []string
	// Topic receives the events. The names of the other topics and of the consumer groups start with it.
	Topic string
	// TLS is nil for plain connections.
	TLS *tls.Config
	// SASL is empty, PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM, in any case.
	SASL           string
	User, Password string // with OAUTHBEARER, the client's ID and secret
	TokenURL       string // for OAUTHBEARER, like Scopes
	Scopes         []string
	// Compression is none, gzip, snappy, lz4 or zstd. The default is snappy.
	Compression string
}

// topicForm leaves room for the suffixes within Kafka's limit of 249 characters.
var topicForm = regexp.MustCompile(`^[A-Za-z0-9._-]{1,200}$`)

// CheckTopic returns an error if a name is not valid for Config.Topic.
func CheckTopic(name string) error {
	if !topicForm.MatchString(name) || name == "." || name == ".." {
		return fmt.Errorf(`topic name %.60q must be 1 to 200 letters, digits, ".", "_" and "-"`, name)
	}
	return nil
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// Cluster makes producers and consumers. It holds no connections itself.
type Cluster struct {
	name    string // of the events topic
	options []kgo.Opt
	codec   kgo.CompressionCodec // not among the options, because each new client writes to that option's slice
	logger  *slog.Logger

	attemptMax time.Duration // limits one write, or one check of a topic
	settle     time.Duration // how long a notifier has to attempt a notification before its offset is committed

	failed atomic.Pointer[time.Time] // when a producer or a consumer last failed repeatedly
}

const (
	failuresLasting = 3                // in a row
	failingFor      = 30 * time.Second // longer than an attempt and the pause before it
)

// Failing reports whether any producer or consumer has recently failed several times in a row. It goes by time, because a
// consumer without partitions never succeeds, and neither does a producer that is no longer used.
func (k *Cluster) Failing() bool {
	at := k.failed.Load()
	return at != nil && time.Since(*at) < failingFor
}

func (k *Cluster) noteFailures(inARow int) {
	if inARow >= failuresLasting {
		k.failed.Store(new(time.Now()))
	}
}

// New checks the configuration. It does not connect.
func New(c Config, logger *slog.Logger) (*Cluster, error) {
	k := &Cluster{
		name:       cmp.Or(c.Topic, DefaultTopic),
		logger:     cmp.Or(logger, slog.Default()),
		attemptMax: 15 * time.Second,
		settle:     15 * time.Second,
	}
	if len(c.Brokers) == 0 {
		return nil, errors.New("kafka: no brokers are configured")
	}
	k.options = []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...), kgo.ClientID("parley"), kgo.DisableClientMetrics(),
		kgo.DialTimeout(5 * time.Second), kgo.RequestRetries(2), // so that the cause is reported before attemptMax
		kgo.MetadataMinAge(250 * time.Millisecond), // to find a new leader within one attempt
	}
	if c.TLS != nil {
		k.options = append(k.options, kgo.DialTLSConfig(c.TLS))
	}
	if m, err := c.mechanism(); err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	} else if m != nil {
		k.options = append(k.options, kgo.SASL(m))
	}
	codec, ok := codecs[strings.ToLower(cmp.Or(c.Compression, "snappy"))]
	if !ok {
		return nil, fmt.Errorf("kafka: --kafka-compression %.60q must be none, gzip, snappy, lz4 or zstd", c.Compression)
	}
	k.codec = codec
	if err := cmp.Or(CheckTopic(k.name), kgo.ValidateOpts(k.options...)); err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	return k, nil
}

// client is a Kafka client whose Close does not wait for the cluster.
type client struct {
	*kgo.Client
	cancel context.CancelFunc
}

func (k *Cluster) newClient(options ...kgo.Opt) (*client, error) {
	ctx, cancel := context.WithCancel(context.Background())
	c, err := kgo.NewClient(slices.Concat(k.options, options, []kgo.Opt{kgo.WithContext(ctx), kgo.ProducerBatchCompression(k.codec)})...)
	if err != nil {
		cancel()
		return nil, err
	}
	return &client{c, cancel}, nil
}

// close fails the records that are still buffered or in flight.
func (c *client) close() {
	c.cancel()
	c.CloseAllowingRebalance()
}
