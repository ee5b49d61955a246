package replica

import (
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/wal"
)

// The functions of this file read a member's directory for tools, and change nothing.

// ReadID returns the ID of the member in a data directory. Without one, the error matches os.ErrNotExist.
func ReadID(fs vfs.FS, data string) (ID, error) {
	s, err := readState(fs, data)
	return s.ID, err
}

// MembersAt returns the configuration of the cluster at a cut.
func MembersAt(cut engine.ReplicaCut) (*Members, error) { return decodeMembers(cut.Members) }

// Installing reports whether the store is incomplete until FinishInstall has run.
func Installing(fs vfs.FS, data string) bool {
	_, err := fs.Stat(fs.PathJoin(data, installing))
	return err == nil
}

// Unflushed returns the entries that a stopped member's log has after its store's cut. It
// includes those that the member does not know to be committed: they may have been acknowledged.
func Unflushed(fs vfs.FS, data string, cut engine.ReplicaCut) (entries []engine.Entry, err error) {
	s := &storage{MemoryStorage: raft.NewMemoryStorage(), fs: fs, data: data}
	s.state, err = readState(fs, data)
	if err != nil || s.state.Log == 0 {
		return nil, err
	}
	if cut.Index < s.state.BaseIndex && !s.state.Installed {
		return nil, fmt.Errorf("%w: the store ends at entry %d, but the log starts after entry %d", ErrDamaged, cut.Index, s.state.BaseIndex)
	}
	if files, _ := wal.List(fs, s.logDir()); len(files) == 0 {
		return nil, fmt.Errorf("%w: %s has no files", wal.ErrShort, s.logDir())
	}
	base := &pb.SnapshotMetadata{Index: new(s.state.BaseIndex), Term: new(s.state.BaseTerm)}
	if err := s.ApplySnapshot(&pb.Snapshot{Metadata: base}); err != nil {
		return nil, err
	}
	if _, _, err := wal.Scan(fs, s.logDir(), wal.LSN(s.state.From), s.replay); err != nil {
		return nil, err
	}
	if !s.has(cut.Index, cut.Term) || cut.Index == s.lastIndex() { // a snapshot has overtaken the log, or nothing follows
		return nil, nil
	}
	logged, err := s.Entries(cut.Index+1, s.lastIndex()+1, math.MaxUint64)
	for _, e := range logged {
		if e.GetType() == pb.EntryNormal {
			entries = append(entries, engine.Entry{Index: e.GetIndex(), Term: e.GetTerm(), Data: e.GetData(), Members: cut.Members})
		}
	}
	return entries, err
}
