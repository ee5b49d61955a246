package bench

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/testenv"
)

func TestLayoutOptions(t *testing.T) {
	o := GatewayOptions{Shape: ShapeSpread, Backend: BackendServer, Duration: time.Second, Replicas: 3, Rate: 10, Layouts: []string{"3x1", "6x16"}}
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"", "3", "2x1", "3x0", "3x257", "33x1", "3x1x", "x"} {
		if o.Layouts = []string{text}; !errors.Is(o.Check(), ErrOptions) {
			t.Errorf("layout %q was accepted", text)
		}
	}
	if o.Layouts, o.Rate = []string{"3x1"}, 0; !errors.Is(o.Check(), ErrOptions) {
		t.Error("layouts without a fixed rate were accepted")
	}
}

func TestCostsByRole(t *testing.T) {
	var before, after []nodeUsage
	start := time.Now()
	for _, n := range []struct {
		ms, written     uint64
		replicas, leads float64
	}{{300, 4000, 1, 0}, {700, 2000, 1, 1}, {500, 2000, 1, 0}, {100, 0, 0, 0}} {
		before = append(before, nodeUsage{usage{at: start}, n.replicas, n.leads})
		after = append(after, nodeUsage{usage{at: start.Add(2 * time.Second), server: time.Duration(n.ms) * time.Millisecond, written: n.written}, n.replicas, n.leads})
	}
	got, want := map[string]float64{}, map[string]float64{
		"busiest_cpu_us_per_msg": 700, "busiest_disk_bytes_per_msg": 4, "nodes_disk_bytes_per_msg": 8,
		"gateway_cpu_us_per_msg": 400, "leader_cpu_us_per_msg": 600, "follower_cpu_us_per_msg": 300,
	}
	if addNodes(got, before, after, 500, 1); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	after[0].leads, after[1].leads = 1, 0
	clear(got)
	if addNodes(got, before, after, 500, 1); len(got) != 3 {
		t.Errorf("costs by role despite a change of leader: %v", got)
	}
}

func TestLayouts(t *testing.T) {
	if !testenv.Long() {
		t.Skip("starts two clusters; runs with the long tests")
	}
	executable := buildServer(t)
	r := gatewayRunOf(t, executable, GatewayOptions{
		Shape: ShapeSpread, Backend: BackendServer, Users: 48, Rate: 200, Duration: 3 * time.Second, Replicas: 3, Layouts: []string{"4x1", "3x2"},
	})
	if len(r.Rows) != 2 || r.Rows[0].Metrics["leader_cpu_us_per_msg"] <= 0 || r.Rows[0].Metrics["cpu_ratio"] != 1 || r.Rows[1].Metrics["busiest_cpu_ratio"] <= 0 {
		t.Errorf("rows: %v", r.Rows)
	}
}
