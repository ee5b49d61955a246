// Package engine keeps durable logs of conversations, millions of them, and the
// rows that are derived from them.
//
// Only the names in docs/sdk/library.md, and what a Machine needs, are stable.
// The other exports are for the server, and can change in any release.
//
// The log holds commands; apply makes results. Append hands a batch of commands
// to the log; once they are on stable storage one goroutine applies them in log
// order through a Machine, which decides each, changes rows and links messages
// to their conversation. Only then the batch is done. What anybody is told can
// therefore be read again from the log.
//
//	e, err := engine.Open(fs, "data", engine.Plain{}, engine.Options{})
//	results, err := e.AppendWait(ctx, engine.PlainAppend(e, conversation, stream, number, body))
//	at := e.Partition(parley.DefaultTenant, conversation)
//	for message, err := range e.Read(ctx, at, conversation, parley.SeqRange{From: 1, To: 50}) {
//
// Plain has no rules but order and exactly once: the numbers of a stream go on across
// restarts (see PlainAppend). Other rules are a Machine; those of chat are in package chat.
//
// To follow what is new, set Options.SampleEvery to 1: Options.Sampled is then told of
// each message, in the order of the log, once it can be read. It is not told again of
// those that a replay applies: who follows reads on from the last that he has seen.
//
// # Storage
//
// A head is the memory of the newest records: it reads them in the buffer of a log
// file, and a side array links those of each conversation. It is closed when its
// file is full, or when too many rows have changed in it, and becomes one segment
// of the same number: the rows that changed, as of the closing, and the messages,
// both sorted by conversation. The segment is synced; then one atomic, synced batch
// of the catalogue names it, and holds the small rows and lines of lists that
// changed, and the cut: the place in the log, with an index for each partition, up
// to which all of this holds. So the segment is the checkpoint. Replay starts at
// the cut and decides everything behind it again.
//
// A conversation's row is right in the newest segment that has one. Each row names
// the head with the newest messages, and each run of messages the one before it;
// whoever names a head means the segment that holds it. Eight neighbours of one
// level are merged into one segment of the next.
//
// Segments are not changed. The body of a message that a machine erases (Tx.Erase) is left out by
// the next merge, or by one for its sake when Options.EraseWithin is nearly over.
//
// A scrubber reads every segment once in Options.ScrubEvery. Health tells what it or a
// merge found damaged; no merge tries that again before the next Open.
//
// # Admission
//
// A command needs the row of the one conversation that it concerns. Append looks it
// up before the log is asked. Where it is in memory it is pinned there, and the
// command is proposed. Where a segment may have it, the command waits for a loader,
// and what concerns other conversations passes it: commands of one conversation
// are applied in the order in which they were appended, and no others are; one that waits
// for a companion (see Companions) is passed by those that do not. A row
// that cannot be read refuses the commands that wait for it with
// parley.Unavailable, and the next that needs it tries again. Batch.Prepare sees
// the row when it is there, before the log does.
//
// # Invariants
//
//   - Apply is a pure function of the log and the rows of one partition: no
//     clock, no options, no other partition, no disk. Two replicas at one index
//     have one state (Hash).
//   - Indexes of a partition are dense; sequences of a conversation are dense.
//   - What apply needs is in memory before the log has the command, and stays there
//     until the command has its result.
//   - A row leaves memory only when a segment that the catalogue names holds it as
//     it is.
//   - Numbers of heads have no gap, and the segments of the catalogue tile them.
//   - The cut is never past the durable log. A log that ends before its cut was
//     lost: Open refuses it.
//   - Nothing is deleted before the batch that makes it superfluous is synced.
//
// # Memory
//
// Rows of conversations are bytes outside the Go heap, in memory as on disk.
// Options.RowMemory bounds them: what is above is evicted, the unused first, and
// loaded when it is needed. HeadsMax heads of HeadSize bytes hold the newest
// records, and for each message and each changed row a line outside the heap.
// BlockCache bounds the blocks of messages that were read. Filters and indexes of
// segments are in memory too, and grow with what is stored. Small rows, of tables other
// than the conversations', are Go values that are all in memory: RowsMax bounds
// them.
//
// # Concurrency
//
// Methods of an Engine may be called from any goroutine; Hash alone must not run
// beside Append. Close may run beside them: whoever needs the store and comes too late
// is told ErrClosed, or what ended the engine before. Look, Read, Conversations, Common,
// Checkpoint and Settle may wait for a disk; Append and View do not. What a function is
// shown of a partition (View, Look, Prepare, Apply) is valid until it returns, and while
// it runs the partition stands still: it must not wait. Completions come from the
// applier, one at a time, except of a batch of which nothing needed the log.
//
// Open replays on as many goroutines as there are processors, 16 at most. Each has partitions of
// its own, and all wait for each other where a head may be closed. What comes out is
// the same as by one.
//
// In manual mode (Options.Manual) an engine has no goroutine of its own: Step does
// a piece of the same work, and the caller says which comes next. With the same
// calls, clock, randomness and disk everything is the same again. Only Pebble keeps
// goroutines; what they do to a small catalogue, such as deleting files of its own
// that it needs no more, changes nothing that is read.
//
// The bytes are described in docs/internals/format.
package engine
