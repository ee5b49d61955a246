package node

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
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
	liveKitService  = dependency{"livekit", "LiveKit"}

	dependencies = []dependency{
		redisService, natsService, kafkaService, webhookService, hookService, identityService, mediaService, archiveService, backupService,
		liveKitService,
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

// withBackend adds the services that a leader calls.
func (o outages) withBackend(l *shardLeader) outages {
	for _, name := range l.consumers.hub.Failing() {
		o = o.with(kafkaService, name == "kafka").with(webhookService, strings.HasPrefix(name, "webhook"))
	}
	return o.with(kafkaService, l.consumers.kafka.failing()).with(hookService, l.hook.gate.Stats().Failing)
}

// backupReasons reports the first of some descriptions that is not empty.
func backupReasons(failures ...string) []reason {
	if failure := cmp.Or(failures...); failure != "" {
		return []reason{{"backup_failing", failure, false}}
	}
	return nil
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
		with(backupService, n.backups.Unreachable()).with(liveKitService, n.config.liveKit.Failing()).withBackend(&n.shardLeader)
}

func (g *Gateway) unreachable() outages { return g.cluster.regions.unreachable() }

func (r *Replica) unreachable() outages {
	o := r.regions.unreachable().with(backupService, r.backups.keeper.Unreachable()).with(liveKitService, r.config.liveKit.Failing())
	if keys := r.keys.Load(); keys != nil {
		return o.withProvider(keys.verifier)
	}
	return o
}

func (n *Node) collectOutages(to chan<- prometheus.Metric) {
	n.unreachable().withStores(n.stores.stats()).with(backupService, n.backups.Failure() != "").collect(to)
}

func (g *Gateway) collectOutages(to chan<- prometheus.Metric) {
	g.unreachable().with(redisService, len(g.registryReasons()) > 0).collect(to)
}

func (r *Replica) backupFailure() string { return cmp.Or(r.backups.keeper.Failure(), r.log.Failure()) }

func (r *Replica) findOutages() outages {
	o := r.unreachable().withStores(r.stores.stats()).with(redisService, len(r.gateway.registryReasons()) > 0)
	o = o.with(backupService, r.backupFailure() != "")
	for _, s := range r.replicas.All() {
		s.Use(func(*chat.Service) {
			if l := r.leaderOf(s.ID); l != nil {
				o = o.withBackend(l)
			}
		})
	}
	return o
}

// outageWatch keeps the names of a node's outages for its status and its health checks, which must not wait.
type outageWatch struct{ last atomic.Value }

func (w *outageWatch) names() []string {
	names, _ := w.last.Load().([]string)
	return names
}

// ofBackend returns the outages that withBackend has found.
func (w *outageWatch) ofBackend() (o outages) {
	for _, d := range []dependency{kafkaService, webhookService, hookService} {
		o = o.with(d, slices.Contains(w.names(), d.name))
	}
	return o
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
