package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	recordDir = "bin/results/record"
	smokeDir  = "bin/results/smoke"

	attempts = 3 // of a run that is disturbed
)

// recorder runs a table of measurements, and keeps each run as soon as it has ended.
type recorder struct {
	table  []measurement
	smoke  bool
	needed map[string][]string // the metrics that the pages show, by measurement
	watch  func() (stop func() (disturbance, error))
	pause  time.Duration // after a disturbed run

	origin origin
}

// workDir holds the results until they are complete, and the output of each measurement's last run.
func (r *recorder) workDir() string {
	if r.smoke {
		return smokeDir
	}
	return recordDir
}

// record makes the runs that are missing, or all runs of the measurements in only. It goes through the table once for each
// run, so that a range shows the machine's drift and compared servers take turns. A failed measurement does not stop the others.
func (r *recorder) record(ctx context.Context, only []string) (map[string]result, error) {
	results, err := r.resume(only)
	if err != nil {
		return nil, err
	}
	var failures []error
	for round := range rateRuns {
		for _, m := range r.table {
			_, runs := m.form(r.smoke)
			selected := len(only) == 0 || slices.Contains(only, m.name)
			result := results[m.name]
			if !selected || round >= runs || result.runs() != round {
				continue
			}
			log.Printf("%s, run %d of %d", m.name, round+1, runs)
			s, err := r.measureUndisturbed(ctx, m)
			if err := cmp.Or(ctx.Err(), r.checkOrigin()); err != nil {
				return nil, errors.Join(append(failures, err)...)
			}
			if err == nil {
				result.add(s)
				results[m.name], err = result, result.write(r.workDir(), m.name)
			}
			if err != nil {
				log.Printf("  failed: %v", err)
				failures = append(failures, fmt.Errorf("%s: %w", m.name, err))
			}
			if errors.Is(err, errDisturbed) {
				return nil, errors.Join(append(failures, errors.New("run the command again when the machine is idle"))...)
			}
		}
	}
	return results, errors.Join(failures...)
}

// resume returns a result for each measurement, with the earlier runs that still count.
func (r *recorder) resume(only []string) (results map[string]result, err error) {
	for _, name := range only {
		if !slices.ContainsFunc(r.table, func(m measurement) bool { return m.name == name }) {
			return nil, fmt.Errorf("unknown measurement %q; the names are in bench/benchrecord/table.go", name)
		}
	}
	r.origin, err = currentOrigin(r.smoke)
	if err != nil {
		return nil, err
	}
	results, err = readResults(r.workDir(), r.table)
	if err != nil {
		return nil, err
	}
	for _, earlier := range results {
		if err := r.origin.continues(earlier.origin); err != nil {
			return nil, fmt.Errorf("%w; to start again, remove %s", err, r.workDir())
		}
		r.origin = earlier.origin
	}
	for _, m := range r.table {
		command, _ := m.form(r.smoke)
		again := slices.Contains(only, m.name) || (r.smoke && len(only) == 0)
		if again || results[m.name].Command != command {
			results[m.name] = result{Command: command, origin: r.origin, Runs: map[string][]float64{}}
			err = errors.Join(err, os.RemoveAll(filepath.Join(r.workDir(), m.name+".json")))
		}
	}
	return results, err
}

func (r *recorder) checkOrigin() error {
	now, err := currentOrigin(r.smoke)
	return cmp.Or(err, now.continues(r.origin))
}

// missing lists the measurements that lack a run, or whose command has changed.
func (r *recorder) missing(results map[string]result) (names []string) {
	for _, m := range r.table {
		command, runs := m.form(r.smoke)
		if got := results[m.name]; got.Command != command || got.runs() != runs {
			names = append(names, m.name)
		}
	}
	return names
}

func (r *recorder) measureUndisturbed(ctx context.Context, m measurement) (s sample, err error) {
	for range attempts {
		s, err = r.measure(ctx, m)
		if !errors.Is(err, errDisturbed) {
			break
		}
		log.Printf("  discarded: %v", err)
		select {
		case <-time.After(r.pause):
		case <-ctx.Done():
			return s, ctx.Err()
		}
	}
	return s, err
}

func (r *recorder) measure(ctx context.Context, m measurement) (s sample, err error) {
	command, runs := m.form(r.smoke)
	logFile := filepath.Join(r.workDir(), m.name+".log")
	began, stop := time.Now(), r.watch()
	output, err := execute(ctx, command, logFile)
	d, watchErr := stop()
	if err == nil {
		s, err = m.parse(output)
	}
	if err == nil {
		s.add("", map[string]float64{elapsed: time.Since(began).Seconds(), "others_cpu_pct": d.others, "stolen_cpu_pct": d.stolen})
	}
	if err := cmp.Or(err, watchErr, s.check(r.needed[m.name], runs)); err != nil {
		return s, fmt.Errorf("%w; see %s", err, logFile)
	}
	if r.smoke {
		return s, nil
	}
	return s, d.check()
}

// check fails right after a run if the pages could not use it.
func (s sample) check(needed []string, runs int) error {
	for _, name := range needed {
		if _, ok := s.metrics[name]; !ok {
			return fmt.Errorf("the output has no %s", name)
		}
	}
	if runs == rateRuns && slices.Contains(needed, "msgs_per_s") {
		if seconds := cmp.Or(s.metrics["duration_s"], s.metrics["messages"]/s.metrics["msgs_per_s"]); seconds < rateSeconds {
			return fmt.Errorf("the rate was measured for %.1f s, and needs %d s; give the measurement more messages", seconds, rateSeconds)
		}
	}
	return nil
}
