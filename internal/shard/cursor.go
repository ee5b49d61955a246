package shard

// BorrowedCursor is the first byte of a sync cursor whose rest is another shard's cursor. It says
// that the user had no conversation in this shard when that one was issued, so the shard can
// list changes instead of everything.
const BorrowedCursor = 0x7f
