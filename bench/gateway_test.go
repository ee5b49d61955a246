package bench

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// untilMeasured repeats a run with a longer window while measure reports missing results:
// a stall can leave a short window empty. Violations must fail the test inside measure.
func untilMeasured(t *testing.T, window time.Duration, measure func(time.Duration) error) {
	t.Helper()
	var err error
	for _, factor := range []time.Duration{1, 3, 10} {
		if err = measure(factor * window); err == nil {
			return
		}
		t.Logf("window of %v: %v", factor*window, err)
	}
	t.Error(err)
}

// gatewayRunOf is a short run against the servers themselves, in processes of their
// own.
func gatewayRunOf(t *testing.T, executable string, o GatewayOptions) *Report {
	t.Helper()
	o.Executable, o.Data = executable, t.TempDir()
	o.Warmup = 200 * time.Millisecond
	r, err := Gateway(t.Context(), o)
	for try := 1; errors.Is(err, errLeaderChanged) && try < 4; try++ { // a machine that stands still causes an election
		t.Log(err)
		r, err = Gateway(t.Context(), o)
	}
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() {
		t.Fatalf(strict.Marker+"%d violations: %q", int(r.Metrics["violations"]), r.Violations)
	}
	checkPicture(t, r)
	return r
}

// TestGateway has every shape run, beside the relays, and every trouble come.
func TestGateway(t *testing.T) {
	t.Parallel()
	executable := buildServer(t)
	t.Run("shapes", func(t *testing.T) { testShapes(t, executable) })
	t.Run("troubles", func(t *testing.T) { testTroubles(t, executable) })
}

func testShapes(t *testing.T, executable string) {
	const seldom = 3 * time.Second // is measured where little comes: a machine may stand still for half a second
	for _, test := range []struct {
		name    string
		options GatewayOptions
		metrics []string
	}{
		{"idle", GatewayOptions{Shape: ShapeIdle, Backend: BackendServer, Users: 100}, []string{"rss_kib_per_connection", "connects_per_s"}},
		{"connect", GatewayOptions{Shape: ShapeConnect, Backend: BackendServer, Baselines: []string{"relay"}, Users: 100}, []string{"returns_per_s", "cpu_us_per_return"}},
		{"spread", GatewayOptions{Shape: ShapeSpread, Backend: BackendEcho, Baselines: []string{"relay"}, Users: 20}, []string{"msgs_per_s", "frames_per_write"}},
		{"pipelined", GatewayOptions{Shape: ShapePipelined, Backend: BackendServer, Baselines: []string{"relay-ack"}, Users: 10, Rounds: 2, Clients: 2}, []string{"msgs_per_s", "ack_ms_p50"}},
		{"together", GatewayOptions{Shape: ShapePipelined, Backend: BackendServer, Users: 10, Together: true, Gateways: 2}, []string{"msgs_per_s", "frames_per_write"}},
		{"cluster", GatewayOptions{Shape: ShapePipelined, Backend: BackendServer, Baselines: []string{baselineSingle}, Users: 12, Replicas: 3}, []string{"msgs_per_s", "ack_ms_p50"}},
		{"open", GatewayOptions{Shape: ShapeSpread, Backend: BackendServer, Users: 50, Rate: 200, Duration: seldom}, []string{"late_ms_p50", "deliver_ms_p99"}},
		{"marks", GatewayOptions{Shape: ShapeFanout, Backend: BackendServer, Users: 500, Rate: 20, Marks: 100 * time.Millisecond, Duration: seldom}, []string{"spread_ms_p50"}},
		{"channel", GatewayOptions{Shape: ShapeChannel, Backend: BackendServer, Users: 700, Duration: seldom}, []string{"spread_ms_p50", "deliver_ms_p99"}},
		{"room", GatewayOptions{Shape: ShapeRoom, Backend: BackendServer, Users: 100, Clients: 2, Singles: 2, Duration: seldom}, []string{"join_s", "deliver_ms_p99", "single_ms_p99"}},
		{"room-ban", GatewayOptions{Shape: ShapeRoom, Backend: BackendServer, Users: 100, Singles: 2, Trouble: troubleBan}, []string{"ban_ms"}},
		{"room-paste", GatewayOptions{Shape: ShapeRoom, Backend: BackendServer, Users: 200, Trouble: troublePaste}, []string{"paste_ms"}},
		{"room-failover", GatewayOptions{Shape: ShapeRoom, Backend: BackendServer, Users: 600, Replicas: 3, Trouble: TroubleFailover, Duration: seldom}, []string{"back_ms", "deliver_ms_p99"}},
		{"rare", GatewayOptions{Shape: ShapeFanout, Backend: BackendServer, Users: 20, Members: 10, RareReaders: 8, TLS: true, Size: 5000}, []string{"socket_writes_per_send", "busiest_thread_pct"}},
		{"deaf", GatewayOptions{Shape: ShapeFanout, Backend: BackendServer, Users: 500, Deaf: 400, Rate: 50}, []string{"outbox_kib_per_deaf", "msgs_per_s"}},
	} {
		if !testenv.Long() && !slices.Contains([]string{"idle", "spread", "together", "channel", "room", "rare"}, test.name) {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			o := test.options
			untilMeasured(t, cmp.Or(o.Duration, 500*time.Millisecond), func(window time.Duration) error {
				o.Duration = window
				r := gatewayRunOf(t, executable, o)
				for _, name := range test.metrics {
					if _, ok := r.Metrics[name]; !ok {
						return fmt.Errorf("no %s: %v", name, r.Metrics)
					}
				}
				for _, name := range o.Baselines {
					if m := r.Baselines[name]; !o.silent() && (m["ratio"] <= 0 || m["cpu_ratio_min"] > m["cpu_ratio"]) {
						return fmt.Errorf("%s: %v", name, m)
					}
				}
				return nil
			})
		})
	}
}

