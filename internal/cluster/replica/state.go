package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
)

// Dir is the directory, inside the data directory, of what a member keeps besides its store.
// It is never copied to another member.
const Dir = "raft"

// state is what a member must not forget, whatever happens to its log and its store. It is
// kept twice, so that damage to one file loses no vote. docs/internals/format/raft.md has its bytes.
type state struct {
	Serial     uint64 // counts the writes
	ID         ID
	Term, Vote uint64

	// Suspect is not 0 while the log may lack entries that this member has acknowledged. It
	// is the term from which it has acknowledged none of those; see suspect.go.
	Suspect uint64
	Damaged bool // the suspicion is more than a torn write

	Log                 uint64 // names the directory of the log; 0 if there is none yet
	From                uint64 // the first record of the log that is needed
	BaseIndex, BaseTerm uint64 // of the entry before that

	// Reached is a durable record in the newest file of the log. Without it, the loss of that
	// whole file would go unnoticed.
	Reached uint64

	// Configured is the last change of members that was applied. A member must not act on an
	// older list, in which it may have been the only voter.
	Configured entryID

	// Installed says that the log is older than the store, and may hold what the store has erased.
	Installed bool
}

const stateMagic = "PARLYRF1"

var (
	stateFiles = [...]string{"STATE-A", "STATE-B"}
	stateSize  = len(stateMagic) + binary.Size(state{}) + 4
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// readState returns the newest valid copy. Without one, the error matches os.ErrNotExist.
func readState(fs vfs.FS, data string) (newest state, err error) {
	for _, name := range stateFiles {
		f, err := fs.Open(fs.PathJoin(data, Dir, name))
		if errors.Is(err, os.ErrNotExist) {
			continue
		} else if err != nil {
			return newest, err
		}
		b, err := io.ReadAll(io.LimitReader(f, int64(stateSize)))
		if err := errors.Join(err, f.Close()); err != nil {
			return newest, err
		}
		var s state
		if end := len(b) - 4; len(b) == stateSize && string(b[:len(stateMagic)]) == stateMagic &&
			binary.LittleEndian.Uint32(b[end:]) == crc32.Checksum(b[:end], castagnoli) {
			if _, err := binary.Decode(b[len(stateMagic):], binary.LittleEndian, &s); err == nil && s.Serial > newest.Serial {
				newest = s
			}
		}
	}
	if newest.Serial == 0 {
		return newest, fmt.Errorf("no valid member state in %s: %w", fs.PathJoin(data, Dir), os.ErrNotExist)
	}
	return newest, nil
}

// write stores the state under its next serial.
func (s *state) write(fs vfs.FS, data string) error {
	s.Serial++
	return s.overwrite(fs, data)
}

// overwrite makes both copies durable, one after the other. It writes them in place, so that a
// member can vote and trim its log on a full disk.
func (s *state) overwrite(fs vfs.FS, data string) error {
	b, err := binary.Append([]byte(stateMagic), binary.LittleEndian, s)
	if err != nil {
		return err
	}
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	for _, name := range stateFiles {
		f, err := fs.OpenReadWrite(fs.PathJoin(data, Dir, name), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(slices.Clone(b), 0) // a simulated file may change what it is given
		if err := errors.Join(err, f.SyncData(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// Identify returns the ID of the member in a data directory. If there is none, or its state
// is lost, it draws a new one: a node must never vote again under an ID whose votes it has forgotten.
func Identify(fs vfs.FS, data string, random io.Reader) (ID, error) {
	s, err := readState(fs, data)
	if !errors.Is(err, os.ErrNotExist) {
		return s.ID, err
	}
	s.ID, err = newID(random)
	if err != nil {
		return 0, err
	}
	if err := errors.Join(fs.RemoveAll(fs.PathJoin(data, Dir)), durable.MakeDir(fs, fs.PathJoin(data, Dir))); err != nil {
		return 0, err
	}
	return s.ID, errors.Join(s.write(fs, data), durable.SyncDir(fs, fs.PathJoin(data, Dir)))
}

func newID(random io.Reader) (ID, error) {
	var b [8]byte
	_, err := io.ReadFull(random, b[:])
	return ID(binary.LittleEndian.Uint64(b[:])>>1 | 1), err // raft reserves 0 and the highest values
}
