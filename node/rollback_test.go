package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/diverged"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

func startRollback(t *testing.T, shards int) *shippingWorld {
	w := startShipping(t, shards, object.NewMemory(time.Now))
	for i := range w.nodes {
		w.stop(i)
		w.configs[i].shipEvery = 100 * time.Millisecond
	}
	return w
}

func (w *trio) startAll() {
	for i := range w.nodes {
		w.start(i)
	}
	w.awaitReady()
}

func (w *trio) stopAll() {
	for i := range w.nodes {
		w.stop(i)
	}
}

// copyOf returns a copy of a stopped node's data directory.
func (w *trio) copyOf(i int) string {
	data, to := w.configs[i].Data, w.t.TempDir()
	sockets, _ := filepath.Glob(filepath.Join(data, "*.sock"))
	for _, name := range sockets {
		w.check(os.Remove(name))
	}
	w.check(os.CopyFS(to, os.DirFS(data)))
	return to
}

// snapshotDisk returns what rolls a stopped node back, as a block device would: nothing shows that it is a copy.
func (w *trio) snapshotDisk(i int) (rollBack func()) {
	snapshot, data := w.copyOf(i), w.configs[i].Data
	w.check(os.Remove(filepath.Join(snapshot, "cluster.json")))
	return func() {
		entries, err := os.ReadDir(data)
		w.check(err)
		for _, e := range entries {
			if e.Name() != "cluster.json" {
				w.check(os.RemoveAll(filepath.Join(data, e.Name())))
			}
		}
		w.check(os.CopyFS(data, os.DirFS(snapshot)))
	}
}

// incarnationAfter waits until all open stores have one incarnation, and that is not the given one.
func (w *trio) incarnationAfter(old parley.Incarnation) (current parley.Incarnation) {
	w.t.Helper()
	testenv.Eventually(w.t, "one new incarnation in all shards", func() bool {
		all := make(map[parley.Incarnation]bool)
		for _, r := range w.nodes {
			if r == nil {
				continue
			}
			for _, s := range r.replicas.All() {
				s.Use(func(s *chat.Service) { all[s.Engine().Incarnation()] = true })
			}
		}
		current = append(slices.Collect(maps.Keys(all)), 0)[0]
		return len(all) == 1 && current != old
	})
	return current
}

// awaitAnnounced waits until no node has a loss to announce, or a copy to check.
func (w *trio) awaitAnnounced() {
	w.t.Helper()
	testenv.Eventually(w.t, "all losses to be announced", func() bool {
		return !slices.ContainsFunc(w.configs, func(c ReplicaConfig) bool {
			b, _ := os.ReadFile(filepath.Join(c.Data, "losses.json"))
			return len(b) > len("{}\n")
		})
	})
}

func TestRolledBackDiskBesideAStoppedNode(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	for _, removed := range []bool{false, true} {
		t.Run(fmt.Sprint("removed=", removed), func(t *testing.T) {
			t.Parallel()
			rollBackBesideAStoppedNode(t, removed)
		})
	}
}

// With removed, the node that has the messages has lost its replica before it returns.
func rollBackBesideAStoppedNode(t *testing.T, removed bool) {
	const owner, rolled, down = 2, 1, 0
	shards := 2
	if removed {
		shards = 1
	}
	w := startRollback(t, shards)
	for i := range w.configs {
		w.configs[i].Backups = nil
	}
	w.configs[down], w.configs[owner] = w.configs[owner], w.configs[down] // requests go to node 0
	rollBack, began := w.snapshotDisk(rolled), time.Now()
	w.start(0)
	w.start(rolled)
	w.awaitReady()
	w.sayInAll("lost")
	before := w.incarnationAfter(0)
	w.stopAll()

	w.configs[down], w.configs[owner] = w.configs[owner], w.configs[down]
	rollBack()
	w.start(down)
	w.start(rolled)
	w.awaitReady()
	w.said = w.said[:1]
	w.sayInAll("in-its-place")
	if removed {
		w.insist("remove the node", func(ctx context.Context) error {
			return w.client().Shard(0).Remove(ctx, w.configs[owner].ClusterListen)
		})
	}
	w.start(owner)
	after := w.incarnationAfter(before)
	testenv.Eventually(t, "all stores to be set aside", func() bool { return w.nodes[owner].host.Diverged() == shards })
	awaitStopped := func() {
		testenv.Eventually(t, "the replicas to be stopped as diverged", func() bool {
			members := w.nodes[owner].host.Members()
			for _, m := range members {
				if s := m.Status(); s.Node(s.Self).State != peer.StateStopped || !strings.Contains(s.Node(s.Self).Detail, "parley cluster lost") {
					return false
				}
			}
			return (len(members) == shards && !removed) || (len(members) == 0 && removed)
		})
		w.awaitAnnounced()
	}
	awaitStopped()
	w.stop(owner)
	w.start(owner)
	awaitStopped()

	kept, err := filepath.Glob(filepath.Join(w.configs[owner].Data, "diverged", "*"))
	w.check(err)
	var texts []string
	for _, dir := range kept {
		w.check(diverged.Read(t.Context(), dir, began, quiet(), func(m diverged.Message) error { texts = append(texts, m.Text); return nil }))
		w.check(os.RemoveAll(dir))
	}
	w.same("the lost messages", texts, slices.Repeat([]string{"lost"}, len(w.groups)))
	if !removed {
		testenv.Eventually(t, "the node to rejoin", func() bool {
			return w.nodes[owner].health().Status == "ok" && len(w.nodes[owner].replicas.All()) == shards
		})
	}
	w.wantAllSaid()
	w.same("the incarnation at the end", w.incarnationAfter(before), after)
}

