// Package logs is an embedded store for millions of named, durable, append-only logs: an order's events, a
// device's readings, an agent's transcript. It keeps them in one directory, and needs neither a server nor cgo.
//
//	store, err := logs.Open("data", nil)
//	if err != nil {
//		return err
//	}
//	defer store.Close()
//
//	seq, err := store.Append(ctx, "order/1042", []byte("placed"))
//
// # Logs and sequences
//
// A log is created by its first append. Its records have the sequences 1, 2, 3 and so on, without gaps. A
// sequence is never used twice, even after the log is deleted. A log that does not exist reads as empty.
//
// # Writing
//
// [Store.Append] returns once its record is synced to disk, and no reader sees a record before that sync. One
// goroutine that appends one record at a time is therefore as fast as the disk syncs. To go faster, append
// from many goroutines or use [Store.AppendBatch]: both share syncs. If the disk falls behind, writers wait.
//
// A write that returns [ErrFailed] or its context's error may or may not take effect. After any other error it
// has changed nothing. [Store.AppendIf] makes a retry safe, and provides optimistic concurrency.
//
// # Reading
//
// [Store.Read], [Store.ReadBackward] and [Store.Follow] return iterators. An error is the last thing that an
// iterator yields. No lock or file is held while the body of the loop runs, so it may take any time, keep the
// records, and call any method of the store.
//
// # Removing records
//
// [Store.Trim] and [Store.Delete] make records unreadable at once. Their data leaves the disk within
// [Options.EraseWithin].
//
// # Caveats
//
// Linux is the supported platform. The package compiles for macOS, but is not tested there. On Windows it compiles,
// and [Open] returns an error that matches [errors.ErrUnsupported].
//
// Only one process at a time can open a directory. There are no transactions: each record is stored whole or not
// at all, independently of the others. If the disk fails a write to the store's manifest, the process logs the
// error and exits; no acknowledged record is lost.
package logs
