package node

import (
	"sync"

	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/push"
)

// sharedConsumers are the clients that the event consumers of all of a node's shards use. A standalone
// server has its own. The zero value is ready to use.
type sharedConsumers struct {
	hubs events.Node
	push push.Shared

	once     sync.Once
	webhooks []events.Consumer
	kafka    *sharedKafka // nil without brokers
	err      error
}

// open makes the clients on the first call. They connect when they are used.
func (s *sharedConsumers) open(c *Config) error {
	s.once.Do(func() {
		s.webhooks, s.err = webhookConsumers(c)
		if s.err == nil {
			s.kafka, s.err = openSharedKafka(c)
		}
	})
	return s.err
}
