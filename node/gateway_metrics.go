package node

import (
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var leaderless = level("parley_shards_leaderless", "Shards of which this node or gateway reaches no leader.",
	func(l *leaders) int { return l.Leaderless() })

func (g *Gateway) collectLeaderless(to chan<- prometheus.Metric) {
	if g.cluster != nil {
		to <- leaderless.value(leaderless.desc(), g.cluster)
	}
}

// gatewayCollector exports the metrics of one gateway's sockets.
type gatewayCollector struct{ gateway *Gateway }

// Describe implements prometheus.Collector. It is unchecked, because only a cluster's gateway has some of the metrics.
func (gatewayCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c gatewayCollector) Collect(to chan<- prometheus.Metric) {
	c.gateway.collectRegistry(to)
	c.gateway.collectLeaderless(to)
	if c.gateway.cluster != nil {
		c.gateway.collectOutages(to)
		c.gateway.ports.rest.collect(to)
	}
	stats := c.gateway.Stats()
	collectSockets(to, []*SocketStats{&stats})
}

var pollerCPU = timeSpent("parley_gateway_poller_thread_cpu_seconds_total",
	"CPU time of each poller, by the label poller (Linux only). At a rate near 1, that poller is saturated.",
	func(cpu *time.Duration) time.Duration { return *cpu })

// collectSockets exports the sums over the processes of one gateway, with its name as a label if that is given.
func collectSockets(to chan<- prometheus.Metric, processes []*SocketStats, name ...string) {
	var labels []string
	if len(name) > 0 {
		labels = []string{"gateway"}
	}
	for i := range exportedOfSockets {
		m := &exportedOfSockets[i]
		to <- m.together(m.desc(labels...), processes, name...)
	}
	byPoller := make(map[int][]*time.Duration)
	for _, p := range processes {
		for i := range min(p.Gateway.Pollers, len(p.Gateway.PollerCPUs)) {
			byPoller[i] = append(byPoller[i], &p.Gateway.PollerCPUs[i])
		}
	}
	desc := pollerCPU.desc(append(labels, "poller")...)
	for i, times := range byPoller {
		to <- pollerCPU.together(desc, times, slices.Concat(name, []string{strconv.Itoa(i)})...)
	}
}
