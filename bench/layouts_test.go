package bench

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestLayoutOptions(t *testing.T) {
	o := GatewayOptions{
		Shape:    ShapeSpread,
		Backend:  BackendServer,
		Duration: time.Second,
		Replicas: 3,
		Rate:     10,
		Layouts:  []string{"3x1", "6x16"},
	}
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"", "3", "2x1", "3x0", "3x257", "33x1", "3x1x", "x"} {
		o.Layouts = []string{text}
		if !errors.Is(o.Check(), ErrOptions) {
			t.Errorf("layout %q was accepted", text)
		}
	}
	o.Layouts, o.Rate = []string{"3x1"}, 0
	if !errors.Is(o.Check(), ErrOptions) {
		t.Error("layouts without a fixed rate were accepted")
	}
}

func TestCostsByRole(t *testing.T) {
	before, after := make([]usage, 4), []usage{
		{server: 300 * time.Millisecond, written: 9000}, {server: 700 * time.Millisecond, written: 2000},
		{server: 500 * time.Millisecond, written: 2000}, {server: 100 * time.Millisecond},
	}
	steady := []float64{4000, 2000, 2000, 0}
	got, want := map[string]float64{}, map[string]float64{
		"busiest_cpu_us_per_msg": 700, "busiest_disk_bytes_per_msg": 4, "nodes_disk_bytes_per_msg": 8, "all_disk_bytes_per_msg": 13,
		"gateway_cpu_us_per_msg": 400, "leader_cpu_us_per_msg": 600, "follower_cpu_us_per_msg": 300,
	}
	if addNodes(got, before, after, steady, 1000, []nodeRole{{replica: true}, {true, true}, {replica: true}, {}}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	clear(got)
	if addNodes(got, before, after, steady, 1000, nil); len(got) != 4 {
		t.Errorf("costs by role without roles: %v", got)
	}
}

func TestLayouts(t *testing.T) {
	testenv.LongOnly(t)
	executable := buildServer(t)
	r := gatewayRunOf(t, executable, GatewayOptions{
		Shape: ShapeSpread, Backend: BackendServer, Users: 48, Rate: 200, Duration: 3 * time.Second, Replicas: 3, Layouts: []string{"4x1", "3x2"},
	})
	if len(r.Rows) != 2 || r.Rows[0].Metrics["leader_cpu_us_per_msg"] <= 0 ||
		r.Rows[0].Metrics["cpu_ratio"] != 1 || r.Rows[1].Metrics["busiest_cpu_ratio"] <= 0 {
		t.Errorf("rows: %v", r.Rows)
	}
}
