package main

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func commit(t *testing.T, file, text string) {
	t.Helper()
	must(t, writeFile(file, []byte(text)))
	for _, command := range []string{"init -q", "add .", "-c user.name=A -c user.email=a@example.com -c commit.gpgsign=false commit -qm x"} {
		_, err := git(strings.Fields(command)...)
		must(t, err)
	}
}

// newRecorder works in a new repository. The metric n of its measurements a and b counts the commands that have run, and a fails
// while bin/fail exists. The first runs have the given disturbances.
func newRecorder(t *testing.T, disturbances ...disturbance) *recorder {
	t.Chdir(t.TempDir())
	commit(t, ".gitignore", "/bin/")
	const count = "echo >>bin/runs && wc -l <bin/runs"
	n := matching(`(?P<n>\d+)`)
	stop := func() (d disturbance, _ error) {
		if len(disturbances) > 0 {
			d, disturbances = disturbances[0], disturbances[1:]
		}
		return d, nil
	}
	return &recorder{
		table: []measurement{{"a", rateRuns, "test ! -e bin/fail && " + count, n}, {"b", 1, count, n}},
		watch: func() func() (disturbance, error) { return stop },
	}
}

// wantRuns records, and checks n in the stored runs of a and then b.
func wantRuns(t *testing.T, r *recorder, only []string, want ...float64) map[string]result {
	t.Helper()
	_, err := r.record(t.Context(), only)
	must(t, err)
	results, err := readResults(r.workDir(), r.table)
	must(t, err)
	if got := slices.Concat(results["a"].Runs["n"], results["b"].Runs["n"]); !slices.Equal(got, want) {
		t.Fatalf("recorded the runs %v, want %v", got, want)
	}
	return results
}

func wantRefusal(t *testing.T, r *recorder, want error) {
	t.Helper()
	if _, err := r.record(t.Context(), nil); !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func TestRecordingResumes(t *testing.T) {
	r := newRecorder(t)
	must(t, writeFile("bin/fail", nil))
	if results, err := r.record(t.Context(), nil); err == nil || !slices.Equal(r.missing(results), []string{"a"}) {
		t.Fatalf("got %v, and %v are missing; want only a to fail", err, r.missing(results))
	}
	must(t, os.Remove("bin/fail"))
	commit(t, "CHANGELOG.md", "not the product")
	must(t, writeFile("docs/uncommitted.txt", nil))
	if results := wantRuns(t, r, nil, 2, 3, 4, 1); results["a"].origin != results["b"].origin {
		t.Errorf("the results name two origins: %+v", results)
	}
	wantRuns(t, r, []string{"b"}, 2, 3, 4, 5)
	r.table[1].command += " # changed"
	wantRuns(t, r, nil, 2, 3, 4, 6)
}

func TestPagesMayShowTheRecordersOwnMetrics(t *testing.T) {
	r := newRecorder(t)
	r.needed = map[string][]string{"b": {"n", "stolen_cpu_pct"}}
	wantRuns(t, r, []string{"b"}, 1)
	r.needed["b"] = []string{"absent"}
	if _, err := r.record(t.Context(), []string{"b"}); err == nil || !strings.Contains(err.Error(), "no absent") {
		t.Errorf("a run without a needed metric: %v", err)
	}
}

func TestDisturbedRunsAreDiscarded(t *testing.T) {
	busy := disturbance{others: othersMax + 1}
	r := newRecorder(t, disturbance{}, busy, disturbance{stolen: stolenMax + 1}, busy, busy)
	wantRefusal(t, r, errDisturbed)
	wantRuns(t, r, nil, 1, 7, 8, 6)
}

func TestOtherOriginsAreRefused(t *testing.T) {
	r := newRecorder(t)
	b := wantRuns(t, r, []string{"b"}, 1)["b"]
	elsewhere := b
	elsewhere.Machine.Cores++
	must(t, elsewhere.write(recordDir, "b"))
	wantRefusal(t, r, errOtherOrigin)
	must(t, b.write(recordDir, "b"))

	r.table[0].command = "touch main.go"
	wantRefusal(t, r, errDirty) // during a run
	wantRefusal(t, r, errDirty)
	commit(t, "main.go", "")
	wantRefusal(t, r, errOtherOrigin)
}

func TestSmokeRunsJoinNoRecording(t *testing.T) {
	r := newRecorder(t, disturbance{others: 100})
	r.smoke = true
	wantRuns(t, r, nil, 1, 2)
	must(t, os.Rename(smokeDir, recordDir))
	r.smoke = false
	wantRefusal(t, r, errOtherOrigin)
}

func TestUnusableRunsAreRefused(t *testing.T) {
	for output, usable := range map[string]bool{
		`{"params": {"duration_s": 20}, "metrics": {"msgs_per_s": 5}}`: true,
		`{"params": {"duration_s": 19}, "metrics": {"msgs_per_s": 5}}`: false,
		`{"params": {"messages": 100}, "metrics": {"msgs_per_s": 5}}`:  true,
		`{"params": {"messages": 99}, "metrics": {"msgs_per_s": 5}}`:   false,
		`{"params": {"duration_s": 20}}`:                               false,
	} {
		s, err := report([]byte(output))
		must(t, err)
		if err := s.check([]string{"msgs_per_s"}, rateRuns); (err == nil) != usable {
			t.Errorf("%s: got %v", output, err)
		}
	}
}

func TestParsersRefuseFaultyRuns(t *testing.T) {
	for n, present := range map[string]bool{"0": false, "1": true} {
		if _, err := reportWith("cost")([]byte(`{"metrics": {"cost": ` + n + `}}`)); (err == nil) != present {
			t.Errorf("a cost of %s: got %v", n, err)
		}
		if _, err := peerReport([]byte(`{"rows": [{"figures": {"missing": ` + n + `}}]}`)); (err != nil) != present {
			t.Errorf("%s missing messages: got %v", n, err)
		}
	}
}
