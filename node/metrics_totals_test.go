package node

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/totals"
	"github.com/parleychat/parley/internal/shard"
)

// A counter that fell would look like a restart, and make every rate jump.
func TestTotalsOfCountersNeverFall(t *testing.T) {
	var all totals.Node
	scrape := func(applied ...uint64) map[string]float64 {
		t.Helper()
		var replicas []totals.Replica
		for i, n := range applied {
			var s Stats
			s.Engine.Applied, s.Engine.Log.Groups.Count, s.Engine.SegmentBytes, s.Engine.HeadsWaiting = n, n, 100, i
			replicas = append(replicas, totals.Replica{ID: shard.ID(i), Collect: func(to chan<- prometheus.Metric) { collectAll(to, exported, &s) }})
		}
		families, err := newRegistry(totals.Collector(func(to chan<- prometheus.Metric) { all.Collect(to, replicas) })).Gather()
		if err != nil {
			t.Fatal(err)
		}
		values := map[string]float64{}
		for _, f := range families {
			m := f.GetMetric()[0]
			values[f.GetName()] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
		return values
	}
	for _, step := range []struct {
		what    string
		applied []uint64
		want    float64
	}{
		{"the first scrape", []uint64{10, 20, 30}, 60},
		{"an increase", []uint64{15, 20, 30}, 65},
		{"a replica was reopened", []uint64{15, 2, 30}, 67},
		{"a replica has left", []uint64{16, 2}, 68},
		{"it is back", []uint64{16, 2, 40}, 108},
	} {
		got, n := scrape(step.applied...), float64(len(step.applied))
		if got["parley_engine_applied_total"] != step.want || got["parley_wal_group_records"] != step.want ||
			got["parley_engine_segment_bytes"] != 100*n || got["parley_engine_heads_waiting"] != n-1 {
			t.Errorf("%s: want %v commands, and got %v", step.what, step.want, got)
		}
	}
}

func TestNodeWithSeveralShardsStaysSmall(t *testing.T) {
	t.Parallel()
	w := startShards(t, 1, 2, func(_ int, c *ReplicaConfig) { c.MetricsByNode, c.Events.Feed = true, true })
	_, last := w.shardLeader(4)
	w.shardLeader(0)

	wantMetrics(t, w.nodes[0], "parley_repair_enabled") // it appears after the first round of self-repair

	t.Run("metrics", func(t *testing.T) {
		response, err := http.Get(w.nodes[0].AdminURL() + "/metrics") //nolint:noctx // a test
		w.check(err)
		text, err := io.ReadAll(response.Body)
		w.check(errors.Join(err, response.Body.Close()))
		if n := strings.Count(string(text), `shard="4"`); n == 0 || n > 6 {
			t.Errorf("a shard has %d series", n)
		}
		known := exposed(t)
		for _, file := range []string{"prometheus/parley.rules.yml", "grafana/parley.json", "grafana/overview.json"} {
			b, err := os.ReadFile("../deploy/" + file)
			w.check(err)
			for _, name := range slices.Compact(slices.Sorted(slices.Values(figureName.FindAllString(string(b), -1)))) {
				optional := strings.HasPrefix(name, "parley_registry_") // without Redis
				if known[name] && !optional && !strings.Contains(string(text), "\n"+name) {
					t.Errorf("%s uses %s, which is missing from the totals", file, name)
				}
			}
		}
	})

	t.Run("stored cursors", func(t *testing.T) {
		hub, ctx := last.consumers.hub, t.Context()
		long := func(n int) string { return fmt.Sprint(n, strings.Repeat("x", 2000)) }
		first, err := hub.Shorten(ctx, 1, "reader", "now", long(0))
		w.check(err)
		second, next := "", ""
		for n := 1; n <= 6; n++ { // responses are lost, and the reader retries
			next, err = hub.Shorten(ctx, 1, "reader", first, long(n))
			if w.check(err); n == 1 {
				second = next
			}
		}
		for short, want := range map[string]string{first: long(0), next: long(6), "oldest": "oldest"} {
			if got, err := hub.Expand(ctx, 1, short); got != want || err != nil || len(short) > 100 {
				t.Errorf("%s stands for %.10s: %v", short, got, err)
			}
		}
		for tenant, short := range map[parley.TenantID]string{1: second, 2: next} {
			if _, err := hub.Expand(ctx, tenant, short); !errors.Is(err, parley.BadRequest) {
				t.Errorf("tenant %d gets %v for a cursor that it does not have", tenant, err)
			}
		}
		for n := 1; n <= 32; n++ {
			if _, err := hub.Shorten(ctx, 1, fmt.Sprint("other", n), "", long(n)); (n == 32) != errors.Is(err, parley.BadRequest) {
				t.Errorf("reader %d: %v", n+1, err)
			}
		}
	})
}
