package search

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"math/rand/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// rank is a message's place in the results of a sorted search. Higher ranks come first.
type rank struct {
	Sent         int64 // microseconds since 1970
	Conversation parley.ConversationID
	Seq          parley.Seq
}

// No message ranks as high as highest, or as low as lowest.
var highest, lowest = rank{Sent: math.MaxInt64}, rank{Sent: math.MinInt64}

func (a rank) compare(b rank) int {
	if a.Sent != b.Sent {
		return cmp.Compare(a.Sent, b.Sent)
	}
	return cmp.Or(bytes.Compare(a.Conversation[:], b.Conversation[:]), cmp.Compare(a.Seq, b.Seq))
}

func (a rank) above(b rank) bool { return a.compare(b) > 0 }

// sortedCursor is where a sorted search goes on.
type sortedCursor struct {
	Search  uint64    // random; the shards cache their queues under it
	Page    uint32    // tells a retry from the next request
	Last    rank      // every hit from this rank upwards was returned
	Skipped shard.Set // partitions whose shard did not answer; they are not asked again
}

// A sorted cursor, little-endian: version (1), search (8), page (4), sent (8), conversation (16), sequence (8), skipped (the rest).
const (
	sortedVersion = 2
	sortedSize    = 45
)

func (c sortedCursor) encode() []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(le.AppendUint64([]byte{sortedVersion}, c.Search), c.Page)
	b = append(le.AppendUint64(b, uint64(c.Last.Sent)), c.Last.Conversation[:]...)
	return append(le.AppendUint64(b, uint64(c.Last.Seq)), c.Skipped...)
}

func decodeSorted(b []byte, partitions int) (sortedCursor, error) {
	if len(b) == 0 {
		return sortedCursor{Search: rand.Uint64(), Last: highest}, nil
	}
	if len(b) < sortedSize || len(b) > sortedSize+(partitions+7)/8 {
		return sortedCursor{}, errCursor
	}
	le := binary.LittleEndian
	return sortedCursor{
		Search:  le.Uint64(b[1:]),
		Page:    le.Uint32(b[9:]),
		Last:    rank{int64(le.Uint64(b[13:])), parley.ConversationID(b[21:37]), parley.Seq(le.Uint64(b[37:]))},
		Skipped: bytes.Clone(b[sortedSize:]),
	}, nil
}
