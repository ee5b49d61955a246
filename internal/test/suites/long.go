package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// runLong runs the due rows of "release-check", all rows of "test-long", or the named rows.
func runLong(o options, names []string) error {
	start := time.Now()
	jobs, err := strconv.Atoi(cmp.Or(o.jobs, "1"))
	if err != nil || jobs < 1 {
		return fmt.Errorf("JOBS is %q; it must be a positive number", o.jobs)
	}
	run, err := newRowRunner(o.limit)
	if err != nil {
		return err
	}
	repo, err := openRepository()
	if err != nil {
		return err
	}
	all, err := repo.allRows()
	if err != nil {
		return err
	}
	var rows []row
	releaseCheck, show := slices.Equal(names, []string{"release-check"}), false
	switch {
	case releaseCheck:
		rows = rowsIn(releaseForm, all)
		if o.jobs == "" {
			jobs = 2 // one of these rows seldom keeps two CPUs busy
		}
	case slices.Equal(names, []string{"test-long"}):
		rows = rowsIn(searchForm, all)
		sortStalestFirst(rows, run.history)
	default:
		show = jobs == 1 // the output of a named row often has measurements
		rows, err = namedRows(all, names)
		if err != nil {
			return err
		}
	}
	if o.list {
		run.list(rows)
		return nil
	}
	if releaseCheck && !o.all {
		rows = run.due(rows)
	}
	if len(rows) == 0 {
		fmt.Println("No row is due.")
		return nil
	}
	lock, err := lockClone()
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	results := []result{prepareRows(rows)}
	if len(failures(results)) == 0 {
		run.environment = describeEnvironment(timeoutVariables...) // with the tools that were missing
		run.server = serverBuildID()
		run.execute = func(r row) result { return executeRow(r, show) }
		results = append(results, run.all(rows, jobs)...)
		fmt.Printf("Ran %d of %d rows. LIST=1 shows where each last passed.\n", len(results)-1, len(rows))
	}
	if err := conclude(os.Stdout, results, 0, time.Since(start), ""); err != nil || !releaseCheck {
		return err
	}
	return run.checkNoneDue(rowsIn(releaseForm, all))
}

// lockClone keeps a second run from replacing the builds and logs of this one, until the file is closed.
func lockClone() (*os.File, error) {
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return nil, err
	}
	lock, err := os.Open(logDir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("other tests are running in this clone; wait for them, or use another clone: %w", err)
	}
	return lock, nil
}

func rowsIn(f *form, all []row) []row {
	return slices.DeleteFunc(slices.Clone(all), func(r row) bool { return r.form != f })
}

func namedRows(all []row, names []string) ([]row, error) {
	var chosen []row
	for _, name := range names {
		rows := selectRows(all, name)
		if len(rows) == 0 {
			return nil, fmt.Errorf("no target or row is named %q; see make help-all, make release-check LIST=1 and make test-long LIST=1", name)
		}
		chosen = append(chosen, rows...)
	}
	return chosen, nil
}

// sortStalestFirst orders rows by their last run. A failure counts as a run, or one broken row could use up every time limit.
func sortStalestFirst(rows []row, h history) {
	ended := map[string]time.Time{}
	for _, r := range rows {
		ended[r.name] = h.read(r.name).Ended
	}
	slices.SortStableFunc(rows, func(a, b row) int { return ended[a.name].Compare(ended[b.name]) })
}

func prepareRows(rows []row) result {
	needs := []string{"--silent", "--jobs=1", "build"}
	if slices.ContainsFunc(rows, row.needsTools) {
		needs = append(needs, "tools", "js")
	}
	return measure("(prepare)", shown(makeCommand(needs...)))
}
