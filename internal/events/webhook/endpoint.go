package webhook

import (
	"cmp"
	"fmt"
	"regexp"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events"
)

// The defaults and limits of endpoints.
const (
	DefaultBatchSize = 100
	DefaultTimeout   = 15 * time.Second
	NamedMax         = 32 // endpoints that have a name

	batchSizeMax = 1000
	timeoutMax   = 5 * time.Minute
	tenantsMax   = 256

	// connsMax limits a node's connections to an endpoint. Each of its shards has one request at a time.
	connsMax = 128
)

// Endpoint is a receiver of events. node.Webhook documents the fields.
type Endpoint struct {
	Name      string
	URL       string
	Secret    string
	Types     []string
	Tenants   []parley.TenantID
	BatchSize int
	Timeout   time.Duration

	Structured bool
}

// validName admits what needs no escaping in a metrics label or a URL path.
var validName = regexp.MustCompile(`^[A-Za-z0-9_-]{0,64}$`)

// Check verifies everything but the secret. With an error, it returns the key that the invalid
// field has in the config file.
func (e *Endpoint) Check() (key string, err error) {
	switch {
	case !validName.MatchString(e.Name):
		return "name", fmt.Errorf(`%.80q must be at most 64 letters, digits, "-" or "_"`, e.Name)
	case len(e.Tenants) > tenantsMax:
		return "tenants", fmt.Errorf("%d tenants exceed the limit of %d", len(e.Tenants), tenantsMax)
	case e.BatchSize < 1 || e.BatchSize > batchSizeMax:
		return "batch-size", fmt.Errorf("%d must be between 1 and %d", e.BatchSize, batchSizeMax)
	case e.Structured && e.BatchSize != 1 && e.BatchSize != DefaultBatchSize:
		return "batch-size", fmt.Errorf("%d has no effect, because a structured endpoint gets one event per request; remove it", e.BatchSize)
	case e.Timeout < time.Millisecond || e.Timeout > timeoutMax:
		return "timeout", fmt.Errorf("%v must be between 1ms and 5m", e.Timeout)
	}
	if err := CheckURL(e.URL); err != nil {
		return "url", err
	}
	if _, err := events.ParseFilter(e.Types); err != nil {
		return "types", err
	}
	return "", nil
}

// NewConsumer returns the consumer that publishes to an endpoint. A zero BatchSize or Timeout
// means the default. Several hubs may share it.
func NewConsumer(e Endpoint) (events.Consumer, error) {
	e.BatchSize, e.Timeout = cmp.Or(e.BatchSize, DefaultBatchSize), cmp.Or(e.Timeout, DefaultTimeout)
	c := events.Consumer{Name: "webhook", BatchMax: e.BatchSize}
	if e.Name != "" {
		c.Name += ":" + e.Name
	}
	if key, err := e.Check(); err != nil {
		return c, fmt.Errorf("%.80s: %s: %w", c.Name, key, err)
	}
	signer, err := ParseSecrets([]byte(e.Secret))
	if err != nil {
		return c, fmt.Errorf("%s: secret: %w", c.Name, err)
	}
	if e.Structured {
		c.BatchMax = 1
	}
	c.Sink = &sink{url: e.URL, structured: e.Structured, signer: signer, client: NewClient(e.Timeout, connsMax)}
	c.Filter, err = events.ParseFilter(e.Types)
	c.Tenants = e.Tenants
	return c, err
}
