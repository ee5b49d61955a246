package bench

import (
	"maps"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/bench/sockets"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func overloadRunOf(t *testing.T, o GatewayOptions) *Report {
	t.Helper()
	o.Backend, o.Executable, o.Data, o.Duration = BackendServer, buildServer(t), t.TempDir(), 2*time.Minute
	r, err := Gateway(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() || r.Metrics["probes"] == 0 {
		t.Fatalf(strict.Marker+"violations %q, metrics %v", r.Violations, r.Metrics)
	}
	return r
}

func TestCrowdReturns(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]GatewayOptions{
		"paced":   {Shape: shapeCrowd, Users: 2 * pacedLogins},
		"at once": {Shape: shapeCrowd, Users: 20, Within: 300 * time.Millisecond, Certificate: keyRSA},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, users := overloadRunOf(t, o).Metrics, float64(o.Users)
			if m["back"] != users || m["dials"] < users || m["back_s_p100"] < 0.9*o.Within.Seconds() || m["back_s_p50"] <= 0 {
				t.Errorf("got %v", m)
			}
		})
	}
}

// The server accepts 20 messages a second in the only conversation, so the first step is refused in part.
func TestStepsRepeatRefusedSends(t *testing.T) {
	t.Parallel()
	r := overloadRunOf(t, GatewayOptions{
		Shape: shapeSteps, Users: 2, Steps: []string{"500:100ms", "10:200ms"}, Serve: []string{"--conversation-rate", "20"},
	})
	if len(r.Rows) != 2 {
		t.Fatalf("got rows %v", r.Rows)
	}
	offered := 0.1*r.Rows[0].Metrics["offered_per_s"] + 0.2*r.Rows[1].Metrics["offered_per_s"]
	if m := r.Metrics; offered < 20 || int(offered+0.5) != int(m["messages"]) || m["cause_send_overloaded"] == 0 {
		t.Errorf("%v messages were offered; got %v", offered, m)
	}
}

func TestCrowdThatIsNotBackHasNoTime(t *testing.T) {
	m := map[string]float64{}
	addReturns(m, &sockets.Course{Ticks: []sockets.Tick{{Back: 49}, {Back: 1}, {Back: 48}, {Back: 2}}}, 100, 3*sockets.TickLength)
	if want := (map[string]float64{"back": 98, "back_pct": 98, "back_s_p50": 0.2}); !maps.Equal(m, want) {
		t.Errorf("got %v, want %v", m, want)
	}
}

func TestNormalCountsFromTheLastLateMessage(t *testing.T) {
	steps := []sockets.Step{{Rate: 10, Duration: time.Second}, {Rate: 30, Duration: time.Second}, {Rate: 10, Duration: 3 * time.Second}}
	for _, test := range []struct {
		lateTick int
		metric   string
		want     float64
	}{{15, "normal_after_s", 0}, {24, "normal_after_s", 0.5}, {45, "not_normal_after_s", 3}} {
		quiet := &sockets.Course{Ticks: make([]sockets.Tick, 50)}
		quiet.Ticks[test.lateTick].Offered = 1
		m := map[string]float64{}
		addSteps(m, steps, &sockets.Course{}, quiet)
		if got, ok := m[test.metric]; !ok || got != test.want {
			t.Errorf("late in tick %d: got %v, want %s %v", test.lateTick, m, test.metric, test.want)
		}
	}
}

func TestRefusalsAreCountedByPhase(t *testing.T) {
	r := newRun(RunOptions{Scenario: Scenario{
		Users: 2, Connected: 1, Conversations: []Conversations{{2, 1}}, Sizes: []int{40}, Duration: time.Minute,
	}})
	u, overloaded := r.users[0], &wire.Error{Code: uint32(parley.Overloaded)}
	u.marksRefused(overloaded)
	if _, err := r.take(t.Context(), &order{Step: stepReturn, Known: []uint64{0}}); err != nil {
		t.Fatal(err)
	}
	u.marksRefused(overloaded)
	u.marksRefused(overloaded)
	m := map[string]float64{}
	r.addTotals(m, &u.tally)
	if m["load_refused"] != 1 || m["read_back_refused"] != 2 {
		t.Errorf("got %v", m)
	}
	if m["cause_receipt_overloaded"] != 1 || m["cause_read_back_overloaded"] != 2 {
		t.Errorf("got the causes in %v", m)
	}
}
