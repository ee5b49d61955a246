// Package sim runs a whole node (the real wal, engine and chat rules) in simulated
// time, on a simulated disk on which everything goes wrong, and judges what is
// left.
//
//	f, err := sim.Run(sim.Options{Seed: 7})
//
// Run does everything on the calling goroutine. One seed decides the work of the
// clients, the options, which piece of the node's work comes next, and what befalls
// the disk: the power goes in the middle of any change to it, and any choice of
// the sectors and names that were not synced stays; writes, syncs and renames
// fail; syncs take seconds; the disk is full; the process is killed, or closes in
// good order. So a seed that failed fails each time in the same way, and the error
// shows what happened last. Pebble, in the catalogue, has goroutines of its own: it
// has a disk of its own, which never fails, and loses what was not synced when the
// power goes.
//
// After every piece of work what the clients are told is judged: a number is
// acknowledged once as new, sequences rise, in direct conversations by one, and
// the record of what is acknowledged stands on the disk, synced. After each life
// package verify reads the disk, and: everything acknowledged is there, once, under
// its sequence; what was deleted stays deleted, and an edit that was acknowledged is
// read; verify's model and the node agree on every sequence, count and watermark, and a
// recount of the history on what is unread; no watermark fell; two nodes opened from the disk under different
// options have one state; clients that send again what was not acknowledged, and a
// tenth of what was, get the receipts they must. Now and then a bit is flipped on a
// copy of the disk: it is named or refused, or passes for the torn end of the log,
// or nothing that can be read is another.
//
// A fifth of the steps belong to guests and the backend, who use what rules version 2 adds:
// metadata, bans, imports, blocks of strangers and erasure. Every third seed begins with
// rules version 7 or 8 and is upgraded at a restart.
//
// The guests also have devices with key packages, and encrypted conversations. No one-time package
// is handed out twice. Each epoch has one handshake, and an acknowledged one is never lost. A
// message is accepted only in the current epoch, and only if neither a removed user nor a device
// whose revocation was answered has that epoch's keys.
//
// In Run, every even seed also uses the event outbox: it switches it on and off, reads it for two
// consumers, trims it, takes snapshots, lets messages expire and registers push addresses. An
// oracle applies a copy of the whole log to verify's model. Each read must show exactly the changes
// that the oracle derives from the log that survived, or an explicit gap for what was trimmed.
// Duplicates must be identical, and deleted or expired messages must have no text.
//
// RunFree is the same clients on a node whose goroutines run freely, over a disk
// that only loses power and is slow, with Pebble on the same disk. A seed of it that
// failed fails again often, not always.
//
// Truncating is a second engine.Log: in memory, with a tail that is lost at
// random before it is committed, as a replicated log's may be.
package sim
