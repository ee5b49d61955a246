package engine

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// Command is what is asked for, before apply decided.
type Command struct {
	Partition parley.PartitionID
	Kind      uint8 // the machine's
	Version   uint8 // of the kind's body, at most 127
	Tenant    parley.TenantID
	Key       uint32 // names the key that encrypts the body; 0 for none
	Term      uint32 // given by the log
	Index     uint64 // given by the log: 1, 2, 3 in the partition
	Time      int64  // microseconds since 1970; 0 has Append stamp it
	Body      []byte

	place    *Conversation // pinned, from Append on until there is a result
	beside   *companions   // likewise; nil for most
	standing standing
}

// A record, little-endian:
//
//	0      1         2           4       10     17                        29
//	+------+---------+-----------+-------+------+--------+-----+------+------+
//	| kind | version | partition | index | time | tenant | key | term | body |
//	+------+---------+-----------+-------+------+--------+-----+------+------+
//
// tenant, key and term stand only where the top bit of version says so; without
// it they are 0, as they are in most stores, and the body begins at 17. time is
// the proposer's clock, signed; apply never lets it run backwards inside a
// partition. The record holds no sequence: that is given by apply.
const (
	recordShortSize = 17
	recordFullSize  = recordShortSize + 12

	versionMax = 0x7f
	versionBit = 0x80 // tenant, key and term follow
)

// appendRecordHeader appends what stands before the body.
func appendRecordHeader(dst []byte, c *Command) []byte {
	full := c.Tenant != parley.DefaultTenant || c.Key != 0 || c.Term != 0
	version := c.Version
	if full {
		version |= versionBit
	}
	dst = binary.LittleEndian.AppendUint16(append(dst, c.Kind, version), uint16(c.Partition))
	dst = binary.LittleEndian.AppendUint64(dst, c.Index&indexMax|uint64(c.Time)<<48)
	dst = append(binary.LittleEndian.AppendUint32(dst, uint32(c.Time>>16)), byte(c.Time>>48))
	if !full {
		return dst
	}
	dst = binary.LittleEndian.AppendUint32(dst, uint32(c.Tenant))
	dst = binary.LittleEndian.AppendUint32(dst, c.Key)
	return binary.LittleEndian.AppendUint32(dst, c.Term)
}

// indexMax is the highest index: at a million commands a second it lasts nine
// years in one partition.
const indexMax = 1<<48 - 1

// AppendRecord appends the record of a command, as it stands in the log.
func AppendRecord(dst []byte, c *Command) []byte {
	return append(appendRecordHeader(dst, c), c.Body...)
}

// ParseRecord reads a record. The body points into it.
func ParseRecord(b []byte) (c Command, err error) {
	err = c.parse(b)
	return c, err
}

// parse is ParseRecord in place. Copying a struct that was just built from small fields stalls the CPU.
func (c *Command) parse(b []byte) error {
	if len(b) < recordShortSize || b[1]&versionBit != 0 && len(b) < recordFullSize {
		return fmt.Errorf("%w: invalid record (%d bytes)", ErrCorrupt, len(b))
	}
	c.Kind, c.Version, c.Partition, c.Index = b[0], b[1]&^versionBit, recordPartition(b), recordIndex(b)
	c.Time = int64(binary.LittleEndian.Uint64(b[9:])) >> 8
	c.Tenant, c.Key, c.Term, c.Body = 0, 0, 0, b[recordShortSize:]
	if b[1]&versionBit != 0 {
		c.Tenant = parley.TenantID(binary.LittleEndian.Uint32(b[17:]))
		c.Key = binary.LittleEndian.Uint32(b[21:])
		c.Term = binary.LittleEndian.Uint32(b[25:])
		c.Body = b[recordFullSize:]
	}
	return nil
}

// recordPartition is the partition of a record that ParseRecord would read.
func recordPartition(b []byte) parley.PartitionID {
	return parley.PartitionID(binary.LittleEndian.Uint16(b[2:]))
}

// recordIndex is the index of a record that ParseRecord would read.
func recordIndex(b []byte) uint64 { return binary.LittleEndian.Uint64(b[4:]) & indexMax }

// Log gives commands their order and makes them durable. The local one is our
// wal; a replicated one has the same promises.
type Log interface {
	// Propose orders the commands behind all before, gives each its term and
	// index, and copies them. Calls are serialised. After an error none of them
	// will come. Otherwise they come through Sink.Commit, in this order, or the
	// newest of them are named lost.
	Propose(cmds []Command) error
	// Trim says that records up to lsn are in segments.
	Trim(lsn wal.LSN)
	// Close makes durable what was proposed, and ends the log. What it delivered
	// stays readable until Release.
	Close() error
	// Release gives the memory of a closed log back.
	Release()
}

// Sink is where a log delivers.
type Sink struct {
	// Replay takes the groups found at opening, before the log takes proposals.
	Replay func(wal.Group) error
	// Checked is wal.Options.Checked. It is optional for a log that never drops records.
	Checked func(torn bool) error
	// Indexes is the newest index of each partition, after the replay.
	Indexes func() []uint64
	// Commit takes each durable group, in order, from one goroutine. Buffers
	// stay readable until Trim.
	Commit func(wal.Group)
	// Lost says that the newest n commands proposed will never be committed. The
	// log takes no others until Lost has returned.
	Lost func(n int)
	// Failed ends the engine.
	Failed func(error)
}

// OpenLog opens a log and replays from the first record needed on.
type OpenLog func(from wal.LSN, sink Sink) (Log, error)
