package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestBroker shares one broker among its subtests, because a start takes seconds.
func TestBroker(t *testing.T) {
	b := startBroker(t)
	t.Run("security", func(t *testing.T) { testSecurity(t, b) })
	t.Run("compression", func(t *testing.T) { testCompression(t, b) })
	t.Run("partitions", func(t *testing.T) { testPartitions(t, b) })
	t.Run("too large", func(t *testing.T) { testTooLarge(t, b) })
	t.Run("offsets", func(t *testing.T) { testOffsets(t, b) })
	t.Run("notifiers", func(t *testing.T) { testNotifiers(t, b) })
	t.Run("late notifier", func(t *testing.T) { testLateNotifier(t, b) })
	t.Run("lost records", func(t *testing.T) { testLookaheadAfterLostRecords(t, b) })
	t.Run("outage", func(t *testing.T) { testOutage(t, b) })
}

func startBroker(t testing.TB) *kafkatest.Broker {
	testenv.Require(t, "bin/kafka", "java", "kcat")
	b, err := kafkatest.StartSecure(t.TempDir())
	check(t, err)
	t.Cleanup(func() { check(t, b.Close()) })
	return b
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t testing.TB, c Config) *Cluster {
	k, err := New(c, slog.New(slog.NewTextHandler(t.Output(), nil)))
	check(t, err)
	k.attemptMax = testenv.Patience
	return k
}

func openSink(t testing.TB, c Config) *Sink {
	s := open(t, c).NewSink()
	t.Cleanup(s.Close)
	return s
}

func plainConfig(b *kafkatest.Broker, topic string) Config {
	return Config{Brokers: []string{b.Address()}, Topic: topic}
}

func event(key, value string) events.Event {
	return events.Event{Change: chat.Change{Type: chat.MessageCreated}, ID: []byte("id"), Key: []byte(key), JSON: []byte(value)}
}

func publish(t testing.TB, s *Sink, batch ...events.Event) error {
	return s.Publish(t.Context(), &events.Batch{Events: batch})
}

func values(t *testing.T, b *kafkatest.Broker, topic string) (all []string) {
	t.Helper()
	records, err := b.Read(topic)
	check(t, err)
	for _, r := range records {
		all = append(all, r.Value)
	}
	return all
}

func testSecurity(t *testing.T, b *kafkatest.Broker) {
	pair, err := tls.LoadX509KeyPair(b.CertFile(), b.KeyFile())
	check(t, err)
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AddCert(pair.Leaf)
	sasl := func(mechanism, user, password string) Config {
		return Config{Brokers: []string{b.SASLAddress()}, TLS: trust, SASL: mechanism, User: user, Password: password}
	}
	mutual := func(c *tls.Config) Config { return Config{Brokers: []string{b.TLSAddress()}, TLS: c} }
	tokens := startTokenEndpoint(t)
	bearer := func(secret string) Config {
		c := sasl("OAUTHBEARER", kafkatest.User, secret)
		c.TokenURL, c.Scopes = tokens, []string{"kafka"}
		return c
	}
	accepted := 0
	for _, c := range []struct {
		Config
		failure string
	}{
		{sasl("PLAIN", kafkatest.User, kafkatest.Password), ""},
		{sasl("scram-sha-256", kafkatest.User, kafkatest.Password), ""},
		{sasl("SCRAM-SHA-512", kafkatest.User, kafkatest.Password), ""},
		{mutual(&tls.Config{RootCAs: trust.RootCAs, Certificates: []tls.Certificate{pair}}), ""},
		{bearer(kafkatest.Password), ""},
		{bearer("hunter2"), "invalid_client"},
		{sasl("PLAIN", kafkatest.User, "hunter2"), "SASL_AUTHENTICATION_FAILED"},
		{sasl("PLAIN", kafkatest.Guest, kafkatest.Password), "TOPIC_AUTHORIZATION_FAILED"},
		{mutual(&tls.Config{RootCAs: x509.NewCertPool()}), "unknown authority"},
	} {
		c.Topic = "secure"
		err := publish(t, openSink(t, c.Config), event("k", "v"))
		if err == nil && c.failure == "" {
			accepted++
		} else if err == nil || c.failure == "" || !strings.Contains(err.Error(), c.failure) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s as %s: got %v, want %q", c.SASL, c.User, err, c.failure)
		}
	}
	if got := values(t, b, "secure"); len(got) != accepted {
		t.Errorf("the topic has %d records, want %d", len(got), accepted)
	}

	c, err := open(t, sasl("PLAIN", kafkatest.Guest, kafkatest.Password)).newClient()
	check(t, err)
	defer c.close()
	if err := (topic{"forbidden", 1, 0}).create(t.Context(), c); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("creating a topic without permission: %v", err)
	}
}

