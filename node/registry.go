package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/internal/routing/route"
)

func registryOptions(o *presence.RedisOptions, idle time.Duration) registry.Options {
	return registry.Options{Addresses: o.Addresses, Username: o.Username, Password: o.Password, TLS: o.TLS, Prefix: o.Prefix, Idle: idle}
}

// registryWriter returns nil without Redis.
func (c *GatewayConfig) registryWriter() (*registry.Writer, error) {
	if len(c.Redis.Addresses) == 0 {
		return nil, nil
	}
	o := registryOptions(&c.Redis, c.registryIdle)
	o.Logger = c.Logger
	return registry.NewWriter(o)
}

// registryReader returns nil without Redis.
func (c *ReplicaConfig) registryReader() (*registry.Reader, error) {
	if len(c.Presence.Addresses) == 0 {
		return nil, nil
	}
	o := registryOptions(&c.Presence, c.registryIdle)
	o.Logger = c.Logger
	return registry.NewReader(o)
}

func (g *Gateway) registryStats() (route.RegistryStats, bool) {
	if g.shards == nil {
		return route.RegistryStats{}, false
	}
	return g.shards.RegistryStats()
}

// registryReasons never make a gateway unready, because it works without the registry.
func (g *Gateway) registryReasons() []reason {
	switch s, _ := g.registryStats(); {
	case s.Unreachable > 0:
		return []reason{{"registry_unreachable", "the gateway cannot write to Redis; sessions stay attached to their shards", false}}
	case s.Impaired > 0:
		return []reason{{"registry_unreachable", "some leaders cannot read this gateway's entries in Redis; " +
			"sessions stay attached to their shards", false}}
	}
	return nil
}

func (g *Gateway) collectRegistry(to chan<- prometheus.Metric) {
	if s, ok := g.registryStats(); ok {
		collectAll(to, exportedOfRegistryWriters, &s)
	}
}

func (r *Replica) collectRegistry(to chan<- prometheus.Metric) {
	if r.gateway.collectRegistry(to); r.registry != nil {
		s := r.registry.Stats()
		collectAll(to, exportedOfRegistryReaders, &s)
	}
}

var exportedOfRegistryWriters = []metric[route.RegistryStats]{
	level("parley_registry_users", "Users that this gateway keeps in the connection registry.",
		func(s *route.RegistryStats) int { return s.Users }),
	level("parley_registry_pending", "Entries that wait to be written to Redis or removed.",
		func(s *route.RegistryStats) int { return s.Pending }),
	level("parley_registry_unreachable_buckets", "Buckets, of 256, that this gateway cannot write to.",
		func(s *route.RegistryStats) int { return s.Unreachable }),
	level("parley_registry_impaired_shards", "Shards whose leader cannot read all of this gateway's entries.",
		func(s *route.RegistryStats) int { return s.Impaired }),
	counter("parley_registry_written_total", "Entries written to Redis or removed.", func(s *route.RegistryStats) uint64 { return s.Written }),
	counter("parley_registry_rewrites_total", "Buckets written again because Redis had lost data.",
		func(s *route.RegistryStats) uint64 { return s.Rewrites }),
	counter("parley_registry_pushes_total", "Pushes that this gateway received from leaders.",
		func(s *route.RegistryStats) uint64 { return s.Pushes }),
	counter("parley_registry_detached_total", "Idle sessions detached from a shard.",
		func(s *route.RegistryStats) uint64 { return s.Detached }),
	counter("parley_registry_sync_prompts_total", "Sessions made to sync because their entry was lost or unreadable.",
		func(s *route.RegistryStats) uint64 { return s.Prompts }),
}

var exportedOfRegistryReaders = []metric[registry.ReaderStats]{
	level("parley_registry_cached_users", "Users in this node's cache of the connection registry.",
		func(s *registry.ReaderStats) int { return s.Cached }),
	counter("parley_registry_cache_hits_total", "Recipients found in that cache.", func(s *registry.ReaderStats) uint64 { return s.Hits }),
	counter("parley_registry_lookups_total", "Users looked up in Redis.", func(s *registry.ReaderStats) uint64 { return s.Lookups }),
	counter("parley_registry_lookups_failed_total", "Lookups that failed or timed out.",
		func(s *registry.ReaderStats) uint64 { return s.Failed }),
	level("parley_registry_impaired_leaders", "Leaders on this node that cannot read all buckets.",
		func(s *registry.ReaderStats) int64 { return s.Impaired }),
	level("parley_registry_queue_bytes", "Size of the pushes that wait for lookups.",
		func(s *registry.ReaderStats) int64 { return s.QueuedBytes }),
	counter("parley_registry_pushes_dropped_total", "Pushes dropped because that queue was full. The shard's clients then sync.",
		func(s *registry.ReaderStats) uint64 { return s.Dropped }),
}
