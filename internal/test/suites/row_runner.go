package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// rowMax is how long a row should take at most. A slower one is reported and does not fail, since machines differ.
const rowMax = 20 * time.Minute

// timeoutVariables do not make a row due, so that one slow row can get more time without costing the others' hours.
var timeoutVariables = []string{"PARLEY_TIMEOUT_FACTOR", "PARLEY_PATIENCE"}

// A rowRunner runs rows, and records their outcomes.
type rowRunner struct {
	*memory
	deadline time.Time // zero without a limit
	seed     string    // the caller's FIRST_SEED

	execute func(row) result
}

func newRowRunner(limit string) (*rowRunner, error) {
	run := &rowRunner{seed: os.Getenv("FIRST_SEED")}
	if limit != "" {
		d, err := time.ParseDuration(limit)
		if err != nil || d <= 0 {
			return nil, fmt.Errorf("FOR is %q; it must be a positive duration, such as 30m or 2h", limit)
		}
		run.deadline = time.Now().Add(d)
	}
	if _, err := strconv.ParseUint(cmp.Or(run.seed, "1"), 10, 63); err != nil {
		return nil, fmt.Errorf("FIRST_SEED is %q; it must be a whole number", run.seed)
	}
	var err error
	run.memory, err = openMemory()
	run.environment = describeEnvironment(timeoutVariables...)
	return run, err
}

func (run *rowRunner) due(rows []row) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !run.isDue(r.check()) })
}

// checkNoneDue fails if a time limit, a variable or an edit during the run has left rows due.
func (run *rowRunner) checkNoneDue(rows []row) (err error) {
	run.tree, err = run.readTree(run.tree)
	if due := run.due(rows); err == nil && len(due) > 0 {
		return fmt.Errorf("%d of %d rows are still due; run make release-check again", len(due), len(rows))
	}
	return err
}

func (run *rowRunner) list(rows []row) {
	for _, r := range rows {
		last, state := run.history.read(r.name), "never passed"
		if last.Commit != "" {
			state = fmt.Sprintf("passed at %s on %s, in %v", last.Commit, last.Time.Format(time.DateOnly), last.Wall.Round(time.Second))
		}
		if last.Failure != "" {
			state += "; the last run FAILED"
		}
		due := ""
		if r.form == releaseForm && run.isDue(r.check()) {
			due = "due"
		}
		fmt.Printf("%-52s %-3s  %s\n", r.name, due, state)
	}
}

// all starts rows in order, up to jobs at once. If there is a deadline, it leaves out the rows that would end after it,
// going by their last duration. It never interrupts a row.
func (run *rowRunner) all(rows []row, jobs int) []result {
	var (
		results []result
		running []row
		waiting = slices.Clone(rows)
		done    = make(chan result)
	)
	for len(waiting)+len(running) > 0 {
		next := slices.IndexFunc(waiting, func(r row) bool { return !slices.ContainsFunc(running, r.conflicts) })
		if next < 0 || len(running) == jobs {
			ended := <-done
			i := slices.IndexFunc(running, func(r row) bool { return r.name == ended.name })
			running, results = slices.Delete(running, i, i+1), append(results, ended)
			continue
		}
		r := waiting[next]
		waiting = slices.Delete(waiting, next, next+1)
		if run.deadline.IsZero() || time.Until(run.deadline) > run.history.read(r.name).Wall {
			running = append(running, r)
			go func() { done <- run.one(r) }()
		}
	}
	return results
}

func (run *rowRunner) one(r row) result {
	last, seeded, seed := run.history.read(r.name), r, ""
	if strings.Contains(r.command, "$FIRST_SEED") {
		seed = run.firstSeed(last)
		seeded.command = strings.ReplaceAll(r.command, "$FIRST_SEED", seed)
	}
	outcome := run.execute(seeded)
	if outcome.err != nil && seed != "" {
		outcome.err = fmt.Errorf("%w with FIRST_SEED=%s", outcome.err, seed)
	}
	if variable := r.changedBy(); variable != "" {
		fmt.Printf("This run of %s is not recorded, because %s is set.\n", r.name, variable)
		return outcome
	}
	if outcome.wall > rowMax {
		fmt.Printf("%s took more than %v. Unless this machine is slow, split the row.\n", r.name, rowMax)
	}
	outcome.seed = seed
	outcome.err = cmp.Or(outcome.err, run.remember(r.check(), outcome))
	return outcome
}

// firstSeed returns a new seed, but repeats one that has failed, so that luck cannot hide the fault.
func (run *rowRunner) firstSeed(last record) string {
	if last.Failure != "" && last.Seed != "" {
		return cmp.Or(run.seed, last.Seed)
	}
	return cmp.Or(run.seed, fmt.Sprint(1+rand.IntN(1_000_000_000)))
}

func executeRow(r row, show bool) result {
	server, err := filepath.Abs("bin/parley")
	if err != nil {
		return result{name: r.name, err: err}
	}
	fmt.Printf("run    %s: %s\n", r.name, withSizes(r.command))
	cmd := exec.Command("bash", "-ec", r.command)
	cmd.Env = append(cmd.Environ(), requireTools, "PARLEY_TEST_BINARY="+server)
	if show {
		cmd = shown(cmd)
	}
	outcome := runLogged(r.name, cmd)
	if outcome.err == nil && len(r.goTests) > 0 {
		outcome.err = checkNoneSkipped(outcome.logFile())
	}
	return outcome.announce()
}

var skippedTest = regexp.MustCompile(`--- SKIP: \S+|no tests to run`)

// checkNoneSkipped fails a row that left out a test, because nothing else would run it.
func checkNoneSkipped(logFile string) error {
	log, err := os.ReadFile(logFile)
	if skip := skippedTest.Find(log); skip != nil {
		return fmt.Errorf("a test did not run (%s)", skip)
	}
	return err
}
