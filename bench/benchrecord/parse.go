package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley/bench"
)

// sample is the output of one run. A metric of a table's row is named ROW.METRIC.
type sample struct {
	metrics map[string]float64
	notes   map[string]string
}

// A parser reads a command's standard output.
type parser func(output []byte) (sample, error)

var punctuation = regexp.MustCompile(`\W+`)

func (s sample) add(row string, metrics map[string]float64) {
	if row != "" {
		row = punctuation.ReplaceAllString(strings.ToLower(row), "_") + "."
	}
	for name, value := range metrics {
		s.metrics[row+name] = value
	}
}

// report parses the JSON of parley bench. Its numeric parameters become metrics too.
func report(output []byte) (sample, error) {
	var r bench.Report
	err := json.Unmarshal(output, &r)
	return sampleOf(&r), err
}

// stepsReport is report for the steps shape. Its rows are named step1, step2 and so on, whatever their rates.
func stepsReport(output []byte) (sample, error) {
	var r bench.Report
	err := json.Unmarshal(output, &r)
	for i := range r.Rows {
		r.Rows[i].Name = fmt.Sprint("step", i+1)
	}
	return sampleOf(&r), err
}

func sampleOf(r *bench.Report) sample {
	s := sample{metrics: map[string]float64{}}
	for name, value := range r.Params {
		if number, ok := value.(float64); ok {
			s.metrics[name] = number
		}
	}
	s.add("", r.Metrics)
	for name, metrics := range r.Baselines {
		s.add(name, metrics)
	}
	for _, row := range r.Rows {
		s.add(row.Name, row.Metrics)
	}
	return s
}

// reportWith returns a parser that also requires metrics to be above zero. The capacity model depends on them.
func reportWith(names ...string) parser {
	return func(output []byte) (sample, error) {
		s, err := report(output)
		for _, name := range names {
			if err == nil && s.metrics[name] <= 0 {
				err = fmt.Errorf("%s is zero or missing", name)
			}
		}
		return s, err
	}
}

var versionNumber = regexp.MustCompile(`\d+\.\d+`)

// peerReport parses the JSON of parley-peers for one server.
func peerReport(output []byte) (sample, error) {
	var r struct {
		Params map[string]float64
		Rows   []struct {
			Version, Settings, Acknowledged, Lacks string
			Figures                                map[string]float64
		}
	}
	if err := json.Unmarshal(output, &r); err != nil {
		return sample{}, err
	}
	if len(r.Rows) != 1 {
		return sample{}, fmt.Errorf("the report has %d servers, want 1", len(r.Rows))
	}
	row := r.Rows[0]
	if n := row.Figures["missing"] + row.Figures["gaps"] + row.Figures["repeats"]; n > 0 {
		return sample{}, fmt.Errorf("%.0f messages were missing, out of order or repeated", n)
	}
	maps.Copy(row.Figures, r.Params)
	return sample{row.Figures, map[string]string{
		"version": versionNumber.FindString(row.Version), "settings": row.Settings, "acknowledged": row.Acknowledged, "lacks": row.Lacks,
	}}, nil
}

// matching returns a parser for text. Each group of the pattern is a metric, except that "row" names the row.
// A value with a unit of time is converted to milliseconds.
func matching(pattern string) parser {
	expression := regexp.MustCompile(pattern)
	return func(output []byte) (sample, error) {
		s := sample{metrics: map[string]float64{}}
		for _, match := range expression.FindAllStringSubmatch(string(output), -1) {
			row, metrics := "", map[string]float64{}
			for i, text := range match[1:] {
				name := expression.SubexpNames()[i+1]
				if name == "row" {
					row = text
				} else if number, err := strconv.ParseFloat(text, 64); err == nil {
					metrics[name] = number
				} else if d, err := time.ParseDuration(text); err == nil {
					metrics[name] = d.Seconds() * 1000
				} else {
					return s, fmt.Errorf("%s is %q, which is neither a number nor a duration", name, text)
				}
			}
			s.add(row, metrics)
		}
		return s, nil
	}
}
