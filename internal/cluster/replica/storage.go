package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/wal"
)

// storage is raft's log: in memory for reading, and in a wal for durability. A record is an
// entry, and replaces the earlier records from its index on.
type storage struct {
	*raft.MemoryStorage
	fs    vfs.FS
	data  string
	state state         // may be ahead of its files
	conf  *pb.ConfState // at the start
	log   *wal.Log

	writer   *stateWriter
	filesMax int

	// The serials of the last states with a new term or vote, Reached, Configured and From.
	voted, reached, configured, trimmed uint64

	lsns    []wal.LSN // of the entries after state.BaseIndex
	last    wal.LSN   // appended
	tail    entryID   // the last entry that raft has asked to store
	commit  uint64
	writes  []write // oldest first
	written int     // how many of them the wal has
	file    uint64  // the one that state.Reached was saved for

	// Set by the wal's goroutine, which reports a write before Log.Durable does.
	durable atomic.Pointer[position]
}

// position is a record of the wal with its file.
type position struct {
	file uint64
	lsn  wal.LSN
}

// write is one request of raft to store something.
type write struct {
	entries   []*pb.Entry // that the wal has not taken yet
	commit    uint64
	lsn       wal.LSN       // that must be durable before the responses leave
	voted     uint64        // likewise, the serial of a state
	responses []*pb.Message // also to this member
}

// A record starts with the commit index (8), and the entry's index (8), term (8) and type (1).
const recordHeaderSize = 3*8 + 1

// logHeadsMax only limits a log whose store cannot flush.
const logHeadsMax = 32

// logFileMax is the size of a busy log's files, two of which are in memory. It is four times the
// largest entry.
const logFileMax = 16 << 20

// logIdleAfter is when an idle log returns to small files. The store closes its head later than
// that, so that the entry which closes it is in a small file and the large ones can be trimmed.
const logIdleAfter = 5 * time.Second

// logSealAfter is longer than a standalone log's, which would double the syncs of a quiet shard. A
// member that finds a torn write becomes a suspect, and gets the entries from the other voters.
const logSealAfter = time.Second

func (s *storage) logDir() string {
	return s.fs.PathJoin(s.data, Dir, fmt.Sprintf("log-%d", s.state.Log))
}

// saveLater has the state written in the background, and returns its serial.
func (s *storage) saveLater() uint64 {
	s.state.Serial++
	s.writer.want(s.state)
	return s.state.Serial
}

// save waits for the disk, so it is only for a group that is starting or stopping.
func (s *storage) save() error {
	s.saveLater()
	_, err := s.writer.flush()
	return err
}

// open reads the log and makes it continue from the store's cut.
func (s *storage) open(cut engine.ReplicaCut, o wal.Options) error {
	if cut.Index < s.state.BaseIndex && !s.state.Installed {
		return fmt.Errorf("%w: the store ends at entry %d, but the log starts after entry %d", ErrDamaged, cut.Index, s.state.BaseIndex)
	}
	size := min(cut.HeadSize, logFileMax)
	s.filesMax = logHeadsMax * cut.HeadSize / size
	o.FileSize, o.FilesMax, o.BatchMax = size+size/16, s.filesMax, 8<<20
	o.Replay, o.Checked = s.replay, s.checked
	if len(s.conf.GetVoters()) > 1 {
		o.SealAfter = logSealAfter
	}
	voters := s.conf.GetVoters()
	alone := len(voters) == 1 && s.state.Configured.Index <= cut.Index && voters[0] == uint64(s.state.ID)
	o.Elastic.Replicated = !alone
	err := errNoLog
	if s.state.Log != 0 {
		err = s.openLog(o)
	}
	if err == nil && uint64(s.last) < s.state.Reached {
		o.Logger.Error("raft log has lost its end; catching up from the other members", "last", s.last, "expected", s.state.Reached)
		s.suspect(true)
	}
	damaged := errors.Is(err, wal.ErrCorrupt) || errors.Is(err, wal.ErrShort)
	switch {
	case damaged && alone:
		return fmt.Errorf(`the log of the cluster's only voter is damaged: %w; put the files back, or run "parley cluster restore"`, err)
	case damaged:
		o.Logger.Error("raft log is damaged; discarding it, and catching up from the other members", "err", err)
		s.suspect(true)
	case err == nil && s.has(cut.Index, cut.Term):
		return s.resume(cut)
	case err == nil: // it does not contain the cut of a snapshot
		if cut.Index < s.state.BaseIndex {
			s.suspect(true)
		}
		err = s.log.Close()
		fallthrough
	default:
		if err != nil && !errors.Is(err, errNoLog) {
			return err
		}
	}
	s.state.Log, s.state.From, s.state.BaseIndex, s.state.BaseTerm = s.state.Log+1, 1, cut.Index, cut.Term
	s.log = nil
	if err := errors.Join(s.fs.RemoveAll(s.logDir()), wal.Begin(s.fs, s.logDir(), 1, o.Random)); err != nil {
		return err
	}
	if err := s.openLog(o); err != nil {
		return err
	}
	return s.resume(cut)
}

