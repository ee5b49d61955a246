package bench

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
)

func TestTargetRunsEveryWorkload(t *testing.T) {
	t.Parallel()
	o := TargetOptions{Scale: 0.0005, Executable: buildServer(t), Data: t.TempDir()}
	r, err := Target(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := errors.Join(r.WriteText(&text), r.WriteJSON(io.Discard)); err != nil {
		t.Fatal(err)
	}
	if r.Failed() || len(r.Workloads) != len(o.loads()) || !strings.Contains(text.String(), "a second? Unknown at --scale") {
		t.Errorf(strict.Marker+"got:\n%s", &text)
	}
	for _, w := range r.Workloads {
		// Only the steady state has a number of messages. A stall can leave the others' windows empty.
		if (w.Skipped == "" && w.Limit == "") || (w.Name == loadSteady && w.Metrics["messages"] == 0) {
			t.Errorf("no result: %+v", w)
		}
	}
	if left, err := os.ReadDir(o.Data); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}
}

func TestTargetCleansUpWhenInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	o := TargetOptions{Scale: 0.0005, Executable: buildServer(t), Data: t.TempDir()}
	if _, err := Target(ctx, o); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the cancellation", err)
	}
	if left, err := os.ReadDir(o.Data); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}
}

func TestLimitFollowsTheMeasurements(t *testing.T) {
	for want, m := range map[string]map[string]float64{
		"CPU.":                    {"load_cores": 1.9, "log_write_share": 0.99},
		"log writes.":             {"server_cores": 1, "harness_cores": 0.3, "log_write_share": 0.7, "apply_share": 0.4},
		"the applier.":            {"server_cores": 1.2, "harness_cores": 0.3, "log_write_share": 0.1, "apply_share": 0.8},
		"the generator's thread.": {"server_cores": 0.5, "harness_cores": 0.95, "log_write_share": 0.7},
		"the poller.":             {"server_cores": 1.2, "harness_cores": 0.3, "apply_share": 0.2, "poller_share": 0.9},
		"backpressure.":           {"load_cores": 1, "messages": 1000, "appends_again": 100},
		"waiting for replies":     {"server_cores": 0.2, "harness_cores": 0.1, "log_write_share": 0.1},
	} {
		if got := limitOf(&Report{Machine: Machine{Cores: 2}, Metrics: m}, false); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnswerFollowsTheRates(t *testing.T) {
	for want, rates := range map[string][3]float64{
		"No.": {699_000, 300_000, 245_000},
		"Only without sockets or without a disk, in a burst, before compaction.": {702_000, 300_000, 245_000},
		"Only without sockets or without a disk.":                                {9e5, 300_000, 7e5},
		"Yes, with bulk senders, in a burst, before compaction.":                 {9e5, 7e5, 699_000},
		"Yes, with bulk senders.":                                                {9e5, 7e5, 7e5},
	} {
		r := &Report{Workloads: []Workload{
			{Name: loadBare, Rate: rates[0]}, {Name: loadBulk, Rate: rates[1]}, {Name: loadSteady, Rate: rates[2]},
			{Name: loadPaid, Rate: rates[2]},
		}}
		if got := r.answer(1); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTargetPrintsComputedCaps(t *testing.T) {
	m := map[string]float64{"cpu_us_per_msg": 5}
	addStageCosts(m, map[string]time.Duration{"apply": 2 * time.Second, "poller": time.Second, "merge": time.Second})
	var b strings.Builder
	(&Report{Workloads: []Workload{{Metrics: m}}}).writeWorkloads(&b)
	for _, want := range []string{"(computed, not measured)", "applier 2.50 µs, cap 400,000/s; poller 1.25 µs, cap 800,000/s\n"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in:\n%s", want, &b)
		}
	}
}

func TestEngineBytesHaveAFootnote(t *testing.T) {
	for name, want := range map[string]bool{"disk_bytes_per_msg": false, "engine_bytes_per_msg": true} {
		var b strings.Builder
		(&Report{Workloads: []Workload{{Metrics: map[string]float64{name: 432}}}}).writeWorkloads(&b)
		if text := b.String(); strings.Contains(text, "432*") != want || strings.Contains(text, "\n* ") != want {
			t.Errorf("with %s:\n%s", name, text)
		}
	}
}

func TestEngineSaysWhetherCompressionIsPaid(t *testing.T) {
	for want, messages := range map[string]int{"NOT PAID": 3000, "paid for": 120_000} {
		o := brief(t, SemanticsFull, LocalityHot)
		o.HeadSize, o.Messages, o.ReceiptEvery = 256<<10, messages, 6
		r := runEngine(t, o)
		var text strings.Builder
		if err := r.WriteText(&text); err != nil || !strings.Contains(text.String(), want) {
			t.Errorf("no %q, or %v:\n%s", want, err, &text)
		}
		if marks := r.Metrics["marks_per_msg"]; marks < 0.16 || marks > 0.17 {
			t.Errorf("%.3f receipts per message, want a sixth", marks)
		}
	}
}
