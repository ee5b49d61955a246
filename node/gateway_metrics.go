package node

import "github.com/prometheus/client_golang/prometheus"

// gatewayCollector exports the metrics of one gateway's sockets.
type gatewayCollector struct{ gateway *Gateway }

// Describe implements prometheus.Collector.
func (gatewayCollector) Describe(to chan<- *prometheus.Desc) {
	for i := range exportedOfRegistryWriters {
		to <- exportedOfRegistryWriters[i].desc()
	}
	for i := range exportedOfSockets {
		to <- exportedOfSockets[i].desc()
	}
}

// Collect implements prometheus.Collector.
func (c gatewayCollector) Collect(to chan<- prometheus.Metric) {
	c.gateway.collectRegistry(to)
	stats := c.gateway.Stats()
	for i := range exportedOfSockets {
		to <- exportedOfSockets[i].value(exportedOfSockets[i].desc(), &stats)
	}
}
