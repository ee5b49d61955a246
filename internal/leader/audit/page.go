package audit

import (
	"encoding/base64"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// pageUsersMax is the number of users at which a page ends, because each needs a lookup.
const pageUsersMax = 2000

// pageReturnedMax is the number of returned conversations at which a page, or a part of one, ends.
const pageReturnedMax = 10_000

// Position is the newest entry of a partition that no page has covered.
type Position struct {
	Partition parley.PartitionID
	Seq       parley.Seq
}

// Cursor lists the partitions that have entries left. It stays valid when a shard is split.
type Cursor []Position

// String encodes the cursor for a URL. It is empty after the last page.
func (c Cursor) String() string {
	var b []byte
	for _, at := range c {
		b = rules.AppendVarint(rules.AppendU16(b, uint16(at.Partition)), uint64(at.Seq))
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// ParseCursor reads the result of Cursor.String, for a store with a number of partitions.
func ParseCursor(text string, partitions int) (c Cursor, _ error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	d := rules.Decoder{Rest: b, Bad: err != nil}
	for !d.Bad && len(d.Rest) > 0 {
		at := Position{parley.PartitionID(d.U16()), parley.Seq(d.Varint())}
		c = append(c, at)
		d.Bad = d.Bad || int(at.Partition) >= partitions || len(c) > partitions
	}
	if d.Bad {
		return nil, fmt.Errorf("%w: invalid cursor; pass the one from the previous page", parley.BadRequest)
	}
	return c, nil
}

// head returns the newest entry that is left of a part. Its sequence is 0 if there is none.
func (p *Part) head() (parley.Seq, time.Time) {
	if len(p.Records) > 0 {
		return p.Records[0].Seq, p.Records[0].At
	}
	return p.Next, p.NextAt
}

// Merge takes the newest records from the parts of all shards. The page ends early where a part has
// unexamined entries that may be newer than the next record.
func Merge(parts []Part, limit int) (page []Record, next Cursor) {
	for users, returned := 0, 0; len(page) < limit && users < pageUsersMax && returned < pageReturnedMax; {
		var newest *Part
		var newestAt time.Time
		for i := range parts {
			if seq, at := parts[i].head(); seq != 0 && at.After(newestAt) {
				newest, newestAt = &parts[i], at
			}
		}
		if newest == nil || len(newest.Records) == 0 {
			break
		}
		returned += len(newest.Records[0].Returned)
		users += len(newest.Records[0].Users)
		page, newest.Records = append(page, newest.Records[0]), newest.Records[1:]
	}
	for i := range parts {
		if seq, _ := parts[i].head(); seq != 0 {
			next = append(next, Position{parts[i].Partition, seq})
		}
	}
	return page, next
}
