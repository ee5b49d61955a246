package node

import "github.com/prometheus/client_golang/prometheus"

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
	for i := range exportedOfSockets {
		to <- exportedOfSockets[i].value(exportedOfSockets[i].desc(), &stats)
	}
}
