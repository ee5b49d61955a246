package bench

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// The loop falls behind its schedule when all its slots are taken, and that wait is latency too.
func TestOpenLoopCountsFromTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalled := time.Now().Add(10 * time.Second)
		l := startOpenLoop(t.Context(), openLoopMax, openLoopMax, 5*time.Second, func(_ context.Context, _ int, delivered func(time.Time)) error {
			time.Sleep(time.Until(stalled))
			delivered(time.Now())
			return nil
		})
		time.Sleep(11 * time.Second)
		if err := l.stop(); err != nil {
			t.Fatal(err)
		}
		if longest := time.Duration(l.latency.Max()) * time.Microsecond; longest.Round(time.Second) != 5*time.Second {
			t.Errorf("the longest latency is %v, want the 5s of the stall that follow the warm-up", longest)
		}
	})
}

func TestFleet(t *testing.T) {
	o := FleetOptions{
		Rounds: 1, TLS: true, Users: 40, Conversations: 6, ReturnRate: 20, Rate: 100,
		Warmup: time.Second, Duration: 3 * time.Second, Idle: time.Second,
	}
	for _, text := range []string{"", "2x1", "3x0", "3x4097", "3x1+tls", "3x1@"} {
		o.Layouts = []string{text}
		if !errors.Is(o.Check(), ErrOptions) {
			t.Errorf("layout %q was accepted", text)
		}
	}
	o.Layouts = []string{"3x1024+redis@/opt/old"}
	if l, err := o.layouts(); err != nil || l[0].name != "nodes3-shards1024-redis-old" || l[0].program != "/opt/old" {
		t.Errorf("got %v: %v", l, err)
	}
	if !testenv.Long() { // the rest starts two clusters
		return
	}
	o.Layouts, o.Executable = []string{"4x1", "3x4+redis"}, buildServer(t)
	r, err := Fleet(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	one, several := r.Rows[0].Metrics, r.Rows[1].Metrics
	if one["gateway_cpu_us_per_return"] <= 0 || one["deliver_ms_p99"] <= 0 ||
		several["return_cpu_ratio"] <= 0 || several["cpu_ratio"] <= 0 || several["idle_rss_mb"] <= 0 {
		t.Errorf("rows: %v", r.Rows)
	}
}
