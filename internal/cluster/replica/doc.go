// Package replica keeps an engine in step with its copies on other machines, with etcd/raft.
//
// A Group is one member's part of a raft group. It stores raft's log in a wal of its own,
// proposes the entries of the engine's Replica while it leads, and feeds it the committed
// ones. It knows no sockets: messages leave through a Transport and come in through Receive.
//
// A new member does not start from the log. It is added as a learner, copies a snapshot of
// another member's store (see Install), and is promoted once it has caught up.
//
// The groups of a process share a Node, which lets the idle ones rest and confirms their leaders.
//
// In manual mode a group starts no goroutine and reads no clock, so that a simulator can run
// a cluster from one seed. For the same reason only a leader ticks raft: followers have their
// own election timer, because raft's draws from crypto/rand.
package replica
