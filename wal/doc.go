// Package wal makes records durable, in order.
//
// Only the names in docs/sdk/library.md are stable. The other exports are for
// the server, and can change in any release.
//
// A log is a row of numbered files; a record is opaque bytes. Append copies a
// batch of records into the log's buffer and returns; one committer writes all
// that has gathered as one frame with one synced write, and calls Commit, in
// order, for every frame that is durable. The previous write is the batching
// window: there is no timer.
//
//	log, err := wal.Open(fs, "data/wal", wal.Options{Replay: replay})
//	first, err := log.Append(records)         // durable when Commit says so, or:
//	last, err := log.AppendWait(ctx, records) // where waiting is fine
//
// A log is a way to a store, and has no room for ever. Every Open begins a file, and once
// there are Options.FilesMax that nobody trims, the last of them fills up and Append
// refuses with ErrFull. So keep records elsewhere; when they are durable there, keep the
// LSN of the last with them, and only then call Trim with it. The next Open is given that
// LSN+1 as Options.From. Without it, it asks for records that are gone: ErrCorrupt.
//
// Callers reserve their LSNs and their room under a lock that is held for some
// dozen instructions, and copy outside it, all at once. The committer waits for
// those who still copy into the frame that it is about to write. Each caller who
// waits is woken once, when his frame is durable. So thousands of callers with a
// record each do not get in each other's way.
//
// In manual mode (Options.Manual) a log has no goroutine: Log.Step does the same
// pieces of work, one for each call.
//
// Invariants:
//
//   - LSNs are dense: n+1 follows n, across files and restarts.
//   - One frame is one write and one sync, and one is in flight at a time. So a
//     valid frame of the same epoch behind a bad one is corruption, and never a
//     torn tail. An idle log writes an empty frame (Options.SealAfter), so that
//     this also holds for its last records.
//   - Every use of a file has its own random epoch, and a log that was opened
//     goes on in a new file. A stale frame, or a body that imitates one, is
//     never taken for a frame.
//   - A failed write or sync ends the log: its pages may already be marked
//     clean, so it is never tried again.
//   - The file END names a committed record in the newest file with records, so
//     Open notices the loss of that file, and returns ErrShort.
//   - A file is recycled only when Trim has passed its last record.
//
// The buffer of a file mirrors the file byte for byte. With Options.Retain the
// buffers stay readable until Trim passes them, so that the log's buffer can be
// a storage engine's table of newest records, and a message is copied once.
//
// The bytes are drawn in format.go and, for readers of other languages, in
// docs/internals/format/wal.md. The package knows nothing of conversations; package
// engine gives records their meaning.
package wal