func TestOldCopiesOfAllDirectories(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	for _, kind := range []string{"files", "files with a location", "volumes with a location"} {
		t.Run(kind, func(t *testing.T) {
			if kind != "files" {
				testenv.LongOnly(t)
			}
			t.Parallel()
			goBackToOldCopies(t, strings.HasPrefix(kind, "files"), strings.HasSuffix(kind, "location"))
		})
	}
}

func goBackToOldCopies(t *testing.T, files, location bool) {
	w := startRollback(t, 2)
	if files && !recordsCreation(w.configs[0].Data) {
		t.Skip("this file system records no creation times")
	}
	var goBack []func()
	for i := range w.configs {
		if !location {
			w.configs[i].Backups = nil
		}
		if files {
			dir := w.copyOf(i)
			goBack = append(goBack, func() { w.configs[i].Data = dir })
		} else {
			goBack = append(goBack, w.snapshotDisk(i))
		}
	}
	w.startAll()
	w.sayInAll("after-the-copies")
	before := w.incarnationAfter(0)
	w.stopAll()

	for _, f := range goBack {
		f()
	}
	w.startAll()
	for _, group := range w.groups {
		w.say(w.user, group, "in-its-place")
	}
	if files && w.incarnationAfter(0) == before {
		t.Fatal("messages were acknowledged under the old incarnation")
	}
	after := w.incarnationAfter(before)
	if location {
		testenv.Eventually(t, "the location's lead to be logged", func() bool {
			return strings.Contains(w.logs[0].String()+w.logs[1].String()+w.logs[2].String(), "the backup location has acknowledged changes")
		})
		testenv.Eventually(t, "a note in the status", func() bool {
			return slices.ContainsFunc(w.nodes[:], func(r *Replica) bool {
				return strings.Contains(r.host.Status(0).Node(r.host.Address()).Detail, "backups have stopped")
			})
		})
	}
	w.awaitAnnounced()
	if testenv.Long() { // after a stall the nodes announce their copies one by one, and each draws an incarnation
		w.same("the incarnation at the end", w.incarnationAfter(before), after)
	}
	if !location {
		return
	}
	s := w.snapshot(0)
	_, err := backup.Create(t.Context(), w.backups, s.Source, backup.CreateOptions{})
	if w.check(s.Close()); !errors.Is(err, shardlog.ErrForked) {
		t.Errorf("a backup to the location: got %v, want ErrForked", err)
	}
	for i, r := range w.nodes {
		w.nodes[i] = nil
		if err := r.Close(); err != nil && !errors.Is(err, shardlog.ErrForked) { // a leader cannot ship the end of its log
			t.Error(err)
		}
	}
	w.restoreOntoNewNodes(t, time.Time{})
	w.wantAllSaid()
}

func TestNodesMovedOneAtATimeKeepTheIncarnation(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	w := startShards(t, 3, 2, nil)
	before := w.incarnationAfter(0)
	for i := range w.nodes {
		w.stop(i)
		w.configs[i].Data = w.copyOf(i)
		w.start(i)
		w.awaitReady()
		w.awaitAnnounced()
	}
	if after := w.incarnationAfter(0); after != before {
		t.Errorf("the incarnation has changed from %x to %x", before, after)
	}
}
