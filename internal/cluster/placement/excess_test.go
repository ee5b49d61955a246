package placement

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/shard"
)

const excessText = "shards cannot be joined again"

func TestSplitWarningFollowsTheLoad(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		shards, nodes int
		bytes         int64
		rate          float64
		want          bool
	}{
		{6, 3, 0, 0, false},
		{8, 3, 0, 0, true},
		{8, 4, 0, 0, false},
		{8, 3, 4e12, 0, false},
		{8, 3, 0, 10_000, false},
		{64, 3, 4e12, 10_000, true},
	} {
		l := &Layout{Nodes: make([]Node, c.nodes), Shards: make([]Shard, c.shards)}
		if got := splitWarning(l, []State{{Bytes: c.bytes}}, map[shard.ID]float64{0: c.rate}); strings.Contains(got, excessText) != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestTooManyShardsAreReportedAndMade(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	f := newFake("a", "b", "c")
	c := Start(Options{
		Cluster: f, Table: f, Incarnation: 1, Shards: 8, Peers: []string{"n0", "n1", "n2"}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	defer c.Close()
	<-c.loaded
	if l := finish(t, c, nil); len(l.Shards) != 8 {
		t.Errorf("founded with %d shards, want 8", len(l.Shards))
	}
	for _, step := range []struct {
		change Change
		want   bool
	}{
		{Change{Shards: 8}, false},
		{Change{Rebalance: true}, false},
		{Change{Shards: 16, DryRun: true}, true},
		{Change{SplitAt: 1}, true},
	} {
		if r, err := c.Request(t.Context(), &step.change); err != nil || strings.Contains(r.Warning, excessText) != step.want {
			t.Errorf("%+v: got %+v, %v", step.change, r, err)
		}
	}
	c.Close()
	if n := strings.Count(log.String(), excessText); n != 2 {
		t.Errorf("got %d warnings, want one for the founding and one for the split:\n%s", n, &log)
	}
}

func TestChartHasTheSameRule(t *testing.T) {
	t.Parallel()
	notes, err := os.ReadFile("../../../deploy/helm/templates/NOTES.txt")
	if want := fmt.Sprintf("(gt (int $v.shards) (mul %d $nodes))", shardsPerNode); !bytes.Contains(notes, []byte(want)) {
		t.Errorf("NOTES.txt lacks %s: %v", want, err)
	}
}
