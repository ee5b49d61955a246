// Package clustersim runs a cluster of three or five nodes, and some spares, with the real wal,
// engine, chat rules and raft on a simulated clock, network and disk. One goroutine acts at a time.
//
//	counts, err := clustersim.Run(7, nil)
//
// The seed decides the options, the clients' work, the order of all steps and the faults, so a
// seed that fails does so again in the same way. A run converts a standalone store, lets the
// other nodes join, and injects faults while clients work (faults.go). Half of the seeds also
// split shards and move replicas (placement.go). The faults then stop, the cluster must recover,
// and the replicas are compared (checks.go). Before that, some seeds turn on self-repair, and
// destroy nodes, fail zones and partition the network (repair.go, repair_faults.go).
//
// The lifecycle of a node (node.go, member.go, snapshot.go) stands in for package member, which
// needs sockets. Pebble keeps goroutines of its own, so operations on the catalogue's files never
// fail and draw no random numbers.
//
// Sends and syncs use a chat.Service without shard.Peers. Logins, creations and adds across
// shards use one with them (calls.go), as does the erasure of a user (victim.go). The leases of
// internal/shard/directory run on the same leaders (leases.go). A restart and a lost disk strike
// at the steps of splits and moves (ambush.go). Other faults strike groups that rest (rest.go).
package clustersim
