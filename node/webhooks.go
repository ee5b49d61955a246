package node

import (
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/webhook"
)

// Webhook is an HTTP endpoint that receives signed batches of events; see docs/backend/events.md.
type Webhook struct {
	// Name identifies the endpoint's stored position and its metrics, as the consumer
	// "webhook:NAME". It has up to 64 letters, digits, "-" and "_". Up to 32 endpoints can have
	// a name. One more can have none, and is the consumer "webhook".
	Name string
	// URL is an HTTP or HTTPS URL. It may lead to a private address.
	URL string
	// Secret signs the requests: "whsec_" and at least 24 random bytes in base64. During a
	// rotation it holds several secrets, one per line.
	Secret string
	// Types selects events, such as "message.created" or "member.*". Empty means all.
	Types []string
	// Tenants selects the events of up to 256 tenants. Empty means all.
	Tenants []parley.TenantID
	// BatchSize limits the events in a request, up to 1,000. Default 100.
	BatchSize int
	// Timeout limits a request, up to 5 minutes. Default 15 s.
	Timeout time.Duration
	// Structured sends each event as a request of its own, in the structured mode of CloudEvents.
	Structured bool
}

func addConsumers(hub *events.Hub, consumers []events.Consumer) error {
	for _, c := range consumers {
		if err := hub.Add(c); err != nil {
			return err
		}
	}
	return nil
}

// webhookConsumers also checks that the webhooks fit into one hub.
func webhookConsumers(c *Config) (consumers []events.Consumer, _ error) {
	named := 0
	for _, w := range c.Webhooks {
		if w.Name != "" {
			named++
		}
		if named > webhook.NamedMax {
			return nil, fmt.Errorf("more than %d webhooks have a name", webhook.NamedMax)
		}
		consumer, err := webhook.NewConsumer(webhook.Endpoint(w))
		if err != nil {
			return nil, err
		}
		consumers = append(consumers, consumer)
	}
	return consumers, addConsumers(new(events.Hub), consumers)
}
