package main

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeRunner runs rows on a tree that the test edits.
func fakeRunner(t *testing.T, files *tree, execute func(row) result) *rowRunner {
	return &rowRunner{execute: execute, memory: &memory{
		history: history(t.TempDir()), commit: "1", tree: slices.Clone(*files),
		readTree: func(tree) (tree, error) { return slices.Clone(*files), nil },
	}}
}

func clearSizes(t *testing.T) {
	for name := (row{}).changedBy(); name != ""; name = (row{}).changedBy() {
		t.Setenv(name, "")
	}
}

func TestReleaseCheckRunsWhatIsDue(t *testing.T) {
	clearSizes(t)
	synctest.Test(t, func(t *testing.T) {
		files := tree{{name: "a"}, {name: "b"}, {name: "c"}, {name: "manual"}}
		edit := func(names string) {
			for i, f := range files {
				if slices.Contains(strings.Fields(names), f.name) {
					files[i].sum[0]++
				}
			}
		}
		var rows []row
		for _, name := range []string{"a", "b", "c"} {
			rows = append(rows, row{name: name, inputs: &inputs{files: map[string]bool{name: true}}})
		}
		takes := map[string]time.Duration{"a": 10 * time.Minute, "b": 15 * time.Minute, "c": time.Minute}
		run := fakeRunner(t, &files, nil)
		for _, step := range []struct {
			why, before, during, fails, want string
			limit                            time.Duration
			complete                         bool
		}{
			{why: "no row starts after the deadline", limit: 20 * time.Minute, want: "a b"},
			{why: "the next run continues", want: "c", complete: true},
			{why: "a file that is no input", before: "manual", complete: true},
			{why: "a row that does not fit is left out", before: "a b c", limit: 20 * time.Minute, want: "a c"},
			{why: "a failure", fails: "b", want: "b"},
			{why: "an edit while the row runs", during: "b", want: "b"},
			{why: "an edit for a row that has passed", during: "a", want: "b"},
			{why: "the rest", want: "a", complete: true},
		} {
			edit(step.before)
			var ran []string
			run.tree, run.deadline = slices.Clone(files), time.Now().Add(cmp.Or(step.limit, time.Hour))
			run.execute = func(r row) result {
				ran = append(ran, r.name)
				edit(step.during)
				time.Sleep(takes[r.name])
				if r.name == step.fails {
					return result{name: r.name, err: errors.New("failed")}
				}
				return result{name: r.name, wall: takes[r.name]}
			}
			results := run.all(run.due(rows), 1)
			if got := strings.Join(ran, " "); got != step.want || strings.Join(failures(results), " ") != step.fails {
				t.Errorf("%s: ran %q with the failures %q, want %q and %q", step.why, got, failures(results), step.want, step.fails)
			}
			if err := run.checkNoneDue(rows); (err == nil) != step.complete {
				t.Errorf("%s: the check ended with %v", step.why, err)
			}
		}
		sortStalestFirst(rows, run.history)
		if got := rows[0].name + rows[1].name + rows[2].name; got != "cba" {
			t.Errorf("the stalest first: %s", got)
		}
	})
}

func TestRebuildRunsBesideNoReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, sdk := time.Now(), &inputs{directories: map[string]bool{"clients/js": true}}
		run := fakeRunner(t, new(tree), func(r row) result {
			time.Sleep(time.Minute)
			return result{name: r.name, wall: time.Since(start)}
		})
		rows := []row{
			{name: "1a", inputs: sdk}, {name: "2a", inputs: sdk, rebuilds: true},
			{name: "1b", inputs: newInputs()}, {name: "1c", inputs: sdk},
		}
		for _, r := range run.all(rows, 3) {
			if want := time.Duration(r.name[0]-'0') * time.Minute; r.wall != want {
				t.Errorf("%s ended after %v, want %v", r.name, r.wall, want)
			}
		}
	})
}

func TestSeedIsNewUnlessItFailed(t *testing.T) {
	clearSizes(t)
	var seeds []string
	run := fakeRunner(t, new(tree), func(r row) result {
		seeds = append(seeds, r.command)
		if len(seeds) == 1 {
			return result{err: errors.New("failed")}
		}
		return result{}
	})
	for range 3 {
		run.one(row{name: "a", command: "$FIRST_SEED", inputs: newInputs()})
	}
	if seeds[0] != seeds[1] || seeds[1] == seeds[2] {
		t.Errorf("seeds of a failure and two passes: %q", seeds)
	}
}

func TestDigestFollowsTheWorkingTree(t *testing.T) {
	t.Chdir(t.TempDir())
	before := ""
	for _, step := range []struct {
		command string
		changes bool
	}{
		{"git init -q && mkdir in && echo 1 >'in/größe 1'", true},
		{"git add . && echo 1 >inside", false},
		{"echo 2 >'in/größe 1'", true},
		{"mv in/g* in/b", true},
		{"chmod +x in/b", true},
		{"git add . && touch in/b", false},
		{"rm in/b", true},
	} {
		_, err := output("sh", "-c", step.command)
		files, treeErr := readTree(nil)
		after := files.only(&inputs{directories: map[string]bool{"in": true}}).digest("")
		if err := errors.Join(err, treeErr); err != nil || (after != before) != step.changes {
			t.Errorf("%s: changed the digest: %t, want %t; %v", step.command, after != before, step.changes, err)
		}
		before = after
	}
}

