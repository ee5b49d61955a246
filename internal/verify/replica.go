package verify

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// This file checks what a cluster node's directory has besides a standalone store: the
// replica's checkpoint, the member's state and the raft log. See docs/internals/format/raft.md.

const replicaFormat = 5

// Replica describes the directory of a cluster node.
type Replica struct {
	Cluster string
	Member  string // empty if the directory has no member state
	Index   uint64 // the last raft entry that is stored in segments and rows
	Digest  uint64 // at Index; equal on all replicas

	From, To parley.PartitionID // its shard has the partitions from From up to, but excluding, To
	Foreign  uint64             // rows and messages of other partitions that are yet to be purged

	// Last and LastTerm are of the last entry of the raft log, committed or not. The newest
	// replica has the highest term, and then the highest index.
	Last, LastTerm uint64

	term    uint64 // of entry Index
	members []string
}

// readReplica reads the replica's checkpoint, which exactly the stores of format 5 have.
func (f *folder) readReplica() error {
	store, err := f.get('m')
	if err != nil {
		return err
	}
	v, err := f.get('g')
	if err != nil {
		return err
	}
	if format := binary.LittleEndian.Uint32(store); format != replicaFormat {
		if v != nil {
			f.report.flaw("catalogue: store format %d has a replica checkpoint", format)
		}
		return nil
	}
	var config struct {
		Cluster string
		Members []struct{ ID string }
	}
	if len(v) < 48 || json.Unmarshal(v[48:], &config) != nil || len(config.Members) == 0 {
		return fmt.Errorf("invalid replica checkpoint (%d bytes)", len(v))
	}
	n := &fields{b: v}
	r := &Replica{Cluster: config.Cluster, Index: n.num(8), term: n.num(8)}
	n.num(8) // head size
	r.Digest, r.Last, r.LastTerm = n.num(8), r.Index, r.term
	for _, m := range config.Members {
		r.members = append(r.members, m.ID)
	}
	f.report.Replica = r
	return nil
}

// memberState is the content of raft/STATE-A and raft/STATE-B.
type memberState struct {
	Serial, ID, Term, Vote, Suspect uint64
	Damaged                         bool
	Log, From, BaseIndex, BaseTerm  uint64
	Reached                         uint64
	ConfiguredTerm, ConfiguredIndex uint64
	Installed                       bool
}

// readMemberState returns the newer valid copy, whose Serial is 0 if there is none.
func (f *folder) readMemberState() (newest memberState) {
	const magic = "PARLYRF1"
	var damaged []string
	for _, name := range []string{"STATE-A", "STATE-B"} {
		file, err := f.fs.Open(f.fs.PathJoin(f.dir, "raft", name))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		var b []byte
		if err == nil {
			b, err = io.ReadAll(io.LimitReader(file, 1<<10))
			err = errors.Join(err, file.Close())
		}
		var s memberState
		end := len(magic) + binary.Size(s)
		if err == nil && (len(b) != end+4 || string(b[:len(magic)]) != magic ||
			crc32.Checksum(b[:end], castagnoli) != binary.LittleEndian.Uint32(b[end:])) {
			err = errors.New("corrupt")
		}
		if err == nil {
			_, err = binary.Decode(b[len(magic):], binary.LittleEndian, &s)
		}
		if err != nil {
			damaged = append(damaged, fmt.Sprintf("raft/%s: %v", name, err))
		} else if s.Serial > newest.Serial {
			newest = s
		}
	}
	for _, problem := range damaged {
		if newest.Serial == 0 {
			f.report.flaw("%s", problem)
		} else {
			f.report.note("%s; the next start rewrites it from the other copy", problem)
		}
	}
	return newest
}

type raftEntry struct {
	term     uint64
	commands []byte // nil for raft's own entries
}

