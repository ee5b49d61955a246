package chat

import "github.com/parleychat/parley/internal/shard"

// clockSkewMax is by how much the clocks of two shards may differ for a borrowed cursor to miss
// nothing. The margin lists no extra conversations, because the user had none in this shard,
// but the cursor becomes stale that much earlier.
const clockSkewMax = tombstones / 3

// borrowed reports whether b is another shard's cursor; see shard.BorrowedCursor.
func (b Cursor) borrowed() bool { return len(b) == 1+cursorSize && b[0] == shard.BorrowedCursor }

// decodeBorrowed returns the position in this shard that a borrowed cursor stands for.
func (b Cursor) decodeBorrowed() (cursor, error) {
	c, err := b[1:].decode()
	return cursor{incarnation: c.incarnation, since: c.since - clockSkewMax.Microseconds()}, err
}
