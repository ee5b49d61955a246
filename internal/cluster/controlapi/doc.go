// Package controlapi carries the HTTP requests with which tools and nodes direct a running server: on its
// socket for tools, on the cluster port, or through a Listener within one process.
//
//	err := controlapi.AskLeader(ctx, client.Shard(id).Dial, http.MethodGet, path, &answer)
//
// The package that serves a route declares its path and its bodies. Requests are rare, so each has a
// connection of its own.
package controlapi
