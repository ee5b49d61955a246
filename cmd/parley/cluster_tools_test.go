package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

func clusterError(t *testing.T, args ...string) error {
	t.Helper()
	cmd := rootCommand()
	cmd.SetArgs(append([]string{"cluster"}, args...))
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	return cmd.ExecuteContext(t.Context())
}

func TestClusterToolUsage(t *testing.T) {
	const self = "127.0.0.1:1" // never dialed
	for want, args := range map[string][]string{
		"set --peers":                      {"status"},
		"expected HOST:PORT":               {"add", "node4", "--peers", self},
		"needs TLS":                        {"status", "--peers", "192.0.2.1:7400"},
		"greater than 0":                   {"transfer", "--peers", self, "--timeout", "0"},
		"give settings as flags":           {"set", "retention=1h"},
		"set --cluster-listen and --peers": {"init"},
		"matches no entry":                 {"init", "--cluster-listen", "2", "--peers", self},
		"twice":                            {"init", "--cluster-listen", "1", "--peers", self + "," + self},
		"requires --archive":               {"init", "--copy-archive-from", "old"},
	} {
		if err := clusterError(t, args...); !errors.Is(err, errUsage) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want a usage error with %q", args, err, want)
		}
	}
}

func TestClusterReport(t *testing.T) {
	node := func(address, role string, reachable bool, applied uint64, sums ...replica.ID) peer.Node {
		n := peer.Node{Address: address, Role: role, Reachable: reachable, Applied: applied}
		for i, sum := range sums {
			n.Digests = append(n.Digests, replica.Digest{Index: uint64(i + 1), Sum: sum})
		}
		return n
	}
	s := &peer.Status{Self: "a", Leader: "a", Cluster: 7, Commit: 100, Invited: []string{"e"}, Nodes: []peer.Node{
		node("a", peer.RoleLeader, true, 100, 1, 2, 3),
		node("b", peer.RoleFollower, true, 90, 1, 2),
		node("c", peer.RoleFollower, false, 80, 1, 9),
		node("d", peer.RoleLearner, true, 10, 1),
		{Address: "e", Role: peer.RoleNone, State: peer.StateSnapshot, Snapshot: &peer.Progress{Done: 30 << 20, Total: 90 << 20}},
	}}
	s.Nodes[2].Unfit = true // as it reported while it stopped
	r := newClusterReport(s)
	text := strings.Join(strings.Fields(r.String()), " ")
	for _, want := range []string{
		"2 of 3 reachable", "a leader yes yes 100 0 equal", "b follower yes yes 90 10 equal", "c follower yes no 80 20 differs - - - d",
		"d learner no yes 10 90 equal", "e none no no - - unknown - invited; fetching a snapshot: 30 MiB of 90 MiB",
	} {
		if !r.Available || !strings.Contains(text, want) {
			t.Errorf("available: %v; want %q in\n%s", r.Available, want, r)
		}
	}
	s.Self = "b"
	if newClusterReport(s).Available {
		t.Error("available although only a follower names the leader")
	}
	s.Self, s.Nodes[1].Reachable = "a", false
	if newClusterReport(s).Available {
		t.Error("available although a learner is all that the leader reaches")
	}
}

// archivedStore makes a standalone store with old messages. Some are in a directory archive, and
// the others are due for it.
func archivedStore(t *testing.T) (dir, archive string) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, archive = filepath.Join(t.TempDir(), "data"), t.TempDir()
	store, err := object.Open(archive)
	must(err)
	var now atomic.Int64
	now.Store(time.Now().Add(-25 * 24 * time.Hour).UnixMicro())
	s, err := chat.Open(vfs.Default, dir, chat.Options{Engine: engine.Options{
		Partitions: 2, HeadSize: 1 << 20, ScrubEvery: -1, Now: func() time.Time { return time.UnixMicro(now.Load()) },
		SealAfter: time.Hour, SealEvery: time.Hour, Archive: store, ArchiveAfter: time.Hour, Logger: slog.New(slog.DiscardHandler),
	}})
	must(err)
	ann, err := s.Login(t.Context(), parley.DefaultTenant, "ann", chat.Device{})
	must(err)
	group, err := s.CreateGroup(t.Context(), ann.Identity, "notes", nil)
	must(err)
	number := parley.Number(0)
	talk := func() {
		for range 2 * segment.PageMessages {
			number++
			_, err := s.Send(t.Context(), ann.Identity, parley.Draft{
				Conversation: group,
				Stream:       ann.Stream,
				Number:       number,
				Kind:         parley.KindText,
				Body:         []byte("long ago"),
			})
			must(err)
		}
	}
	talk()
	for range 3 {
		must(s.Engine().Checkpoint(t.Context()))
		now.Add((24 * time.Hour).Microseconds())
		must(s.Engine().Settle(t.Context()))
	}
	if s.Engine().Stats().Archive.Segments == 0 {
		t.Fatal("nothing is in the archive")
	}
	talk()
	must(errors.Join(s.Close(), store.Close()))
	return dir, archive
}

// archiveInCluster runs a cluster of one until it has added a segment to the archive.
func archiveInCluster(t *testing.T, dir, address, archive string) {
	t.Helper()
	c := node.ReplicaConfig{Config: node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true}, ClusterListen: address, Peers: []string{address}}
	store, err := object.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	c.Chat.Engine = engine.Options{SealAfter: time.Hour, Archive: store, ArchiveAfter: time.Hour, ReserveBytes: 1}
	r, err := node.OpenReplica(c)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	mustOutput(t, "cluster", "set", "--peers", address) // waits for the leader
	mustOutput(t, "tier", "run", "--data", dir)
	if uploaded, _ := filepath.Glob(filepath.Join(archive, "pages", "*", "*_*")); len(uploaded) == 0 {
		t.Fatalf("the cluster has archived nothing:\n%s", mustOutput(t, "tier", "plan", "--data", dir))
	}
}

// The archive moves to a shared location, the cluster adds to it, and all of it stays readable
// through a backup and a restore.
func TestClusterInitWithAnArchive(t *testing.T) {
	dir, former := archivedStore(t)
	shared, place, restored := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "restored")
	port, err := child.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", port)
	convert := func(dir string, flags ...string) error {
		args := []string{"init", "--data", dir, "--cluster-listen", address, "--peers", address, "--head-size", "1MiB"}
		return clusterError(t, append(args, flags...)...)
	}
	if err := convert(dir); err == nil || !strings.Contains(err.Error(), "set --archive") {
		t.Fatalf("without an archive: %v", err)
	}
	if err := convert(dir, "--archive", shared); err == nil || !strings.Contains(err.Error(), "--copy-archive-from") {
		t.Fatalf("with an empty archive: %v", err)
	}
	if err := convert(dir, "--archive", shared, "--copy-archive-from", former); err != nil {
		t.Fatal(err)
	}
	archiveInCluster(t, dir, address, shared)
	if out := mustOutput(t, "verify", dir, "--archive", shared); !strings.Contains(out, "cluster") {
		t.Errorf("the directory was not converted:\n%s", out)
	}
	mustOutput(t, "backup", "create", place, "--data", dir)
	mustOutput(t, "backup", "restore", place, restored)
	if out := mustOutput(t, "verify", restored, "--archive", shared); strings.Contains(out, "cluster") {
		t.Errorf("the restored directory is not standalone:\n%s", out)
	}
	if err := convert(restored, "--archive", shared); err != nil {
		t.Error(err)
	}
}