// testPartitions compares the partitioner with librdkafka's copy of Java's, and checks that a
// gap has its place in every partition.
func testPartitions(t *testing.T, b *kafkatest.Broker) {
	const keys = 60
	var batch []events.Event
	var lines []byte
	for i := range keys {
		key := parley.ConversationID{15: byte(i)}.String()
		batch, lines = append(batch, event(key, "before")), fmt.Appendf(lines, "%s:kcat\n", key)
	}
	batch = append(batch, events.Event{Change: chat.Change{Type: events.Gap}, ID: []byte("gap"), JSON: []byte("gap")})
	for i := range keys {
		batch = append(batch, event(string(batch[i].Key), "after"))
	}
	check(t, publish(t, openSink(t, plainConfig(b, "keys")), batch...))
	_, err := b.Kcat(lines, "-P", "-t", "keys", "-K:", "-X", "partitioner=murmur2")
	check(t, err)
	records, err := b.Read("keys")
	check(t, err)
	gaps, partitions := map[int]int{}, map[string]int{}
	for _, r := range records {
		if r.Header("ce_type") == "parley.gap.v1" {
			gaps[r.Partition]++
			continue
		}
		if p, seen := partitions[r.Key]; (seen && p != r.Partition) || (r.Value == "before") != (gaps[r.Partition] == 0) {
			t.Errorf("%+v is misplaced", r)
		}
		partitions[r.Key] = r.Partition
	}
	if len(gaps) != 12 || len(records) != 3*keys+12 {
		t.Errorf("%d records, with gaps in %v", len(records), gaps)
	}
}

// testTooLarge checks that no record overtakes one that cannot be written.
func testTooLarge(t *testing.T, b *kafkatest.Broker) {
	s := openSink(t, plainConfig(b, "large"))
	largest := event(parley.ConversationID{}.String(), strings.Repeat("x", valueMax))
	largest.ID = make([]byte, 100)
	check(t, publish(t, s, largest))
	if err := publish(t, s, event("k", strings.Repeat("x", valueMax+1)), event("k", "later")); !errors.Is(err, events.ErrTooLarge) {
		t.Errorf("got %v", err)
	}
	if got := values(t, b, "large"); len(got) != 1 {
		t.Errorf("the topic has %d records", len(got))
	}
}

// localQueue stands in for a dispatcher that has not sent a number of notifications yet.
type localQueue struct {
	received chan push.Notification
	queued   int
	retained []push.Registered
}

func (q *localQueue) Retain(_ context.Context, users []push.Registered) error {
	q.retained = append(q.retained, users...)
	return nil
}

func (q *localQueue) Enqueue(_ context.Context, batch []push.Notification) error {
	for _, n := range batch {
		q.received <- n
	}
	return nil
}

func (q *localQueue) Stats() push.Stats { return push.Stats{Queued: q.queued} }

// testOffsets runs one notifier after another, and checks what each of them is given.
func testOffsets(t *testing.T, b *kafkatest.Broker) {
	k := open(t, plainConfig(b, "offsets"))
	q := k.NewQueue()
	defer q.Close()
	now := time.Now().UTC().Truncate(time.Second)
	notification := func(seq uint64, life time.Duration) push.Notification {
		topic := []string{"", "com.example.seller"}[seq%2] // the two versions of a record
		return push.Notification{
			User: parley.UserID{1}, Registered: now, Expires: now.Add(life), Content: push.Content{Type: push.TypeMessage, Seq: seq, Body: "hi"},
			Address: parley.PushAddress{
				Provider:    parley.WebPush,
				Address:     "https://push.example/1",
				P256DH:      []byte{1},
				Auth:        []byte{2},
				HidePreview: true,
				Topic:       topic,
			},
		}
	}
	member := func(settle time.Duration, queued int, enqueue uint64, want ...uint64) {
		t.Helper()
		check(t, q.Enqueue(t.Context(), []push.Notification{notification(0, -time.Hour), notification(enqueue, time.Hour)}))
		local := &localQueue{received: make(chan push.Notification, 10), queued: queued}
		k.settle = settle
		c := k.ConsumeNotifications(local)
		defer c.Close()
		testenv.Eventually(t, "notifications", func() bool { return c.Stats().Records >= 2*uint64(len(want)) })
		for _, seq := range want {
			got := <-local.received
			if got.Content.Seq != seq || (got.Content.Body == "hi" && !reflect.DeepEqual(got, notification(seq, time.Hour))) {
				t.Fatalf("got %+v, want notification %d", got, seq)
			}
		}
	}
	member(time.Hour, 1, 1, 1)    // unfinished, so it commits nothing
	member(time.Hour, 0, 2, 1, 2) // finished, so it commits everything
	member(0, 1, 3, 3)            // unfinished, but the delay has passed
	member(0, 0, 4, 4)
}

