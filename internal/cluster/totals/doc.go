// Package totals combines the metrics of a node's replicas into one series each, for --metrics-by-node.
//
//	var node totals.Node
//	node.Collect(to, []totals.Replica{{ID: id, Leads: true, Collect: collect}})
//
// A counter's total never falls, also when a replica restarts or moves away. The few series that alerts
// need in order to name a shard keep the label "shard".
package totals