var errNoLog = errors.New("no log yet")

func (s *storage) openLog(o wal.Options) (err error) {
	if files, err := wal.List(s.fs, s.logDir()); len(files) == 0 {
		return fmt.Errorf("%w: %s has no files (%v)", wal.ErrShort, s.logDir(), err) //nolint:errorlint // the cause is only shown
	}
	s.MemoryStorage, s.lsns, s.commit = raft.NewMemoryStorage(), nil, 0
	base := &pb.SnapshotMetadata{Index: new(s.state.BaseIndex), Term: new(s.state.BaseTerm)}
	if err := s.ApplySnapshot(&pb.Snapshot{Metadata: base}); err != nil {
		return err
	}
	o.From = wal.LSN(s.state.From)
	s.log, err = wal.Open(s.fs, s.logDir(), o)
	if err == nil {
		s.last = s.log.Durable()
		s.durable.Store(&position{lsn: s.last})
	}
	return err
}

func (s *storage) replay(g wal.Group) error {
	for lsn, record := range g.Records() {
		if len(record) < recordHeaderSize {
			return fmt.Errorf("%w: record %d has %d bytes", wal.ErrCorrupt, lsn, len(record))
		}
		n := func(i int) uint64 { return binary.LittleEndian.Uint64(record[8*i:]) }
		if n(1) <= s.state.BaseIndex || n(1) > s.lastIndex()+1 {
			return fmt.Errorf("%w: record %d has entry %d, after entry %d", wal.ErrCorrupt, lsn, n(1), s.lastIndex())
		}
		e := &pb.Entry{
			Index: new(n(1)),
			Term:  new(n(2)),
			Type:  pb.EntryType(record[24]).Enum(),
			Data:  append([]byte(nil), record[recordHeaderSize:]...),
		}
		s.commit = max(s.commit, min(n(0), n(1)))
		if err := s.add(e, lsn); err != nil {
			return err
		}
	}
	return nil
}

func (s *storage) add(e *pb.Entry, lsn wal.LSN) error {
	s.lsns = append(s.lsns[:e.GetIndex()-s.state.BaseIndex-1], lsn)
	return s.Append([]*pb.Entry{e})
}

// checked runs before the wal drops a torn write, which may be an acknowledged one that was damaged later.
func (s *storage) checked(torn bool) error {
	if !torn {
		return nil
	}
	s.suspect(false)
	return s.save()
}

// suspect notes that entries may be lost. A new term makes leaders forget what this member has acknowledged.
func (s *storage) suspect(damaged bool) {
	s.state.Term, s.state.Vote = s.state.Term+1, 0
	s.state.Suspect, s.state.Damaged = s.state.Term, s.state.Damaged || damaged
}

func (s *storage) has(index, term uint64) bool {
	t, err := s.Term(index)
	return err == nil && t == term
}

func (s *storage) lastIndex() uint64 { return s.state.BaseIndex + uint64(len(s.lsns)) }

func (s *storage) lastEntry() entryID {
	term, _ := s.Term(s.lastIndex()) // the last entry always has one
	return entryID{term, s.lastIndex()}
}

// resume sets what raft starts from, and deletes replaced logs.
func (s *storage) resume(cut engine.ReplicaCut) error {
	s.tail, s.commit, s.state.Reached = s.lastEntry(), max(s.commit, cut.Index), uint64(s.last)
	if c := s.state.Configured; s.has(c.Index, c.Term) {
		s.commit = max(s.commit, c.Index)
	}
	if s.state.Term < s.tail.Term { // that of a snapshot
		s.state.Term, s.state.Vote = s.tail.Term, 0
	}
	dir := s.fs.PathJoin(s.data, Dir)
	if err := errors.Join(s.save(), durable.SyncDir(s.fs, dir)); err != nil {
		return err
	}
	names, err := s.fs.List(dir)
	for _, name := range names {
		if path := s.fs.PathJoin(dir, name); strings.HasPrefix(name, "log-") && path != s.logDir() {
			err = errors.Join(err, s.fs.RemoveAll(path), durable.SyncDir(s.fs, dir))
		}
	}
	return err
}

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return &pb.HardState{Term: new(s.state.Term), Vote: new(s.state.Vote), Commit: new(s.commit)}, s.conf, nil
}

