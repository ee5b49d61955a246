package main

import (
	"embed"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

//go:embed *.tmpl
var templates embed.FS

// view is what the templates see of a recording. They name a metric by its source, which is MEASUREMENT or MEASUREMENT.ROW, and its name.
type view struct {
	origin
	results map[string]result
	used    map[string][]string // metrics, by measurement
}

// neededMetrics returns the metrics that the pages show, by measurement.
func neededMetrics() (map[string][]string, error) {
	var v view
	_, _, err := v.render()
	v.peersChart()
	return v.used, err
}

// render returns the README's section and the benchmarks page.
func (v *view) render() (section, benchmarks string, err error) {
	v.used = map[string][]string{}
	t, err := template.New("").Funcs(template.FuncMap{
		"median":   v.median,
		"first":    v.first,
		"value":    func(source, metric string) string { return round(v.median(source, metric)) },
		"count":    func(source, metric string) string { return withCommas(v.median(source, metric)) },
		"optional": v.optional,
		"recorded": v.recorded,
		"refusals": v.refusalRows,
		"ranged":   v.ranged,
		"latency":  v.latency,
		"commands": v.commands,
		"peers":    v.peers,
		"minutes":  v.minutes,
		"divide":   func(a, b float64) string { return round(a / b) },
		"list":     func(names ...string) []string { return names },
		"lower":    strings.ToLower,
	}).ParseFS(templates, "*.tmpl")
	if err != nil {
		return "", "", err
	}
	var a, b strings.Builder
	err = errors.Join(t.ExecuteTemplate(&a, "readme.tmpl", v), t.ExecuteTemplate(&b, "benchmarks.tmpl", v))
	return a.String(), b.String(), err
}

// check fails if a run lacks a metric that was used.
func (v *view) check() error {
	for name, metrics := range v.used {
		for _, metric := range metrics {
			if r := v.results[name]; r.runs() == 0 || len(r.Runs[metric]) != r.runs() {
				return fmt.Errorf("a run of %s has no %s", name, metric)
			}
		}
	}
	return nil
}

// sorted returns a metric's value in each run. If there is none, it returns NaN, and check fails.
func (v *view) sorted(source, metric string) []float64 {
	name, metric, _ := strings.Cut(source+"."+metric, ".")
	v.used[name] = append(v.used[name], metric)
	if values := v.results[name].Runs[metric]; len(values) > 0 {
		return slices.Sorted(slices.Values(values))
	}
	return []float64{math.NaN()}
}

func (v *view) median(source, metric string) float64 {
	values := v.sorted(source, metric)
	return values[len(values)/2]
}

// first returns a metric of a measurement's first run, which is in the same round as all single runs.
func (v *view) first(name, metric string) float64 {
	v.used[name] = append(v.used[name], metric)
	if values := v.results[name].Runs[metric]; len(values) > 0 {
		return values[0]
	}
	return math.NaN()
}

// optional returns a metric of a single run, or "" if the run lacks it.
func (v *view) optional(name, metric string) string {
	if values := v.results[name].Runs[metric]; len(values) > 0 {
		return round(values[0])
	}
	return ""
}

// recorded is false for a pending measurement without a result. It is true for neededMetrics, which has no results at all.
func (v *view) recorded(name string) bool { return v.results == nil || v.results[name].runs() > 0 }

// ranged returns the median and the range.
func (v *view) ranged(source, metric string) string {
	values := v.sorted(source, metric)
	return fmt.Sprintf("%s (%s–%s)", round(values[len(values)/2]), round(values[0]), round(values[len(values)-1]))
}

func (v *view) latency(source string) string {
	return round(v.median(source, "deliver_ms_p50")) + " / " + round(v.median(source, "deliver_ms_p99")) + " ms"
}

// commands returns a code block.
func (v *view) commands(names ...string) string {
	var lines []string
	for _, name := range names {
		if !v.recorded(name) {
			continue
		}
		lines = append(lines, "    "+strings.NewReplacer(" --json - ", " ", " --json ", " ").Replace(v.results[name].Command))
	}
	return strings.Join(lines, "\n")
}

// minutes returns the time of all recorded runs.
func (v *view) minutes() int {
	seconds := 0
	for _, r := range v.results {
		for _, s := range r.Runs[elapsed] {
			seconds += int(math.Round(s))
		}
	}
	return (seconds + 30) / 60
}

// MemoryGiB is the machine's memory, rounded up.
func (v *view) MemoryGiB() uint64 { return (v.Machine.MemoryMiB + 1023) / 1024 }

// round returns a number with three significant digits, or two below 100.
func round(value float64) string {
	digits := 3
	if value < 100 {
		digits = 2
	}
	value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'g', digits, 64), 64) // it was a float
	return withCommas(value)
}

func withCommas(value float64) string {
	text := strconv.FormatFloat(value, 'f', -1, 64)
	for i := strings.IndexByte(text+".", '.') - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
