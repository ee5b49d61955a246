// Package peer implements the cluster port, on which nodes, gateways and tools reach a node.
//
// A Server accepts the connections of one node, a Transport carries the raft messages of one of
// its shards, and a Client finds the shards and their leaders.
// Every connection has one purpose, which its handshake names.
// docs/internals/format/cluster-port.md specifies the protocol.
package peer
