package bench

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// buildServer builds the server.
func buildServer(t *testing.T) string {
	t.Helper()
	file, err := server.Binary()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// TestRealServer plays scenarios against the server itself, in a process of its own, one
// after the other on the same folder. The last ones kill it, and have it stand still. All are
// longer than the machine itself stands still.
func TestRealServer(t *testing.T) {
	t.Parallel()
	executable, data := buildServer(t), t.TempDir()
	for _, c := range []struct {
		name, scenario string
	}{
		{"closed", "users: 20\nconversations: [{members: 2, count: 100}]\nin_flight: 8\nwarmup: 300ms\nduration: 3s"},
		{"no receipts", "users: 20\nconversations: [{members: 5, count: 10}]\nrate: 300\nreceipts: false\nwarmup: 0s\nduration: 3s"},
		{"a day", dayOfFourSeconds},
		{"two days with ends", dayOfFourSeconds + "day: 2s\ntroubles: [kill, restart]\ntrouble_every: 600ms"},
		{"a day with a stall", dayOfFourSeconds + "troubles: [stall]\ntrouble_every: 2s"},
	} {
		if !testenv.Long() && c.name != "closed" && c.name != "two days with ends" {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			s, err := ParseScenario([]byte(c.scenario))
			if err != nil {
				t.Fatal(err)
			}
			server, err := StartServer(t.Context(), ServerOptions{Executable: executable, Data: data})
			if err != nil {
				t.Fatal(err)
			}
			profiles := t.TempDir()
			report, err := Run(t.Context(), RunOptions{Server: server, Scenario: s, Profiles: profiles})
			for err == nil && tooShort(s, report) && s.Duration < time.Minute {
				wantNoViolation(t, report)
				s.Duration *= 2
				report, err = Run(t.Context(), RunOptions{Server: server, Scenario: s, Profiles: profiles})
			}
			if err := server.Stop(); err != nil {
				t.Error(err)
			}
			if err != nil {
				t.Fatal(err)
			}
			wantNoViolation(t, report)
			for _, name := range []string{"cpu_us_per_msg", "rss_mb"} {
				if _, ok := report.Metrics[name]; !ok {
					t.Errorf("no %s: %v", name, report.Metrics)
				}
			}
			if _, ok := report.Metrics["availability_pct"]; ok != (s.InFlight == 0) {
				t.Errorf("an availability is of open loops: %v", report.Metrics)
			}
			if tooShort(s, report) {
				t.Errorf("no fault was injected, or the profile has one stage: %v", report.Metrics)
			}
			if s.InFlight > 0 { // else there may be too little to profile
				wantStages(t, report, profiles)
			}
		})
	}
}

// tooShort reports whether a run ended before its first fault, or with too few profile samples, as on a busy machine.
func tooShort(s Scenario, r *Report) bool {
	_, stages := stageCosts(r)
	faults := r.Metrics["kills"] + r.Metrics["restarts"] + r.Metrics["stalls"]
	return len(s.Troubles) > 0 && faults == 0 || s.InFlight > 0 && stages < 2
}

func stageCosts(r *Report) (sum float64, stages int) {
	for name, cost := range r.Metrics {
		if strings.HasPrefix(name, stagePrefix) {
			sum, stages = sum+cost, stages+1
		}
	}
	return sum, stages
}

// wantStages expects the server's time to be told apart, in figures and as a picture.
func wantStages(t *testing.T, r *Report, profiles string) {
	t.Helper()
	sum, stages := stageCosts(r)
	if cost := r.Metrics["cpu_us_per_msg"]; stages < 2 || math.Abs(sum-cost) > cost/100 {
		t.Errorf("%d stages of %.2f µs together, of a message that costs %.2f", stages, sum, cost)
	}
	var page strings.Builder
	if err := r.WriteHTML(&page); err != nil || !strings.Contains(page.String(), "Server CPU profile") {
		t.Errorf("no picture of stacks: %v", err)
	}
	for _, name := range []string{"server.pprof", "harness.pprof"} {
		if f, err := os.Stat(filepath.Join(profiles, name)); err != nil || f.Size() == 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

const dayOfFourSeconds = `
users: 200
connected: 0.3
session: 1s
conversations:
  - {members: 2, count: 300}
  - {members: 10, count: 20}
  - {members: 100, count: 2}
messages: 4
peak: 3
sizes: [40, 300]
files: {share: 0.1, sizes: [100, 20000], fetched: 0.3}
presence: 500ms
warmup: 200ms
duration: 4s
`

// TestRestartThatCrashes has a server that ends with status 1 when it is asked to stop.
func TestRestartThatCrashes(t *testing.T) {
	t.Parallel()
	s, err := startProgram(t.Context(), "sh", "-c", `trap "echo panic >&2; exit 1" TERM; echo listening on http://nowhere; while sleep 0.05; do :; done`)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Restart(t.Context(), syscall.SIGTERM); err == nil || !strings.Contains(err.Error(), "panic") {
		t.Errorf("%v, and then %v", err, s.Stop())
	}
}
