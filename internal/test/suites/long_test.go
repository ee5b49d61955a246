package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func at(commit string) func() string { return func() string { return commit } }

func TestLongRunsInPieces(t *testing.T) {
	for _, name := range []string{"PARLEY_SEED", "PARLEY_SEEDS", "PARLEY_SHARDS"} {
		t.Setenv(name, "")
	}
	synctest.Test(t, func(t *testing.T) {
		h := history(t.TempDir())
		takes := map[string]time.Duration{"a": 10 * time.Minute, "b/1": 15 * time.Minute, "c": time.Minute}
		for _, step := range []struct {
			why, commit string
			limit       time.Duration
			fails, want string
		}{
			{"no row starts after the deadline", "1", 20 * time.Minute, "", "a b/1"},
			{"the next run continues", "1", time.Hour, "", "c"},
			{"nothing is left", "1", time.Hour, "", ""},
			{"a row that does not fit is left out", "2", 20 * time.Minute, "", "a c"},
			{"the stalest comes first", "3", time.Hour, "c", "b/1 a c"},
			{"a failure cancels an earlier pass", "2", time.Hour, "", "b/1 a c"},
			{"uncommitted changes", "2-dirty", time.Hour, "", "b/1 a c"},
			{"other uncommitted changes", "2-dirty", time.Hour, "", "b/1 a c"},
		} {
			rows := []row{{name: "a"}, {name: "b/1"}, {name: "c"}}
			sortStalestFirst(rows, h)
			var ran []string
			results := runRows(notPassedAt(step.commit, rows, h), h, at(step.commit), time.Now().Add(step.limit), func(r row) result {
				ran = append(ran, r.name)
				time.Sleep(takes[r.name])
				if r.name == step.fails {
					return result{name: r.name, err: errors.New("failed")}
				}
				return result{name: r.name, wall: takes[r.name]}
			})
			if got := strings.Join(ran, " "); got != step.want || strings.Join(failures(results), " ") != step.fails {
				t.Errorf("%s: ran %q with the failures %q, want %q and %q", step.why, got, failures(results), step.want, step.fails)
			}
		}
	})
}

func TestResizedRowIsNotRecorded(t *testing.T) {
	t.Setenv("SEEDS", "1")
	h := history(t.TempDir())
	runRows([]row{{name: "a", command: "sim ${SEEDS:-4000}"}}, h, at("1"), time.Time{}, func(row) result { return result{} })
	if got := h.read("a"); got.Commit != "" {
		t.Errorf("recorded %+v", got)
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
	t.Chdir("../../..")
	rows, err := allRows()
	if err != nil {
		t.Fatal(err)
	}
	goTest, testName := regexp.MustCompile(`go test.* \./(\S+) .*-run (\S+)`), regexp.MustCompile(`Test\w*`)
	for _, r := range rows {
		match := goTest.FindStringSubmatch(r.command)
		if match == nil {
			continue
		}
		sources := readAll(t, match[1]+"/*_test.go")
		for _, name := range testName.FindAllString(match[2], -1) {
			if !strings.Contains(sources, "\nfunc "+name) {
				t.Errorf("row %s: %s has no %s", r.name, match[1], name)
			}
		}
	}
}

func TestMakeTargets(t *testing.T) {
	t.Chdir("../../..")
	rows, err := allRows()
	if err != nil {
		t.Fatal(err)
	}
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
