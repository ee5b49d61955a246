// Package node makes one server process of the packages below it, and owns the
// order in which they start and stop.
//
// Config, the names of its fields, and the functions that run it are stable.
// The other exports are for the parley command, and can change in any release.
//
//	n, err := node.Open(node.Config{Data: "data", Listen: "127.0.0.1:8080", Dev: true})
//	fmt.Println("listening on", n.URL())
//	err = n.Run(ctx) // until ctx ends, or the store fails
//
// One port serves the WebSocket (/ws), health (/healthz, /readyz) and the page
// at /. Metrics and profiles have a port of their own, which is off unless it is
// asked for.
//
// Starting goes up the layers: the store is replayed before a socket is open.
// Stopping goes down: no new connections, then every session is answered and
// told when to come again, then the workers end, then the store is flushed and
// its folder unlocked. A store that has failed is not flushed: the log has it
// all, and the next start takes it up.
//
// OpenReplica starts one node of a cluster instead. Each node keeps a replica of the store
// and runs a gateway for its own clients. The layers between the two run only on the leader,
// for one term at a time, and all gateways link to them. The packages under internal/cluster
// run the terms, backups and restores; this package connects them.
package node