// readRaftLog folds the entries after the checkpoint. The last of them may not be committed,
// but they are a history that the cluster could have, so the same rules hold.
func (f *folder) readRaftLog() {
	r, s := f.report.Replica, f.readMemberState()
	f.report.Next = f.report.Cut + 1
	if s.Serial == 0 {
		f.report.note("raft/: no member state; the node joins its cluster as a new member")
		return
	}
	r.Member = fmt.Sprintf("%016x", s.ID)
	if !slices.Contains(r.members, r.Member) {
		f.report.note("raft/: member %s is not in the checkpoint's list of members; the node was joining, or was removed", r.Member)
	}
	if s.Log == 0 {
		return // it has not started yet
	}
	if r.Index < s.BaseIndex && !s.Installed {
		f.report.flaw("catalogue: the checkpoint at entry %d is older than the raft log, which starts after entry %d", r.Index, s.BaseIndex)
		return
	}
	entries, err := f.scanRaftLog(&s)
	if err != nil {
		f.report.flaw("raft log: %v", err)
		return
	}
	at := r.Index - s.BaseIndex
	if r.Index < s.BaseIndex || at >= uint64(len(entries)) || entries[at].term != r.term {
		f.report.note("raft log: it does not contain the checkpoint's entry %d, as after a snapshot install; the next start replaces it", r.Index)
		return
	}
	partitions, now := slices.Clone(f.cut), int64(0)
	for _, p := range partitions {
		now = max(now, p.time)
	}
	f.narrow(f.pendingSplit)
	for _, e := range entries[at+1:] {
		r.Last, r.LastTerm = r.Last+1, e.term
		if err := f.foldEntry(e.commands, partitions, &now); err != nil {
			f.report.flaw("raft log: entry %d: %v", r.Last, err)
			return
		}
	}
}

// scanRaftLog returns the entries from the base on. A record replaces the earlier ones from its index on.
func (f *folder) scanRaftLog(s *memberState) (entries []raftEntry, err error) {
	dir := f.fs.PathJoin(f.dir, "raft", fmt.Sprintf("log-%d", s.Log))
	if files, _ := wal.List(f.fs, dir); len(files) == 0 {
		return nil, fmt.Errorf("%s has no files", dir)
	}
	entries = []raftEntry{{term: s.BaseTerm}}
	var next wal.LSN
	next, f.report.Torn, err = wal.Scan(f.fs, dir, wal.LSN(s.From), func(g wal.Group) error {
		for lsn, record := range g.Records() {
			n := &fields{b: record}
			_, index, e, kind := n.num(8), n.num(8), raftEntry{term: n.num(8)}, n.num(1)
			at := index - s.BaseIndex
			if n.short || index <= s.BaseIndex || at > uint64(len(entries)) || e.term < entries[at-1].term {
				return fmt.Errorf("record %d has entry %d of term %d, after entry %d", lsn, index, e.term, s.BaseIndex+uint64(len(entries))-1)
			}
			if kind == 0 && len(n.b) > 0 {
				e.commands = bytes.Clone(n.b)
			}
			entries = append(entries[:at], e)
		}
		return nil
	})
	if err == nil && uint64(next) <= s.Reached {
		err = fmt.Errorf("ends at record %d, but had reached record %d: log files were lost", next-1, s.Reached)
	}
	return entries, err
}

// foldEntry folds the commands of an entry. They get their index and their final timestamp
// here, as they do in a replica.
func (f *folder) foldEntry(entry []byte, partitions []cutPartition, now *int64) error {
	if entry == nil {
		return nil
	}
	n := &fields{b: entry}
	if version := n.num(1); version != 1 {
		return fmt.Errorf("unknown version %d", version)
	}
	var split parley.PartitionID
	for range n.num(4) {
		size := n.num(4)
		if n.short || size > uint64(len(n.b)) {
			return errors.New("a command is cut off")
		}
		c, err := DecodeRecord(n.b[:size])
		if at := splitAt(n.b[:size]); split == 0 && f.from < at && at < f.to {
			split = at
		}
		rewinds := setsTime(n.b[:size])
		n.b = n.b[size:]
		if err != nil || int(c.Partition) >= len(partitions) {
			return fmt.Errorf("record %d cannot be decoded", f.report.Next)
		}
		if rewinds || c.Time > *now {
			*now = c.Time
		}
		partitions[c.Partition].index++
		c.Index, c.Time, c.LSN = partitions[c.Partition].index, *now, f.report.Next
		f.report.Next++
		f.report.Replayed++
		if !f.damaged && f.owns(c.Partition) {
			f.checkFacts(c.LSN, c)
			f.report.Model.Apply(c)
		}
	}
	f.narrow(split)
	if n.short || len(n.b) > 0 {
		return errors.New("its size does not match its number of commands")
	}
	return nil
}
