package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"
)

// runLong runs the due rows of "release-check", all rows of "test-long", or the named rows.
func runLong(limit string, jobs int, list bool, names []string) error {
	start := time.Now()
	run, err := newRowRunner(limit)
	if err != nil {
		return err
	}
	all, err := allRows()
	if err != nil {
		return err
	}
	var rows []row
	releaseCheck, show := slices.Equal(names, []string{"release-check"}), false
	switch {
	case releaseCheck:
		rows, jobs = rowsIn(releaseForm, all), cmp.Or(jobs, 2) // most of these rows wait for half of their time
	case slices.Equal(names, []string{"test-long"}):
		rows = rowsIn(searchForm, all)
		sortStalestFirst(rows, run.history)
	default:
		show = jobs <= 1 // the output of a named row often has measurements
		rows, err = namedRows(all, names)
		if err != nil {
			return err
		}
	}
	if list {
		run.list(rows)
		return nil
	}
	if releaseCheck {
		rows = run.due(rows)
	}
	if len(rows) == 0 {
		fmt.Println("No row is due.")
		return nil
	}
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return err
	}
	results := []result{prepareRows(rows)}
	if len(failures(results)) == 0 {
		run.server = serverBuildID()
		run.execute = func(r row) result { return executeRow(r, show) }
		results = append(results, run.all(rows, max(jobs, 1))...)
		fmt.Printf("Ran %d of %d rows. LIST=1 shows where each last passed.\n", len(results)-1, len(rows))
	}
	if err := conclude(results, time.Since(start)); err != nil || !releaseCheck {
		return err
	}
	return run.checkNoneDue(rowsIn(releaseForm, all))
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
