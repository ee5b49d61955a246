package bench

import (
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
)

// brief is a run of a few thousand messages.
func brief(t *testing.T, semantics, locality string) EngineOptions {
	t.Helper()
	o := EngineOptions{
		Semantics: semantics, Locality: locality, Conversations: 500, Messages: 6000, Batch: 64, InFlight: 8,
		AtOnce: 0.5, Late: 30 * time.Millisecond, HeadSize: 1 << 20, Seed: 1, Bodies: 5000,
	}
	if locality == LocalityHuman {
		o.Conversations, o.OnDisk, o.Bursts = 0, 2000, 300
	}
	return o
}

func runEngine(t *testing.T, o EngineOptions) *Report {
	t.Helper()
	r, err := Engine(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() {
		t.Errorf(strict.Marker+"%d violations: %v", int(r.Metrics["violations"]), r.Violations)
	}
	return r
}

// TestEngineLoads runs every kind of load for a moment: what is acknowledged is
// there, once and in order.
func TestEngineLoads(t *testing.T) {
	for _, semantics := range []string{SemanticsFull, SemanticsLog} {
		for _, locality := range []string{LocalityHot, LocalityUniform, LocalityHuman, LocalityOne} {
			t.Run(semantics+" "+locality, func(t *testing.T) {
				o := brief(t, semantics, locality)
				r := runEngine(t, o)
				if got := r.Metrics["messages"]; got < float64(o.Messages)*0.99-64 || got > float64(o.Messages) {
					t.Errorf("%.0f messages of %d", got, o.Messages)
				}
				if marks := r.Metrics["marks_per_msg"]; semantics == SemanticsFull && (marks < 1.1 || marks > 2.5) {
					t.Errorf("%.2f marks a message", marks)
				}
			})
		}
	}
}

// TestEngineReport holds the names that programs read.
func TestEngineReport(t *testing.T) {
	o := brief(t, SemanticsFull, LocalityHot)
	o.Messages, o.Duration = 0, 300*time.Millisecond
	r := runEngine(t, o)
	for _, name := range []string{
		"messages", "msgs_per_s", "load_msgs_per_s", "drain_s", "cpu_us_per_msg", "ack_ms_p50", "ack_ms_p99", "ack_ms_p999",
		"write_amplification", "rss_mb", "allocs_per_msg", "gc_pause_ms_p99", "marks_per_msg", "flushes", "violations",
	} {
		if _, ok := r.Metrics[name]; !ok {
			t.Errorf("no metric %s", name)
		}
	}
	var text strings.Builder
	if err := r.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{"messages/s, drain included", "semantics full", "locality hot", "0 violations"} {
		if !strings.Contains(text.String(), word) {
			t.Errorf("no %q in:\n%s", word, text.String())
		}
	}
}

// TestSteadiness compares the end of a load with its beginning.
func TestSteadiness(t *testing.T) {
	m := map[string]float64{}
	series := []Interval{{At: 10, Messages: 100}, {At: 20, Messages: 500}, {At: 30, Messages: 80}}
	if addSteadiness(m, series); len(m) > 0 {
		t.Errorf("of three intervals: %v", m)
	}
	if addSteadiness(m, append(series, Interval{At: 40, Messages: 220})); m["last_to_first"] != 0.5 {
		t.Errorf("%v, want a half", m)
	}
}

// TestEngineReads reads from wherever messages are.
func TestEngineReads(t *testing.T) {
	o := brief(t, SemanticsFull, LocalityHot)
	o.Messages = 12_000
	r, err := EngineReads(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() {
		t.Errorf(strict.Marker+"%v", r.Violations)
	}
	for _, name := range []string{"head", "merged", "unmerged"} {
		if r.Metrics["reads_"+name] < 1 || r.Metrics["read_us_"+name+"_p50"] <= 0 {
			t.Errorf("%s: %v", name, r.Metrics)
		}
	}
}
