package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/tiering/object"
)

func TestRestoreObservesOtherNodes(t *testing.T) {
	plan := &restorePlan{Cluster: 5}
	node := func(state string, empty bool, cluster replica.ID) *peer.Status {
		return &peer.Status{Self: "b:1", Empty: empty, Cluster: cluster, Nodes: []peer.Node{{Address: "b:1", State: state}}}
	}
	for name, test := range map[string]struct {
		state       restoreState
		coordinator bool
		other       *peer.Status
		want        string
	}{
		"an empty node":               {restoreState{}, false, node(peer.StateWaiting, true, 0), ""},
		"a node with data":            {restoreState{}, false, node(peer.StateStarting, false, 0), "abandon"},
		"a node of another cluster":   {restoreState{Plan: plan}, false, node(peer.StateRunning, false, 6), "abandon"},
		"a restored node that starts": {restoreState{Plan: plan}, false, node(peer.StateStarting, false, 0), ""},
		"a restored node that serves": {restoreState{Plan: plan}, false, node(peer.StateRunning, false, 5), "committed"},
		"anything after the commit":   {restoreState{Plan: plan, Committed: true}, false, node(peer.StateRunning, false, 6), "committed"},
		"a node that still restores":  {restoreState{Plan: plan, Committed: true}, true, node(peer.StateRestoring, true, 0), "committed"},
		"a node that left unheard":    {restoreState{Plan: plan, Committed: true}, true, node(peer.StateJoining, true, 0), "done"},
	} {
		r := &clusterRestore{Config: Config{Data: t.TempDir(), Addresses: []string{"a:1", "b:1"}}, state: test.state}
		if test.coordinator {
			r.meeting = newRestoreMeeting(r, nil)
		}
		err, got := r.observe(test.other), ""
		switch {
		case errors.Is(err, ErrDataExists):
			got = "abandon"
		case err != nil:
			t.Fatal(err)
		case len(r.state.Done) > 0:
			got = "done"
		case r.state.Committed:
			got = "committed"
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestUnattendedRestoreDeletesOnlyItsOwnWork(t *testing.T) {
	data := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	want := func(phase Phase, work bool) {
		t.Helper()
		got, err := PhaseOf(data)
		if must(err); got != phase || isThere(filepath.Join(data, "shards")) != work || !isThere(filepath.Join(data, "keys.json")) {
			entries, _ := os.ReadDir(data)
			t.Fatalf("phase %d with %v; want phase %d, and the work: %v", got, entries, phase, work)
		}
	}
	resume := func(self int, to time.Time) *clusterRestore {
		addresses := []string{"a:1", "b:1"}
		r := &clusterRestore{Config: Config{Data: data, Addresses: slices.Concat(addresses[self:], addresses[:self]), To: to}}
		var err error
		r.state, err = readState(data)
		must(errors.Join(err, r.resume()))
		return r
	}
	work := func(r *clusterRestore, committed bool) {
		must(r.change(func(s *restoreState) { s.Plan, s.Committed = &restorePlan{Cluster: 5}, committed }))
		must(os.MkdirAll(filepath.Join(data, "shards", "8", "catalogue", "1"), 0o700))
	}
	must(os.WriteFile(filepath.Join(data, "keys.json"), nil, 0o600))
	must(MarkDue(data))
	want(Due, false)
	work(resume(0, time.Time{}), false)
	resume(0, time.Time{})
	want(Planned, true)
	resume(1, time.Unix(1, 0)) // only the coordinator knows that the plan is not committed
	want(Planned, true)
	r := resume(0, time.Unix(2, 0))
	want(Due, false)

	work(r, false)
	must(Abandon(data))
	want(None, false)

	must(MarkDue(data))
	work(resume(0, time.Time{}), true)
	resume(0, time.Unix(3, 0))
	if Abandon(data) == nil {
		t.Error("a committed restore was abandoned")
	}
	want(Committed, true)
	if err := MarkDue(data); fmt.Sprint(err) != data+" is not empty" {
		t.Errorf("a directory with a shard: %v", err)
	}
}

func TestServerLeavesAFailedCommandAlone(t *testing.T) {
	for _, due := range []bool{false, true} {
		r := &clusterRestore{Config: Config{Data: t.TempDir(), Addresses: []string{"b:1", "a:1"}}}
		if due {
			if err := MarkDue(r.Data); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, plan := range []*restorePlan{nil, {Cluster: 5}} {
			failed := r.change(func(s *restoreState) { s.Plan = plan })
			if phase, err := PhaseOf(r.Data); phase != None || errors.Join(failed, err) != nil {
				t.Errorf("with the plan %v: phase %d, %v, %v", plan, phase, failed, err)
			}
		}
	}
}

func TestCoordinatorGivesUpAPrunedBackup(t *testing.T) {
	location := object.NewMemory(time.Now)
	r := &clusterRestore{Config: Config{From: location, Addresses: []string{"a:1"}}}
	r.state.Plan = &restorePlan{Backup: "pruned"}
	if r.superseded(t.Context()) {
		t.Error("an empty location supersedes the plan")
	}
	from := backup.Source{FS: vfs.Default, Folder: t.TempDir(), Data: t.TempDir(), Snapshot: engine.Snapshot{Incarnation: 7}}
	b, err := backup.Create(t.Context(), location, from, backup.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if !r.superseded(t.Context()) {
		t.Error("a newer backup does not supersede the plan")
	}
	r.state.Plan.Backup = b.ID
	if r.superseded(t.Context()) {
		t.Error("the planned backup supersedes the plan")
	}
}
