// Package settings serves the flags whose values a cluster keeps in its logs, such as the retention, and
// keeps them the same in all shards. It is the server's side of "parley cluster set".
//
//	l := settings.NewLeader(t, client, logger) // for each term
//	l.Serve(mux, serving)                      // for each run of its layers
//	followers.Follow(l)                        // unless it leads shard 0
//
// Shard 0 has the cluster's settings. The other leaders only ever read them from there, so an older
// change cannot overtake a newer one.
package settings
