package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/parleychat/parley/internal/events/kafka"
	"github.com/parleychat/parley/internal/events/push"
)

// NotifierConfig configures a process that delivers the notifications which a server writes to Kafka.
type NotifierConfig struct {
	// Kafka names the server's cluster and topic.
	Kafka KafkaConfig
	// Push must enable every provider that the server offers, with the server's VAPID key.
	Push PushConfig
	// AdminListen is the address for /metrics and /healthz. It may be empty.
	AdminListen string
	// Logger defaults to slog.Default().
	Logger *slog.Logger
}

// Notifier is a member of the consumer group that delivers notifications.
type Notifier struct {
	dispatcher *push.Dispatcher
	consumer   *kafka.Consumer
	feedback   *kafka.Feedback
	adminAt    net.Listener // nil without AdminListen
	ports      *ports
}

// OpenNotifier starts a notifier without waiting for Kafka. Run must follow.
func OpenNotifier(c NotifierConfig) (*Notifier, error) {
	c.Logger, c.Push.Accept = cmp.Or(c.Logger, slog.Default()), nil
	cluster, _, err := c.Kafka.parse(c.Logger)
	if err != nil {
		return nil, err
	}
	n := &Notifier{feedback: cluster.NewFeedback(), ports: newPorts(c.Logger)}
	n.dispatcher, err = OpenDispatcher(c.Push, "", n.feedback.Report, c.Logger)
	if err != nil {
		return nil, err
	}
	if n.dispatcher == nil {
		return nil, errors.New("no push provider is enabled; set --push-contact and --vapid-key-file, --apns-key-file or --fcm-credentials-file")
	}
	if c.AdminListen != "" {
		n.adminAt, err = net.Listen("tcp", c.AdminListen)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("--admin-listen: %w", err), n.dispatcher.Close())
		}
	}
	n.consumer = cluster.ConsumeNotifications(n.dispatcher)
	return n, nil
}

// AdminURL is the base URL of /metrics and /healthz, or empty without AdminListen.
func (n *Notifier) AdminURL() string {
	if n.adminAt == nil {
		return ""
	}
	return "http://" + n.adminAt.Addr().String()
}

// Run delivers notifications until ctx ends, and then stops gracefully.
func (n *Notifier) Run(ctx context.Context) (err error) {
	if n.adminAt != nil {
		n.ports.openInner(n.adminAt, n.routes())
	}
	select {
	case <-ctx.Done():
	case err = <-n.ports.failed:
	}
	n.consumer.Stop()
	err = errors.Join(err, n.dispatcher.Close())
	n.consumer.Close()
	n.feedback.Close()
	for _, server := range n.ports.inner {
		err = errors.Join(err, server.Close())
	}
	n.ports.serving.Wait()
	return err
}

func (n *Notifier) routes() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(n.collect), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	// This does not depend on Kafka, because a restart does not help while the cluster is down.
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\n") })
	return mux
}

func (n *Notifier) collect(out chan<- prometheus.Metric) {
	(&notifierStats{n.consumer.Stats(), n.dispatcher.Stats()}).collect(out)
}
