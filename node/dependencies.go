package node

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/chat"
)

// dependency is an outside service, with its label in metrics and its name in text.
type dependency struct{ label, name string }

var (
	redisService    = dependency{"redis", "Redis"}
	natsService     = dependency{"nats", "NATS"}
	kafkaService    = dependency{"kafka", "Kafka"}
	webhookService  = dependency{"webhook", "a webhook"}
	hookService     = dependency{"hook", "the moderation hook"}
	identityService = dependency{"identity_provider", "the identity provider"}
	mediaService    = dependency{"media_store", "the attachment store"}
	archiveService  = dependency{"archive", "the archive"}
	backupService   = dependency{"backup_location", "the backup location"}

	dependencies = []dependency{
		redisService, natsService, kafkaService, webhookService, hookService, identityService, mediaService, archiveService, backupService,
	}
)

var dependencyFailing = level("parley_dependency_failing",
	"1 if this process's last attempt to use the outside service in the label dependency failed; 0 also if it does not use that service.",
	func(failing *bool) int { return truth(*failing) })

// outages are the outside services that a process cannot use.
type outages []dependency

func (o outages) with(d dependency, failing bool) outages {
	if failing && !slices.Contains(o, d) {
		return append(o, d)
	}
	return o
}

func (o outages) withStores(s StoreStats) outages {
	return o.with(mediaService, s.MediaFault != "").with(archiveService, s.ArchiveFault != "")
}

func (o outages) withProvider(v *auth.Verifier) outages {
	return o.with(identityService, v.Stats().JWKSFailing)
}

// withBackend adds the services that a leader calls. It may wait for the outbox's disk, so health checks do not use it.
func (o outages) withBackend(l *leader) outages {
	if l.config.wantsEvents() {
		for _, c := range l.consumers.hub.Stats().Consumers {
			o = o.with(kafkaService, c.Error != "" && c.Name == "kafka")
			o = o.with(webhookService, c.Error != "" && strings.HasPrefix(c.Name, "webhook"))
		}
	}
	return o.with(hookService, l.hook.gate.Stats().Failing)
}

// reasons never make a process unready, because the others depend on the same services.
func (o outages) reasons() (why []reason) {
	for _, d := range o {
		why = append(why, reason{d.label + "_unreachable", d.name + " is unreachable or refuses this process; see the log", false})
	}
	return why
}

func (o outages) collect(to chan<- prometheus.Metric) {
	for _, d := range dependencies {
		to <- dependencyFailing.number(dependencyFailing.desc("dependency"), dependencyFailing.of(new(slices.Contains(o, d))), d.label)
	}
}

func (r regions) unreachable() outages {
	return outages{}.with(natsService, r.bus != nil && !r.bus.Connected())
}

// unreachable returns the outages that have no other health code.
func (n *Node) unreachable() outages {
	return outages{}.withProvider(n.verifier).with(redisService, !n.presence.Stats().DegradedSince.IsZero()).
		with(backupService, n.backups.Unreachable())
}

func (g *Gateway) unreachable() outages { return g.cluster.regions.unreachable() }

func (r *Replica) unreachable() outages {
	o := r.regions.unreachable().with(backupService, r.backups.keeper.Unreachable())
	if keys := r.keys.Load(); keys != nil {
		return o.withProvider(keys.verifier)
	}
	return o
}

func (n *Node) collectOutages(to chan<- prometheus.Metric) {
	n.unreachable().withStores(n.stores.stats()).withBackend(&n.leader).collect(to)
}

func (g *Gateway) collectOutages(to chan<- prometheus.Metric) {
	g.unreachable().with(redisService, len(g.registryReasons()) > 0).collect(to)
}

func (r *Replica) findOutages() outages {
	o := r.unreachable().withStores(r.stores.stats()).with(redisService, len(r.gateway.registryReasons()) > 0)
	for _, s := range r.replicas.All() {
		s.Use(func(*chat.Service) {
			if l := r.leaderOf(s.ID); l != nil {
				o = o.withBackend(l)
			}
		})
	}
	return o
}

// outageWatch keeps the names of a node's outages for its status, which is built once for each shard and must not wait.
type outageWatch struct{ last atomic.Value }

func (w *outageWatch) names() []string {
	names, _ := w.last.Load().([]string)
	return names
}

func (w *outageWatch) run(ctx context.Context, find func() outages) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
		var names []string
		for _, d := range find() {
			names = append(names, d.name)
		}
		w.last.Store(names)
	}
}
