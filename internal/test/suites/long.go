package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// rowMax is how long a row should take at most. A slower one is reported and does not fail, since machines differ.
const rowMax = 20 * time.Minute

// runLong runs the named rows, or without names all that have not passed at this commit.
func runLong(limit string, list bool, names []string) error {
	start := time.Now()
	var deadline time.Time
	if limit != "" {
		d, err := time.ParseDuration(limit)
		if err != nil || d <= 0 {
			return fmt.Errorf("FOR is %q; it must be a positive duration, such as 30m or 2h", limit)
		}
		deadline = start.Add(d)
	}
	rows, err := chooseRows(names)
	if err != nil {
		return err
	}
	h, err := openHistory()
	if err != nil {
		return err
	}
	sortStalestFirst(rows, h)
	if list {
		listRows(rows, h)
		return nil
	}
	commit, err := currentCommit()
	if err != nil {
		return err
	}
	if len(names) == 0 {
		rows = notPassedAt(commit, rows, h)
	}
	if len(rows) == 0 {
		fmt.Printf("Every row has passed at %s.\n", commit)
		return nil
	}
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return err
	}
	needs := []string{"--silent", "--jobs=1", "build"}
	if slices.ContainsFunc(rows, row.needsTools) {
		needs = append(needs, "tools", "js")
	}
	results := []result{measure("(prepare)", shown(makeCommand(needs...)))}
	if len(failures(results)) == 0 {
		// Rows compile from the working tree, which may change during a run of hours.
		tested := func() string {
			if now, err := currentCommit(); err != nil || now != commit {
				return strings.TrimSuffix(commit, dirtySuffix) + dirtySuffix
			}
			return commit
		}
		// The output of a named row often has measurements, so it is shown.
		ran := runRows(rows, h, tested, deadline, func(r row) result { return executeRow(r, len(names) > 0) })
		fmt.Printf("Ran %d of %d rows. make test-long LIST=1 shows where each last passed.\n", len(ran), len(rows))
		results = append(results, ran...)
	}
	return conclude(results, time.Since(start))
}

func chooseRows(names []string) ([]row, error) {
	all, err := allRows()
	if err != nil || len(names) == 0 {
		return all, err
	}
	var chosen []row
	for _, name := range names {
		rows := selectRows(all, name)
		if len(rows) == 0 {
			return nil, fmt.Errorf("no target or long test is named %q; see make help-all and make test-long LIST=1", name)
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

func notPassedAt(commit string, rows []row, h history) []row {
	if strings.HasSuffix(commit, dirtySuffix) {
		return rows // the changes may be others than last time
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool {
		last := h.read(r.name)
		return last.Commit == commit && !last.Failed
	})
}

func listRows(rows []row, h history) {
	for _, r := range rows {
		last, state := h.read(r.name), "never passed"
		if last.Commit != "" {
			state = fmt.Sprintf("passed at %s on %s, in %v", last.Commit, last.Time.Format(time.DateOnly), last.Wall.Round(time.Second))
		}
		if last.Failed {
			state += "; the last run FAILED"
		}
		fmt.Printf("%-52s %s\n", r.name, state)
	}
}

// runRows runs rows in order, and records each outcome at once. If there is a deadline, it leaves out the rows
// that would end after it, going by their last duration. It never interrupts a row.
func runRows(rows []row, h history, commit func() string, deadline time.Time, run func(row) result) []result {
	var results []result
	for _, r := range rows {
		last := h.read(r.name)
		if !deadline.IsZero() && time.Until(deadline) <= last.Wall {
			continue
		}
		outcome := run(r)
		if variable := r.changedBy(); variable != "" {
			fmt.Printf("This run of %s is not recorded, because %s is set.\n", r.name, variable)
			results = append(results, outcome)
			continue
		}
		if outcome.wall > rowMax {
			fmt.Printf("%s took more than %v. Unless this machine is slow, split it in long_table.go.\n", r.name, rowMax)
		}
		if outcome.err == nil {
			last = record{Commit: commit(), Time: time.Now(), Wall: outcome.wall}
		}
		last.Ended, last.Failed = time.Now(), outcome.err != nil
		outcome.err = cmp.Or(outcome.err, h.write(r.name, last))
		results = append(results, outcome)
	}
	return results
}

func executeRow(r row, show bool) result {
	server, err := filepath.Abs("bin/parley")
	if err != nil {
		return result{name: r.name, err: err}
	}
	fmt.Printf("run   %s: %s\n", r.name, r.command)
	cmd := exec.Command("bash", "-ec", r.command)
	cmd.Env = append(cmd.Environ(), requireTools, "PARLEY_TEST_BINARY="+server)
	if show {
		cmd = shown(cmd)
	}
	return measure(r.name, cmd)
}
