package shardlog

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/shard"
)

// The parts of an entry that shipping needs; see docs/internals/format/raft.md.
const (
	entryVersion   = 1
	entryStart     = 1 + 4 // the version and the count
	controlVersion = 127
	opSetValues    = 2
	opSplit        = 3
)

// eachCommand calls f with the commands of an entry. They point into its data.
func eachCommand(e *engine.Entry, f func(*engine.Command)) (err error) {
	if len(e.Data) == 0 {
		return nil
	}
	if len(e.Data) < entryStart || e.Data[0] != entryVersion {
		return fmt.Errorf("%w: entry %d has version %d", ErrDamaged, e.Index, e.Data[0])
	}
	var c engine.Command
	for rest := e.Data[entryStart:]; len(rest) > 0; {
		if len(rest) < 4 || uint64(len(rest)-4) < uint64(binary.LittleEndian.Uint32(rest)) {
			return fmt.Errorf("%w: entry %d is truncated", ErrDamaged, e.Index)
		}
		end := 4 + int(binary.LittleEndian.Uint32(rest))
		c, err = engine.ParseRecord(rest[4:end])
		if err != nil {
			return fmt.Errorf("%w: entry %d: %w", ErrDamaged, e.Index, err)
		}
		f(&c)
		rest = rest[end:]
	}
	return nil
}

// facts are what shipping and planning need to know of an entry.
type facts struct {
	newest  int64    // its highest timestamp
	split   shard.ID // 0 if it has none
	notices []string // the objects that record its erasures and revocations
}

func factsOf(e *engine.Entry) (f facts, err error) {
	err = eachCommand(e, func(c *engine.Command) {
		f.newest = max(f.newest, c.Time)
		switch {
		case c.Kind != 0 || c.Version != controlVersion || len(c.Body) == 0:
		case c.Body[0] == opSplit && len(c.Body) == 3 && f.split == 0:
			f.split = shard.ID(binary.LittleEndian.Uint16(c.Body[1:]))
		case c.Body[0] == opSetValues:
			f.notices = appendNotices(f.notices, c.Body[1:])
		}
	})
	return f, err
}

// NewestIn returns the highest timestamp in an entry, or 0.
func NewestIn(e *engine.Entry) (int64, error) {
	f, err := factsOf(e)
	return f.newest, err
}

// appendNotices adds the objects for the values that a command sets.
func appendNotices(notices []string, changes []byte) []string {
	for len(changes) > 0 {
		size, n := binary.Uvarint(changes)
		if n <= 0 || size >= uint64(len(changes)-n) {
			break // the engine stops at such a command
		}
		key, rest := string(changes[n:n+int(size)]), changes[n+int(size):]
		size, n = binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n)+1 {
			break
		}
		changes = rest[n+int(max(size, 1))-1:]
		if size == 0 { // a deletion
			continue
		}
		if id, ok := strings.CutPrefix(key, "api-key-revoked/"); ok {
			notices = append(notices, "revoked/"+id)
		} else if strings.HasPrefix(key, parley.ErasuresFolder+"/") || strings.HasPrefix(key, revocation.Prefix) {
			notices = append(notices, key)
		}
	}
	return notices
}
