package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stalePages lists the files that differ from what the result files generate.
func stalePages(t *testing.T) (stale []string) {
	t.Helper()
	pages, err := (&recorder{table: measurements}).pages(resultsDir)
	must(t, err)
	for file, text := range pages {
		if read(t, file) != text {
			stale = append(stale, file)
		}
	}
	return stale
}

func TestPagesMatchTheResultFiles(t *testing.T) {
	t.Chdir("../..")
	files, err := os.ReadDir("docs/bench")
	must(t, err)
	for _, file := range files {
		writes := func(m measurement) bool { return m.name+".json" == file.Name() }
		if file.Name() != pendingFile && !slices.ContainsFunc(measurements, writes) {
			t.Errorf("no measurement writes %s; other results belong in bin/results", file.Name())
		}
	}
	if stale := stalePages(t); len(stale) > 0 {
		t.Errorf("%v differ from the result files; edit the templates in bench/benchrecord, and run: make bench-pages", stale)
	}
}

// inventedResults has the model's inputs of the source tree, and the same three values for each metric that the pages show.
func inventedResults(t *testing.T) map[string]result {
	needed, err := neededMetrics()
	must(t, err)
	recorded, err := readResults(filepath.Join("../..", resultsDir), measurements)
	must(t, err)
	recorded["small-server"] = recorded["one-server"] // it has the same metrics, and the small one may be pending
	results := map[string]result{}
	for _, m := range measurements {
		s := sample{metrics: map[string]float64{}}
		for metric, values := range recorded[m.name].Runs {
			if !refusalTotal.MatchString(metric) && !refusalKind.MatchString(metric) {
				s.metrics[metric] = values[0]
			}
		}
		command, runs := m.form(false)
		r := result{Command: command, Runs: map[string][]float64{}}
		for _, value := range []float64{350_400, 12.34, 7001}[:runs] {
			for _, metric := range append(needed[m.name], elapsed) {
				s.metrics[metric] = value
			}
			r.add(s)
		}
		results[m.name] = r
	}
	return results
}

func TestPublishing(t *testing.T) {
	r, results := newRecording(t)
	must(t, r.publish(results))
	readme := read(t, readmeFile)
	want := regexp.MustCompile(`(?s)^Before\n## Results\n\n<!--.* 7,000 \(12–350,000\) .* is 1 % of.*\n\n## After\n$`)
	if stale := stalePages(t); len(stale) > 0 || !want.MatchString(readme) {
		t.Fatalf("%v are stale, and the README is:\n%s", stale, readme)
	}

	sdk := results["sdk"]
	sdk.Runs["msgs_per_s"][2] = 7100
	must(t, sdk.write(resultsDir, "sdk"))
	if stale := stalePages(t); !slices.Contains(stale, readmeFile) || !slices.Contains(stale, benchmarksFile) {
		t.Errorf("after a result has changed, only %v are stale", stale)
	}
	delete(sdk.Runs, "msgs_per_s")
	must(t, sdk.write(resultsDir, "sdk"))
	if err := r.writePages(); err == nil {
		t.Error("pages were written without a metric")
	}
	for _, other := range []origin{{Commit: "other"}, {Smoke: true}} {
		sdk.origin = other
		must(t, sdk.write(resultsDir, "sdk"))
		if err := r.writePages(); !errors.Is(err, errOtherOrigin) {
			t.Errorf("with a result of %+v: got %v", other, err)
		}
	}
}

// newRecording works in a new directory, and returns a complete recording that is not published yet.
func newRecording(t *testing.T) (*recorder, map[string]result) {
	results := inventedResults(t)
	t.Chdir(t.TempDir())
	must(t, writeFile(readmeFile, []byte("Before\n## Results\n\nOld\n\n## After\n")))
	for name, result := range results {
		must(t, result.write(recordDir, name))
	}
	return &recorder{table: measurements}, results
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want %q", err, want)
	}
}

func TestPendingMeasurements(t *testing.T) {
	r, results := newRecording(t)
	must(t, r.publish(results))
	pending := filepath.Join(resultsDir, pendingFile)
	must(t, writeFile(pending, []byte("overload\nsmall-server\n")))
	wantError(t, r.writePages(), "overload needs no recording")

	shown := func() (overload, small bool) {
		return strings.Contains(read(t, benchmarksFile), "\n## Overload\n"), strings.Contains(read(t, capacityFile), "| Peak resident memory |")
	}
	must(t, os.Remove(filepath.Join(resultsDir, "overload.json")))
	must(t, os.Remove(filepath.Join(resultsDir, "small-server.json")))
	must(t, r.writePages())
	if overload, small := shown(); overload || small {
		t.Errorf("without their results, the sections are shown: %v, %v", overload, small)
	}
	must(t, writeFile(pending, []byte("overload\n")))
	wantError(t, r.writePages(), "no recording of small-server")

	must(t, r.publish(results))
	if overload, small := shown(); !overload || !small {
		t.Errorf("after a recording, the sections are shown: %v, %v", overload, small)
	}
}

func TestRefusalsNeedACause(t *testing.T) {
	r, results := newRecording(t)
	publishWith := func(metric string, values ...float64) error {
		results["room"].Runs[metric] = values
		must(t, results["room"].write(recordDir, "room"))
		return r.publish(results)
	}
	wantError(t, publishWith("refused", 0, 1200, 34), "room has 1234 refusals without a request")
	wantError(t, publishWith("cause_session_closed", 1234), "room has 1234 refusals without a request")
	must(t, publishWith("cause_send_slow_mode", 1200, 34))
	if page := read(t, benchmarksFile); !strings.Contains(page, "exceed it | room: 1,234 `send_slow_mode` |") {
		t.Errorf("the page lacks the cause:\n%s", page)
	}
	wantError(t, publishWith("cause_send_unavailable", 1), "room has 1 refusals send_unavailable")
}

func TestTheTemplateHasEverySectionThatIsLinked(t *testing.T) {
	_, page, err := new(view).render()
	must(t, err)
	headings := strings.NewReplacer(" ", "-", ",", "").Replace(strings.ToLower(page))
	links, err := git("-C", "../..", "grep", "-ohE", `benchmarks\.md#[a-z0-9-]+`, "--", "*.md", "*.tmpl")
	must(t, err)
	for link := range strings.FieldsSeq(links) {
		if _, anchor, _ := strings.Cut(link, "#"); !strings.Contains(headings, "#-"+anchor+"\n") {
			t.Errorf("the manual links to %s, which bench/benchrecord/benchmarks.tmpl lacks", link)
		}
	}
}
