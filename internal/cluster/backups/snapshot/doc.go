// Package snapshot provides the unchanging copies of stores from which a backup is made. It has both
// sides: the backup command's, and the routes of the server that it asks.
//
//	source, err := snapshot.OpenSource(ctx, data, logger)
//	defer source.Close()
//	b, err := backup.Create(ctx, location, source.Source, options)
//
// A running server makes the snapshot of a single store in its data directory. With several shards, or a
// shipped log, each leader makes one on its own disk. The stores of a stopped server are opened directly.
// A server keeps a snapshot only as long as the connection that asked for it.
package snapshot
