// Package verify reads a data folder offline and proves that it is whole, or
// names the flaw.
//
// It shares the readers of the file formats with the server and nothing else:
// it decodes commands and rows by the format pages, folds them by a model of its
// own that keeps every message in plain lists, and counts again what the server
// derives. So a fault of the server's arithmetic does not excuse itself.
//
//	report, err := verify.Folder(fs, "data")
//
// What it proves:
//
//   - every segment that the catalogue names is there, whole to the last block, and
//     holds what the catalogue says; their heads are 1, 2, 3, …, each in one;
//   - every run names the segment before it, and has its row in the same segment;
//   - sequences of every conversation are 1, 2, 3, …, across segments and log;
//   - there is one record for each (stream, number), and the numbers of a stream
//     are 1, 2, 3, … in the order of sequences;
//   - indexes of every partition are dense from the cut to the end of the log;
//   - every row of every segment is the fold of the records up to that segment's
//     end: members, intervals, roles, ordinals, streams, and the facts behind each
//     read watermark;
//   - what was edited, deleted, hidden and answered in companions fits the messages, and
//     what the newest row counts of it (deletions, mentions, followers) is what a recount
//     gives, and so is unread;
//   - commands and rows use only what the rules version of their partition allows, and the
//     catalogue records that version;
//   - every events file that the catalogue lists is complete, its events are in order and not
//     after the cut, and the messages that they report are in segments;
//   - on a cluster node, the raft log continues from the replica's checkpoint, and its commands
//     pass the same checks as those of a standalone log;
//   - an encrypted conversation has one handshake for each epoch, its roster is what they
//     declare, and its messages, edits and reactions have the epoch that was current, with no
//     change of members since its handshake;
//   - a frozen conversation has no new message of a user, other than an import or a notice;
//   - the pins are those of the system messages, and each poll's totals are a recount of its votes;
//   - a thread's row has exactly its remaining replies, and its unread counts are a recount of them;
//   - no companion is without its conversation;
//   - every member and follower has the conversation in his list, with the right notes, and
//     a channel has its followers in its own.
//
// A bit that changed on the disk is named with its file, or changes nothing that
// can be read. One in the last frame of the log looks like a write that a power cut
// tore, and is told as Report.Torn: of a store that was closed in good order there
// should be none.
//
// It holds about 100 bytes of memory for each message.
package verify
