// Package link joins gateway processes to the process that holds the store, so
// that each can be restarted alone. docs/internals/format/link.md has its bytes.
//
//	hub := link.NewHub(link.HubOptions{})       // with the store: the sockets of
//	router := leader.New(hub, verify, options) // its router
//	hub.Start(router)
//	http.Handle(link.Path, hub)                 // takes gateways in
//
//	uplink := link.NewUplink(dial, link.UplinkOptions{}) // with the sockets: the
//	server := gateway.New(gateway.Options{Opened: uplink.Opened}) // backend of a
//	uplink.Start(server)                                 // gateway
//	err := server.Start(uplink)
//
// Frames gather while others are written, so that a busy link has few large
// writes, each with the traffic of many sessions; an idle one carries a beat each
// quarter of a second.
//
// In a cluster, the hub is the leader's (HubOptions.Term) and uplinks hold requests through
// elections (UplinkOptions.Hold). The first two invariants then change: unanswered requests
// that are safe to repeat are sent again on the next link, in order and before newer ones, and
// requests fail only when they have waited too long. Each is still answered exactly once.
//
// Invariants:
//
//   - What a link carries arrives once and in order, or the link ends. It is
//     never resent: whoever asked is told to.
//   - When a link ends, every request that went through it and was not answered
//     is answered with parley.Unavailable, and each that comes before there is
//     another link with parley.Overloaded. A client sends those again, with their
//     numbers, so that what was stored all the same is not stored twice.
//   - A session outlives its link. The next link tells of it before anything
//     else of it, and then its client is told that pushes may have been lost.
//   - Of two sessions that use one client's outbox, in whichever gateways, the
//     younger one stays, and nothing of the older one is taken behind it.
//   - What waits for a process that does not read is bounded: pushes are dropped,
//     and told as lost; then the link ends. The backend stops producing large
//     replies well before that; see Hub.Fill.
package link
