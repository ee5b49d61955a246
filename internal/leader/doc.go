// Package leader serves the requests of sessions from a chat.Service, and delivers its changes
// to them. It runs on a standalone server, and on the leader of each shard of a cluster.
//
// A gateway calls a Router with the requests of its sessions, and chat calls it with the changes
// that it has applied.
//
//	router := leader.New(sockets, verify, leader.Options{})
//	service, err := chat.Open(fs, dir, chat.Options{Deliverer: router})
//	router.Start(service, registry) // a presence.Registry, or another Presence
//	// … sockets call Authenticate, Submit and Ended; chat calls Deliver …
//	router.Close()  // after the sockets, before the service
//
// A request takes one of two paths:
//
//   - The sends and acknowledgements of one socket read go to the log as one batch, without a
//     goroutine or an allocation. The applier replies once it is durable and applied.
//   - Whatever may wait for a disk, the log or another shard goes to a fixed number of workers
//     with a bounded queue.
//
// The router also keeps state that exists only in memory: which conversations sessions have open,
// so that they see presence and typing there. Permission is checked for each hint, not when a
// watch begins. It logs when devices were last seen.
//
// Invariants:
//
//   - Every request gets exactly one reply, even if it is rejected or the engine has stopped.
//   - No success is reported before it is durable and applied.
//   - Submit and Deliver never wait, and keep none of their arguments' memory.
//   - Batches in flight, the queue, the workers and watches have limits, beyond which a request
//     is rejected with parley.Overloaded.
//
// The parts, from the lowest:
//
//   - work: the worker pool, replies and errors
//   - convert: wire types
//   - watch, lastseen, status: open conversations, connected devices, who is online on any shard
//   - badge, attach, expiry, encryption: unread totals, attachments, expiry, keys and MLS groups
//   - people: sessions, devices, profiles, presence and typing
//   - streaming: the text of open streamed replies
//   - deliver: pushes, and the followers of channels
//   - send: sends and acknowledgements
//   - search: message search
//   - calls: voice and video calls
//   - forward: requests that a gateway of the previous release has sent to the wrong shard
//   - request: all other requests
package leader