// Snapshot implements raft.Storage. It has no content: a member that is sent it fetches a current one.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: new(s.state.BaseIndex), Term: new(s.state.BaseTerm), ConfState: s.conf}}, nil
}

// store takes a MsgStorageAppend. Its responses wait until the entries, the term and the vote are durable.
func (s *storage) store(m *pb.Message) {
	s.commit = max(s.commit, m.GetCommit())
	if m.GetTerm() != 0 && (m.GetTerm() != s.state.Term || m.GetVote() != s.state.Vote) {
		s.state.Term, s.state.Vote = m.GetTerm(), m.GetVote()
		if !mutant.On(mutant.ReplicaVoteNotStored) {
			s.voted = s.saveLater()
		}
	}
	if n := len(m.GetEntries()); n > 0 {
		s.tail = entryID{m.GetEntries()[n-1].GetTerm(), m.GetEntries()[n-1].GetIndex()}
	}
	s.writes = append(s.writes, write{entries: m.GetEntries(), commit: s.commit, voted: s.voted, responses: m.GetResponses()})
}

// full reports whether the wal has refused entries, for lack of files or disk space.
func (s *storage) full() bool { return s.written < len(s.writes) }

// committed takes the wal's report of a durable write.
func (s *storage) committed(g wal.Group) { s.durable.Store(&position{g.File, g.Last()}) }

// advance gives the wal what waits for it, and returns the responses of the writes that are durable.
func (s *storage) advance() (responses []*pb.Message, err error) {
	for ; s.full(); s.written++ {
		w := &s.writes[s.written]
		for ; len(w.entries) > 0; w.entries = w.entries[1:] {
			err = s.appendRecord(w.entries[0], w.commit)
			if err != nil {
				break
			}
		}
		if err != nil {
			break
		}
		w.lsn = s.last
	}
	if err != nil && !errors.Is(err, wal.ErrFull) {
		return nil, err
	}
	synced := s.durable.Load()
	if synced.file != s.file {
		s.file, s.state.Reached = synced.file, uint64(synced.lsn)
		s.reached = s.saveLater()
	}
	if s.trimmed != 0 && (s.writer.has(s.trimmed) || mutant.On(mutant.ReplicaTrimsBeforeSync)) {
		s.trimmed = 0
		s.log.Trim(wal.LSN(s.state.From) - 1)
	}
	for s.written > 0 && s.isDurable(&s.writes[0], synced.lsn) {
		responses = append(responses, s.writes[0].responses...)
		s.writes[0] = write{}
		s.writes, s.written = s.writes[1:], s.written-1
	}
	return responses, nil
}

func (s *storage) isDurable(w *write, synced wal.LSN) bool {
	return ((w.lsn <= synced && s.writer.has(s.reached)) || mutant.On(mutant.ReplicaAckBeforeSync)) &&
		(s.writer.has(w.voted) || mutant.On(mutant.ReplicaVotesBeforeSync))
}

func (s *storage) appendRecord(e *pb.Entry, commit uint64) error {
	var header [recordHeaderSize]byte
	for i, n := range [...]uint64{commit, e.GetIndex(), e.GetTerm()} {
		binary.LittleEndian.PutUint64(header[8*i:], n)
	}
	header[24] = byte(e.GetType())
	lsn, err := s.log.Append([]wal.Record{{Head: header[:], Body: e.GetData()}})
	if err != nil {
		return err
	}
	s.last = lsn
	return s.add(e, lsn)
}

// trim drops the entries up to an index, which the store has flushed. Their files stay until the
// state files no longer need them.
func (s *storage) trim(index uint64) error {
	if index <= s.state.BaseIndex || s.trimmed != 0 {
		return nil
	}
	n := index - s.state.BaseIndex
	term, err := s.Term(index)
	if err != nil {
		return err
	}
	next := s.state
	next.From, next.BaseIndex, next.BaseTerm = uint64(s.lsns[n-1])+1, index, term
	if n < uint64(len(s.lsns)) && s.lsns[n] <= s.log.Durable() {
		next.From = uint64(s.lsns[n])
	}
	s.state, s.lsns = next, append([]wal.LSN(nil), s.lsns[n:]...)
	s.trimmed = s.saveLater()
	return s.Compact(index)
}

// entryID orders logs by their last entry, as raft's elections do.
type entryID struct{ Term, Index uint64 }

func (a entryID) before(b entryID) bool {
	return a.Term < b.Term || (a.Term == b.Term && a.Index < b.Index)
}
