// Package restore builds the stores of a cluster's shards from a backup and the log that was shipped after it.
//
//	done, err := restore.Run(ctx, restore.Config{From: location, Data: data, Addresses: addresses})
//
// Run is one node's part in "parley cluster restore". The first of the nodes makes a plan, and all pass
// its stages together (meeting.go): each builds its shards, and then their leaders repeat the erasures and
// revocations that came after the restored data. Shards does that in one process for a backup without a
// log, and Shard rebuilds one shard of a running cluster. Attempt is Run for a server with --restore-from.
//
// Every step can be repeated, so an interrupted restore resumes. No server opens a data directory
// until all nodes have flushed their share.
package restore
