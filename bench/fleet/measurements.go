package fleet

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Measurements are the reports of a folder such as docs/bench, by the names of their
// files without .json, and with _ in place of -.
type Measurements map[string]report

// report is what package bench writes, as far as it is of use here.
type report struct {
	File      string                        `json:"-"`
	Command   string                        `json:"command"`
	Foreign   float64                       `json:"foreign_cpu_pct"`
	Params    map[string]any                `json:"params"`
	Metrics   map[string]float64            `json:"metrics"`
	Baselines map[string]map[string]float64 `json:"baselines"`
	Rows      []struct {
		Name    string             `json:"name"`
		Metrics map[string]float64 `json:"metrics"`
	} `json:"rows"`

	commit string
}

// parseReport also reads the files of make bench-record, whose metrics are the medians of their runs.
func parseReport(name string, text []byte) (report, error) {
	file := struct {
		report
		Commit  string
		Machine struct{ Cores float64 }
		Runs    map[string][]float64
	}{report: report{File: name}}
	err := json.Unmarshal(text, &file)
	metrics := map[string]float64{"machine_cores": cmp.Or(file.Machine.Cores, 2)}
	maps.Copy(metrics, file.Metrics)
	for metric, values := range file.Runs {
		if len(values) > 0 {
			metrics[metric] = slices.Sorted(slices.Values(values))[len(values)/2]
		}
	}
	file.Metrics, file.commit = metrics, file.Commit
	return file.report, err
}

// ReadMeasurements reads all reports of a folder.
func ReadMeasurements(dir string) (Measurements, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("fleet: no benchmark results in %s; they are in docs/bench in the Parley source tree", dir)
	}
	m := Measurements{}
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if err := m.add(filepath.Base(file), b); err != nil {
			return nil, fmt.Errorf("fleet: %s: %w", file, err)
		}
	}
	return m, nil
}

func (m Measurements) add(file string, text []byte) error {
	r, err := parseReport(file, text)
	m[identifier(strings.TrimSuffix(file, ".json"))] = r
	return err
}

var errMissing = errors.New("missing from the benchmark results")

// identifier is a name as formulas can say it.
func identifier(name string) string { return strings.ReplaceAll(name, "-", "_") }

// value is a metric or a parameter, file.field, or a metric of one of a run's rows or of
// what it was compared with, file.row.field and file.baseline.field.
func (m Measurements) value(path string) (float64, error) {
	parts := strings.Split(path, ".")
	r := m[parts[0]]
	if v, ok := r.Metrics[strings.Join(parts[1:], ".")]; ok {
		return v, nil
	}
	switch len(parts) {
	case 2:
		if v, ok := r.Params[parts[1]].(float64); ok {
			return v, nil
		}
	case 3:
		for name, metrics := range r.Baselines {
			if v, ok := metrics[parts[2]]; ok && identifier(name) == parts[1] {
				return v, nil
			}
		}
		for _, row := range r.Rows {
			if v, ok := row.Metrics[parts[2]]; ok && identifier(row.Name) == parts[1] {
				return v, nil
			}
		}
	}
	return 0, fmt.Errorf("%s is %w", path, errMissing)
}
