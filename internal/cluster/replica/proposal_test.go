package replica

import (
	"log/slog"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Group.lead recycles an entry's buffer as soon as Propose returns. Raft copies it, but does not promise to.
// If this fails after an upgrade of the library, remove that call of Recycle.
func TestRaftCopiesProposals(t *testing.T) {
	log := raft.NewMemoryStorage()
	base := &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: []uint64{1}}}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(log.ApplySnapshot(&pb.Snapshot{Metadata: base}))
	node, err := raft.NewRawNode(&raft.Config{
		ID: 1, Storage: log, ElectionTick: 2, HeartbeatTick: 1, MaxInflightMsgs: 1, MaxSizePerMsg: 1 << 20,
		Logger: raftLogger{slog.New(slog.DiscardHandler)},
	})
	must(err)
	must(node.Campaign())
	for node.HasReady() {
		ready := node.Ready()
		must(log.Append(ready.Entries))
		node.Advance(ready)
	}
	proposal := []byte("proposal")
	must(node.Propose(proposal))
	clear(proposal)
	if entries := node.Ready().Entries; len(entries) != 1 || string(entries[0].GetData()) != "proposal" {
		t.Fatalf("raft has kept the caller's buffer: %v", entries)
	}
}
