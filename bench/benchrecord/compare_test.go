package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// compared is what benchstat wrote of four runs each.
const compared = `,old,,new,,,
,sec/op,CI,sec/op,CI,vs base,P
Engine,2.015e-06,∞,1.915e-06,∞,-14.96%,p=0.029 n=4
Sync,2.0315e-06,∞,2.9315e-06,∞,~,p=0.343 n=4
geomean,2.023e-06,,1.923e-06,,+24.94%,

,old,,new,,,
,cpu-sec/op,CI,cpu-sec/op,CI,vs base,P
Engine,5.015e-06,∞,6.015e-06,∞,+19.94%,p=0.029 n=4
Peak,5.015e-06,∞,5.115e-06,∞,+1.99%,p=0.029 n=4
`

func TestOnlySignificantRegressionsCount(t *testing.T) {
	worse, err := regressions(compared, 5)
	if err != nil || !slices.Equal(worse, []string{"Engine (+19.94% in cpu-sec/op)"}) {
		t.Errorf("%q, %v", worse, err)
	}
	if worse, err := regressions(compared, 1); err != nil || len(worse) != 2 {
		t.Errorf("above 1 %%: %q, %v", worse, err)
	}
	if _, err := regressions("", 5); err == nil {
		t.Error("an empty table has no regression")
	}
}

// fakeBuilds writes two programs that print the given metrics as parley does, and that log the order of their runs.
func fakeBuilds(t *testing.T, oldMetrics, newMetrics string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for build, metrics := range map[string]string{"old": oldMetrics, "new": newMetrics} {
		must(t, writeFile(buildFile(build), fmt.Appendf(nil, "#!/bin/sh\necho %s >>order\necho '{\"metrics\": {%s}}'\n", build, metrics)))
		must(t, os.Chmod(buildFile(build), 0o755))
	}
}

func TestBuildsTakeTurns(t *testing.T) {
	fakeBuilds(t, `"msgs_per_s": 500000, "cpu_us_per_msg": 8.5`, `"msgs_per_s": 250000, "cpu_us_per_msg": 9`)
	must(t, comparison{rounds: 2, only: []string{"Peak"}}.measure(t.Context()))
	for file, want := range map[string]string{
		"order":          "old\nnew\nnew\nold\n",
		linesFile("old"): strings.Repeat("BenchmarkPeak 1 2000 ns/op 8500 cpu-ns/op\n", 2),
		linesFile("new"): strings.Repeat("BenchmarkPeak 1 4000 ns/op 9000 cpu-ns/op\n", 2),
	} {
		if got := read(t, file); got != want {
			t.Errorf("%s has %q, want %q", file, got, want)
		}
	}
}

func TestUnusableComparisonsAreRefused(t *testing.T) {
	fakeBuilds(t, `"msgs_per_s": 1`, `"msgs_per_s": 1`)
	for want, err := range map[string]error{
		"cpu_us_per_msg is zero or missing": comparison{rounds: 1, only: []string{"Peak"}}.measure(t.Context()),
		"needs at least 4":                  comparison{rounds: 3}.run(t.Context()),
		`no benchmark is named "Paek"`:      comparison{rounds: 4, only: []string{"Paek"}}.run(t.Context()),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