// testOutage kills the broker while a server publishes.
func testOutage(t *testing.T, b *kafkatest.Broker) {
	s := startServer(t, b, "outage")
	receiver := newReceiver(t)
	ann := s.token("ann")
	s.subscribe("bob", receiver.URL+"/bob")
	groups := make([]string, 8)
	for i := range groups {
		groups[i] = s.call(ann, "POST /v1/conversations", `{"kind":"group","title":"g"}`).ID
	}
	sent := 0
	send := func(rounds int) {
		for range rounds {
			sent++
			for _, g := range groups {
				s.call(ann, "POST /v1/conversations/"+g+"/messages", fmt.Sprintf(`{"text":"%d"}`, sent))
			}
		}
	}
	sink := openSink(t, plainConfig(b, "abandoned"))
	check(t, publish(t, sink, event("k", "first")))
	send(5)
	testenv.Eventually(t, "the first events", func() bool {
		records, _ := b.Read("outage") // the topic may not exist yet
		return len(records) > 0
	})
	send(5)

	check(t, b.Kill())
	send(5)
	sink.cluster.attemptMax = 200 * time.Millisecond
	if err := publish(t, sink, event("k", "deleted meanwhile")); err == nil {
		t.Error("published without a broker")
	}
	startServer(t, b, "other").stop() // neither needs the broker
	check(t, b.Restart())
	send(5)

	s.notify(ann, "bob")
	testenv.Eventually(t, "the server's own notifier", func() bool { return receiver.count("/bob") > 0 })
	sink.cluster.attemptMax = testenv.Patience
	check(t, publish(t, sink, event("k", "last")))
	if got := values(t, b, "abandoned"); fmt.Sprint(got) != "[first last]" {
		t.Errorf("after a failed attempt, the topic has %q", got)
	}
	send(5)
	s.Kill() // before it has stored its position, so it publishes events again
	check(t, s.Start())
	send(5)
	testenv.Eventually(t, "all events", func() bool {
		newest := checkOrder(t, b, "outage")
		for _, g := range groups {
			if newest[g] != sent {
				return false
			}
		}
		return true
	})
}

// TestSilentBroker checks that nothing waits for a broker that accepts connections and never answers.
func TestSilentBroker(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	k := open(t, Config{Brokers: []string{l.Addr().String()}})
	k.attemptMax = 50 * time.Millisecond
	s, c := k.NewSink(), k.ConsumeNotifications(&localQueue{})
	defer s.Close()
	defer c.Close()
	if _, ok := errors.AsType[timeoutError](publish(t, s, event("k", "v"))); !ok {
		t.Error("the attempt did not time out")
	}
	testenv.Eventually(t, "a failure of the consumer", func() bool { return c.Stats().Failures > 0 })
}

// TestBacklogWaitsOnlyForADrainingQueue checks the back-pressure of a notifier.
func TestBacklogWaitsOnlyForADrainingQueue(t *testing.T) {
	for _, lengths := range [][]int{{queuedMax}, {queuedMax + 2, queuedMax + 1, queuedMax}, {queuedMax + 1, queuedMax + 1}} {
		calls := 0
		n := notifier{stats: func() push.Stats { calls++; return push.Stats{Active: lengths[min(calls, len(lengths))-1]} }}
		if n.awaitDrain(t.Context()); calls != len(lengths) {
			t.Errorf("%v: checked the queue %d times", lengths, calls)
		}
	}
}

func TestOldAndUnknownRecords(t *testing.T) {
	const value = `{"v":1,"address":"a","content":{"type":"message","body":"secret"}}`
	local := &localQueue{received: make(chan push.Notification, 4)}
	skipped, err := (&notifier{local: local, stats: local.Stats}).handle(t.Context(), []*kgo.Record{
		{Value: []byte("junk")},
		{Value: []byte(`{"v":2,"address":"a"}`)},
		{Value: []byte(value), Timestamp: time.Now().Add(-2 * push.PreviewLife)},
		{Value: []byte(value), Timestamp: time.Now().Add(time.Hour)},
	})
	if err != nil || skipped.malformed != 2 || len(local.received) != 2 {
		t.Fatalf("skipped %+v, passed %d, %v", skipped, len(local.received), err)
	}
	if old, fresh := <-local.received, <-local.received; old.Content.Body == "secret" || fresh.Content.Body != "secret" {
		t.Errorf("old: %+v, fresh: %+v", old.Content, fresh.Content)
	}
}

// BenchmarkPublish measures the sink alone, with full batches of message events.
func BenchmarkPublish(b *testing.B) {
	s := openSink(b, plainConfig(startBroker(b), "bench"))
	text, err := os.ReadFile("../../../README.md")
	check(b, err)
	batch := make([]events.Event, s.Consumer(events.Filter{}).BatchMax)
	for i := range batch {
		key := parley.ConversationID{0: byte(i), 1: byte(i >> 8 & 3)}.String()
		batch[i] = event(key, key+string(text[i%1000:][:480]))
	}
	check(b, publish(b, s, batch...))
	b.ReportAllocs()
	for b.Loop() {
		check(b, publish(b, s, batch...))
	}
	b.ReportMetric(float64(b.N*len(batch))/b.Elapsed().Seconds(), "events/s")
}
