// Package segment reads and writes the immutable files that hold messages and
// the rows of their conversations once they have left the log.
//
// The package is part of the engine. Its API can change in any release; the
// files stay readable.
//
// A segment holds rows, one for each conversation that changed, and runs:
// contiguous sequences of one conversation. Both stand in the order (partition,
// conversation, sequence), and each run names the segment that holds the
// conversation's messages before it, so that scrolling back needs no probing. A
// segment is written once, by one Writer, and is readable alone: it carries
// every id.
//
//	w, err := segment.Create(fs, path, id, id, segment.WriterOptions{})
//	err = w.Row(3, c, image)
//	err = w.Run(segment.Run{Partition: 3, Conversation: c, Previous: 7, First: 101})
//	err = w.Add(segment.Message{Index: 5, Ordinal: 90, Body: body})
//	info, err := w.Finish() // synced
//
// Merge makes one segment of several that follow each other. It has the ids of
// all of them: a reference to segment n means the one whose ids contain n.
//
// Invariants:
//
//   - A file without a whole footer is no segment; Open refuses it.
//   - Every byte read back was checked against its checksum, which covers the
//     place of the block in its file: a block at a wrong place is ErrCorrupt.
//   - What a file says of itself is held against its size before memory is made
//     for it: bytes of whatever origin cost no more than the limits in format.go.
//
// The bytes are drawn in format.go and in docs/internals/format/segment.md.
package segment
