package main

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	compareDir = "bin/bench"
	roundsMin  = 4 // with fewer, no difference is significant

	cpuMetric = "cpu_us_per_msg"
)

// benchmark is a short run of parley bench, which two builds take turns at.
type benchmark struct {
	name      string
	arguments string
	metrics   []string // cpuMetric, or a rate
}

// benchmarks take about a minute together.
var benchmarks = []benchmark{
	{"Engine", "engine --duration 4s --conversations 100000", []string{"msgs_per_s", cpuMetric}},
	{"Peak", "run bench/benchrecord/compare-peak.yaml", []string{"msgs_per_s", cpuMetric}},
	{"Groups", "run bench/benchrecord/compare-groups.yaml", []string{cpuMetric}},
	{"Sync", "lists --conversations 1000 --users 2 --missed 100000", []string{"sync_msgs_per_s"}},
	{"GatewayEcho", "gateway --backend echo --shape pipelined --duration 3s", []string{"msgs_per_s", cpuMetric}},
}

// comparison compares the working tree ("new") with a commit ("old").
type comparison struct {
	ref       string
	only      []string // names of benchmarks; empty means all
	rounds    int
	threshold float64 // in percent
}

func buildFile(build string) string { return filepath.Join(compareDir, "parley-"+build) }

func linesFile(build string) string { return filepath.Join(compareDir, build+".txt") }

// run prints benchstat's table, and fails on a significant regression above the threshold.
func (c comparison) run(ctx context.Context) error {
	if c.rounds < roundsMin {
		return fmt.Errorf("%d rounds are too few; a comparison needs at least %d", c.rounds, roundsMin)
	}
	for _, name := range c.only {
		if !slices.ContainsFunc(benchmarks, func(b benchmark) bool { return b.name == name }) {
			return fmt.Errorf("no benchmark is named %q; see bench/benchrecord/compare.go", name)
		}
	}
	if err := c.build(ctx); err != nil {
		return err
	}
	if err := c.measure(ctx); err != nil {
		return err
	}
	text, err := benchstat(ctx, "text")
	if err != nil {
		return err
	}
	fmt.Print(text)
	table, err := benchstat(ctx, "csv")
	if err != nil {
		return err
	}
	worse, err := regressions(table, c.threshold)
	if len(worse) > 0 {
		return fmt.Errorf("regressed by more than %v %%: %s", c.threshold, strings.Join(worse, ", "))
	}
	return err
}

func (c comparison) build(ctx context.Context) error {
	commit, err := git("rev-parse", "--verify", "--end-of-options", c.ref+"^{commit}")
	if err != nil {
		return fmt.Errorf("find commit %q: %w", c.ref, err)
	}
	log.Printf("building commit %.8s and the working tree", commit)
	_, err = executeStep(ctx, "build", fmt.Sprintf(`set -e
		git archive --prefix=old/ %s | tar -xC "$TMPDIR"
		go build -C "$TMPDIR/old" -trimpath -buildvcs=false -o "$PWD/%s" ./cmd/parley
		go build -trimpath -buildvcs=false -o %s ./cmd/parley`, commit, buildFile("old"), buildFile("new")))
	return err
}

// measure writes each build's results in the format of Go's benchmarks.
func (c comparison) measure(ctx context.Context) error {
	builds := []string{"old", "new"}
	lines := make(map[string]string)
	for round := range c.rounds {
		for _, b := range benchmarks {
			if len(c.only) > 0 && !slices.Contains(c.only, b.name) {
				continue
			}
			for _, build := range builds {
				log.Printf("round %d of %d: %s, %s", round+1, c.rounds, b.name, build)
				line, err := b.measure(ctx, build)
				if err != nil {
					return err
				}
				lines[build] += line
			}
		}
		slices.Reverse(builds) // the first can find the disk in a better state
	}
	return errors.Join(writeFile(linesFile("old"), []byte(lines["old"])), writeFile(linesFile("new"), []byte(lines["new"])))
}

// measure returns one line for benchstat. Its values are times per message, so that less is always better.
func (b benchmark) measure(ctx context.Context, build string) (string, error) {
	step := build + "-" + b.name
	output, err := executeStep(ctx, step, buildFile(build)+" bench "+b.arguments+" --json -")
	if err != nil {
		return "", err
	}
	s, err := reportWith(b.metrics...)(output)
	if err != nil {
		return "", fmt.Errorf("%s: %w", step, err)
	}
	line := "Benchmark" + b.name + " 1"
	for _, name := range b.metrics {
		if name == cpuMetric {
			line += fmt.Sprintf(" %.6g cpu-ns/op", s.metrics[name]*1000)
		} else {
			line += fmt.Sprintf(" %.6g ns/op", 1e9/s.metrics[name])
		}
	}
	return line + "\n", nil
}

func benchstat(ctx context.Context, format string) (string, error) {
	output, err := executeStep(ctx, "benchstat",
		fmt.Sprintf("go tool -modfile=tools/go.mod benchstat -format %s old=%s new=%s", format, linesFile("old"), linesFile("new")))
	return string(output), err
}

func executeStep(ctx context.Context, step, command string) ([]byte, error) {
	logFile := filepath.Join(compareDir, step+".log")
	output, err := execute(ctx, command, logFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w; its output is in %s", step, err, logFile)
	}
	return output, nil
}

// regressions lists the significant changes above a threshold in benchstat's CSV. That has a table for each unit, whose
// heading begins with an empty field and the unit. A change that is not significant is "~".
func regressions(table string, threshold float64) ([]string, error) {
	reader := csv.NewReader(strings.NewReader(table))
	reader.FieldsPerRecord = -1
	rows, err := reader.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("benchstat: %w", err)
	}
	var (
		worse  []string
		unit   string
		change = -1 // the column
	)
	for _, row := range rows {
		if i := slices.Index(row, "vs base"); i > 0 {
			unit = row[1]
			change = i
			continue
		}
		if change < 0 || len(row) <= change || row[0] == "" || row[0] == "geomean" {
			continue
		}
		percent, err := strconv.ParseFloat(strings.TrimSuffix(row[change], "%"), 64)
		if err == nil && percent > threshold {
			worse = append(worse, fmt.Sprintf("%s (%s in %s)", row[0], row[change], unit))
		}
	}
	if change < 0 {
		return nil, errors.New("benchstat found nothing to compare")
	}
	return worse, nil
}
