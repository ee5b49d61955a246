package main

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var openOnce = sync.OnceValues(func() (*repository, error) { return openRepository() })

// thisRepository changes to the root of the repository.
func thisRepository(t *testing.T) *repository {
	t.Chdir("../../..")
	repo, err := openOnce()
	if err != nil {
		t.Fatal(err)
	}
	return repo
}

func TestChangesSelectSuites(t *testing.T) {
	suites, err := thisRepository(t).allSuites()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ file, runs, skips string }{
		{"wal/deleted.go", "wal race:wal engine node internal/test/crashtest web-test vet lint-go", "wire gateway web-check"},
		{"wal/new_test.go", "wal race:wal vet lint-go", "engine node internal/test/compat internal/test/crashtest web-test"},
		{"wal/testdata/golden", "wal", "gateway lint-go"},
		{"client/e2ee/new_test.go", "client/e2ee", "client go-scenarios"},
		{"internal/test/goactor/main.go", "go-scenarios internal/test/e2eetest", "js-test node"},
		{"internal/mls/mls.wasm", "internal/mls client/e2ee kotlin-test js-test", "wal"},
		{"docs/reference/protocol.md", "internal/test/repository wire site", "wal engine web-test lint-go react-test internal/test/compat"},
		{"docs/reference/protocol-sync.md", "wire internal/chat", "node"},
		{"docs/start/quickstart.md", "cmd/parley js-test/quickstart", "wal kotlin-test js-test/outbox"},
		{"docs/start/live-stream.md", "react-test/room", "react-test/design"},
		{"docs/start/one-page.md", "server-sdks-test/one-page server-sdks-test/package-page site", "js-test node"},
		{"docs/start/minimal-client.md", "js-test/minimal-client js-test/k6-script site", "js-test/outbox server-sdks-test"},
		{"docs/features/messages.md", "manual-examples", "node js-test"},
		{"clients/js/src/index.ts", "js-test web-check kotlin-test internal/test/e2eetest lint-js", "wal engine vet"},
		{"clients/js/test/outbox.test.ts", "js-test/outbox js-types lint-js", "js-test/resend kotlin-test web-test web-check"},
		{"clients/react/src/index.ts", "react-test web-check released-exports", "js-test kotlin-test internal/test/crashtest"},
		{"web/dist/index.html", "web-test web-check web bundle:node", "node react-test js-test kotlin-test cmd/parley internal/test/crashtest"},
		{"web/test/chat.test.mjs", "web-test", "react-test web-check server-sdks-test"},
		{"web/test/server.mjs", "web-test react-test/design server-sdks-test manual-examples", "kotlin-test"},
		{"clients/react-native/test/app.test.mjs", "react-native-test", "react-test kotlin-test"},
		{"tools/go.mod", "internal/test/compat", "node"},
		{"scripts/rest.sh", "rest-check", "wal node web-test js-test"},
		{"scripts/released.sh", "internal/test/clustertest", "wal web-test"},
		{"scripts/unlinted.txt", "lint-go lint-js", "wal web-test"},
		{"scripts/tools.sh", "wal web-test", ""},
		{"go.mod", "wal web-test web-check", ""},
	} {
		runs := func(name string) bool {
			if !slices.ContainsFunc(suites, func(s suite) bool { return s.selectedBy(name) }) {
				t.Errorf("no suite is named %s", name)
			}
			return slices.ContainsFunc(suites, func(s suite) bool { return s.selectedBy(name) && s.inputs.include(c.file) })
		}
		for name := range strings.FieldsSeq(c.runs) {
			if !runs(name) {
				t.Errorf("a change of %s does not run %s", c.file, name)
			}
		}
		for name := range strings.FieldsSeq(c.skips) {
			if runs(name) {
				t.Errorf("a change of %s runs %s", c.file, name)
			}
		}
	}
	binaries := map[string]string{}
	for _, s := range suites {
		if other := binaries[s.binary()]; s.dir != "" && other != "" && other != s.dir {
			t.Errorf("%s and %s share the binary %s", s.name, other, s.binary())
		}
		if s.dir != "" {
			binaries[s.binary()] = s.dir
		}
	}
}

// An input that was renamed would silently stop making its suite due.
func TestInputsInTheTablesExist(t *testing.T) {
	var names []string
	for _, r := range tableRows(t) {
		names = append(names, r.paths...)
	}
	for _, target := range targets {
		names = append(names, target.inputs...)
	}
	for _, b := range builds {
		names = append(names, b.inputs...)
	}
	for _, inputs := range unnamedInputs {
		names = append(names, inputs...)
	}
	repo, _ := openOnce()
	files := slices.Collect(maps.Keys(repo.files))
	for _, name := range slices.Concat(names, pinnedVersions) {
		isPattern := strings.Contains(name, "*") && slices.ContainsFunc(files, func(file string) bool { return matchesFile(name, file) })
		exists := repo.files[name] || repo.directories[strings.TrimPrefix(name, "./")] || buildOf(name) != ""
		if !isPattern && !exists && name != product {
			t.Errorf("a table names the input %s, which does not exist", name)
		}
	}
}

func TestChangedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	script := `git init -q . && echo a >kept && echo b >edited && echo c >moved && echo ignored >.gitignore && git add . &&
		git config user.name test && git config user.email test@example.com && git config commit.gpgsign false && git commit -qm first &&
		git checkout -qb ahead && echo more >>kept && git commit -qam second && git checkout -q - &&
		echo more >>edited && git mv moved renamed && touch 'new é.go' ignored`
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	got, err := changedFiles("ahead")
	if want := []string{"edited", "moved", "renamed", "new é.go"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := changedFiles("nowhere"); err == nil || !strings.Contains(err.Error(), `"nowhere" is not a commit`) {
		t.Errorf("an unknown commit: %v", err)
	}
}

func TestLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		suites := slices.Concat(slices.Repeat([]suite{{lane: compute}}, 8), slices.Repeat([]suite{{lane: realClock}}, 6))
		var (
			mu            sync.Mutex
			running, most [2]int
			foreground    int
		)
		results := runLanes(suites, 2, func(s suite, background bool) result {
			mu.Lock()
			running[s.lane]++
			most[s.lane] = max(most[s.lane], running[s.lane])
			if running[realClock] > 0 && running[compute] > 1 {
				t.Errorf("%d compute suites run beside the real-clock lane", running[compute])
			}
			if s.lane == realClock && background {
				t.Error("a real-clock suite runs in the background")
			}
			if s.lane == compute && !background {
				foreground++
			}
			mu.Unlock()
			time.Sleep([]time.Duration{realClock: 10 * time.Second, compute: 7 * time.Second}[s.lane])
			mu.Lock()
			defer mu.Unlock()
			running[s.lane]--
			return result{}
		})
		// The real-clock lane ends after 20 s, when three compute suites have started.
		if len(results) != len(suites) || most != [2]int{3, 2} || foreground != 5 {
			t.Errorf("%d results, at most %v at once, %d compute suites in the foreground", len(results), most, foreground)
		}
	})
}

func TestRealClockLaneTakesOverIdleCPUs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		runLanes(make([]suite, 10), 2, func(suite, bool) result {
			time.Sleep(time.Second)
			return result{}
		})
		if took := time.Since(start); took != 2*time.Second {
			t.Errorf("ten suites of a second took %v, want five at a time", took)
		}
	})
}

func TestFailureIsReported(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		t.Fatal(err)
	}
	output := "=== RUN   TestA\n=== RUN   TestB/sub\nthe cause\n=== NAME  TestA\nquiet\n--- PASS: TestA (1s)\n--- FAIL: TestB (1s)\n"
	results := []result{
		measure("good", exec.Command("echo", "quiet")),
		measure("a/bad", exec.Command("sh", "-c", `printf %s "$0" >&2; exit 3`, output), exec.Command("touch", "later")),
	}
	var text strings.Builder
	if err := conclude(&text, results, 2, time.Minute, ""); err == nil || !strings.Contains(err.Error(), "a/bad") {
		t.Errorf("the error is %v", err)
	}
	got := text.String()
	log := filepath.Join(logDir, "a-bad.log")
	for _, want := range []string{"good\n", "a/bad: exit status 3", log, "the cause\n--- FAIL: TestB", "\n1 passed, 1 failed, 2 skipped\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
	if strings.Contains(got, "quiet") || strings.Contains(got, "=== RUN") {
		t.Errorf("the report has more than the failure:\n%s", got)
	}
	if _, err := os.Stat("later"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a command ran after the failure: %v", err)
	}
}

func TestFailedAssertionComesLast(t *testing.T) {
	const (
		failure = "    a_test.go:1: wrong:\n        result\n"
		logs    = "    process.go:80: end of the log of server :\n        started\n        \n"
		output  = "=== RUN   TestA/bad\n" + failure + "=== NAME  TestA/good\n    a_test.go:2: a step\n=== NAME  TestA\n" + logs +
			"--- FAIL: TestA (1s)\n    --- PASS: TestA/good (1s)\n    --- FAIL: TestA/bad (1s)\n"
		want = logs + failure + "--- FAIL: TestA (1s)\n    --- FAIL: TestA/bad (1s)\n"
	)
	if got := processLogsFirst(withoutPassedTests(output)); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