// testTroubles has processes killed and connections reset, under load: what was
// acknowledged arrives, once and in order, and no send gets a final refusal.
func testTroubles(t *testing.T, executable string) {
	for _, trouble := range []string{TroubleStore, TroubleStorm, TroubleGateway}[:testenv.Size(1, 1, 3)] {
		t.Run(trouble, func(t *testing.T) {
			untilMeasured(t, time.Second, func(window time.Duration) error {
				r := gatewayRunOf(t, executable, GatewayOptions{
					Shape: ShapeSpread, Backend: BackendServer, Trouble: trouble, Gateways: 2, Users: 200, Rate: 200, Duration: window,
				})
				if lost := r.Metrics["lost_connections"]; (lost > 0) != (trouble != TroubleStore) {
					t.Errorf("%.0f connections were lost", lost)
				}
				if sent := r.Metrics["messages"]; sent < 150 {
					return fmt.Errorf("only %.0f messages were sent", sent)
				}
				return nil
			})
		})
	}
}

func TestGatewayOptions(t *testing.T) {
	good := GatewayOptions{Shape: ShapeSpread, Backend: BackendServer, Duration: time.Second}
	if err := good.Check(); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*GatewayOptions){
		"shape":    func(o *GatewayOptions) { o.Shape = "round" },
		"backend":  func(o *GatewayOptions) { o.Backend = "front" },
		"baseline": func(o *GatewayOptions) { o.Baselines = []string{"paper"} },
		"users":    func(o *GatewayOptions) { o.Users, o.Clients = 20_000, 1 },
		"trouble":  func(o *GatewayOptions) { o.Trouble = "rain" },
		"deaf":     func(o *GatewayOptions) { o.Deaf = 1 },
		"gateways": func(o *GatewayOptions) { o.Backend, o.Gateways = BackendEcho, 2 },
		"members":  func(o *GatewayOptions) { o.Shape, o.Members, o.Users = ShapeFanout, 49, 100 },
		"rare":     func(o *GatewayOptions) { o.Shape, o.RareReaders = ShapeFanout, 499 },
		"tls":      func(o *GatewayOptions) { o.TLS, o.Baselines = true, []string{"relay"} },
		"duration": func(o *GatewayOptions) { o.Duration = 0 },
	} {
		o := good
		change(&o)
		if err := o.Check(); !errors.Is(err, ErrOptions) {
			t.Errorf("%s: %v", name, err)
		}
	}
	o := GatewayOptions{Shape: ShapeSpread, Backend: BackendServer, Duration: time.Second, Users: 50_000, Clients: 4}.withDefaults()
	users := 0
	for _, c := range o.crews(o.Backend) {
		if c.First != users || c.Users%2 != 0 {
			t.Errorf("a crew of %d begins at %d, not %d", c.Users, c.First, users)
		}
		users += c.Users
	}
	if users != o.Users {
		t.Errorf("%d of %d users have a crew", users, o.Users)
	}
}