func TestResizedRowIsNotRecorded(t *testing.T) {
	t.Setenv("SEEDS", "1")
	run := fakeRunner(t, new(tree), func(row) result { return result{} })
	run.one(row{name: "a", command: "sim ${SEEDS:-4000}"})
	if got := run.history.read("a"); got.Commit != "" {
		t.Errorf("recorded %+v", got)
	}
}

var expandOnce = sync.OnceValues(func() ([]row, error) {
	repo, _ := openOnce()
	return repo.allRows()
})

// tableRows changes to the root of the repository, and returns all rows.
func tableRows(t *testing.T) []row {
	thisRepository(t)
	rows, err := expandOnce()
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

func TestInputsOfRows(t *testing.T) {
	rows := tableRows(t)
	for _, c := range []struct{ file, affects, spares string }{
		{"wal/recover.go", "cluster-recovery messenger/1 race/logs scenarios dist-check", "mls-check site-search"},
		{"docs/internals/testing.md", "site-search", "cluster-recovery messenger/1 race/node scenarios dist-check"},
		{"docs/operate/recovery.md", "cluster-recovery", "messenger/1"},
		{"clients/js/src/client.ts", "released-clients scenarios long/swift-test cluster-balancer", "race/logs"},
		{"scripts/released.sh", "rolling-upgrade released-clients", "scenarios"},
		{"deploy/helm/parley/values.yaml", "chart-pods chart-test dist-check", "race/chat"},
		{"internal/test/clustertest/faults_linux_test.go", "race/faults", "scenarios long/swift-test"},
		{"web/dist/index.html", "messenger/1 three-browsers calls/browsers dist-check", "cluster-recovery scenarios long/kotlin-test"},
		{"docs/sdk/android.md", "long/kotlin-test", "long/swift-test"},
		{"docs/sdk/ios.md", "long/swift-test", "long/kotlin-test"},
		{"docs/sdk/react-native.md", "long/react-native-test", "long/react-test"},
	} {
		for want, names := range map[bool]string{true: c.affects, false: c.spares} {
			for name := range strings.FieldsSeq(names) {
				if got := selectRows(rows, name)[0].inputs.include(c.file); got != want {
					t.Errorf("%s is an input of %s: %t, want %t", c.file, name, got, want)
				}
			}
		}
	}
}

func TestFewRowsAreDueAfterASmallChange(t *testing.T) {
	rows := rowsIn(releaseForm, tableRows(t))
	for change, most := range map[string]int{"clients/react/src/index.ts web/dist/index.html": 25, "web/test/rooms.test.mjs": 2} {
		var due []string
		for _, r := range rows {
			if slices.ContainsFunc(strings.Fields(change), r.inputs.include) {
				due = append(due, r.name)
			}
		}
		if len(due) == 0 || len(due) > most {
			t.Errorf("after a change of %s, want 1 to %d rows due, got %q", change, most, due)
		}
	}
}

func readAll(t *testing.T, patterns ...string) string {
	t.Helper()
	var all strings.Builder
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			all.Write(text)
		}
	}
	return all.String()
}

// A row whose test was renamed would pass without running anything.
func TestRowsNameExistingTests(t *testing.T) {
	testName := regexp.MustCompile(`Test\w*`)
	for _, r := range tableRows(t) {
		if strings.Contains(r.command, "^()$") {
			t.Errorf("row %s has no test", r.name)
		}
		if r.dir == "" {
			continue
		}
		sources := readAll(t, r.dir+"/*_test.go")
		for _, name := range testName.FindAllString(r.tests+" "+r.command, -1) {
			if !strings.Contains(sources, "\nfunc "+name) {
				t.Errorf("row %s: %s has no %s", r.name, r.dir, name)
			}
		}
	}
}

func TestMakeTargets(t *testing.T) {
	rows := tableRows(t)
	makefiles := readAll(t, "Makefile", "scripts/*.mk")
	isTarget := func(name string) bool { return strings.Contains(makefiles, "\n"+name+":") }
	manual := readAll(t, "README.md", "CONTRIBUTING.md", "docs/*/*.md")
	for _, match := range regexp.MustCompile("`make ([a-z][a-z0-9/.-]*)[ `]").FindAllStringSubmatch(manual, -1) {
		if name := match[1]; !isTarget(name) && len(selectRows(rows, name)) == 0 {
			t.Errorf("the manual mentions make %s, which is neither a target nor a row", name)
		}
	}
	for i, r := range rows {
		group, _, _ := strings.Cut(r.name, "/")
		if _, err := os.Stat(group); err == nil || isTarget(group) {
			t.Errorf("make cannot reach the row %s, because %s is a file or a target", r.name, group)
		}
		if slices.ContainsFunc(rows[:i], func(other row) bool { return other.name == r.name }) {
			t.Errorf("two rows are named %s", r.name)
		}
	}
	help, err := output("make", "--no-print-directory", "help")
	if lines := strings.Count(help, "\n"); err != nil || lines > 50 {
		t.Errorf("make help has %d lines, want at most 50: %v", lines, err)
	}
}
