package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// cause explains some refusals on the benchmarks page.
type cause struct {
	measurements, refusals string // patterns for whole names; a refusal's name is that of its metric, without "cause_"
	text                   string
}

// causes are tried in order. They name the measurements that expect a refusal, so that any other gets looked at before it is published.
var causes = []cause{
	{`everyday|prompt|one-server|small-server`, `read_back_overloaded`,
		"After the load, the generator checks what its users have, many at once. That fills the workers' queue. It is outside the measured time"},
	{`bulk-.*|spread|fanout|singles|recovery|prompt|overload|room-overload`, `(send|receipt|receipt_or_typing)_overloaded`,
		"The load is as high as the server allows, or higher. " +
			"The server sheds sends and receipts while its sockets, log or flushes are behind, " +
			"and above a session's rate limit"},
	{`recovery|room-failover`, `.*_(overloaded|unavailable|stopping)|http_503|close_4102`,
		"The test has killed the server or the leader. Nothing is served until a new one is ready, and then all clients return at once"},
	{`.*`, `(create|history|join|presence|profile|state|sync|watch)_overloaded`,
		"Many clients connect or catch up at once, which fills the workers' queue"},
	{`overload`, `http_503|close_4102`, "Devices whose requests have timed out reconnect, and the overloaded server defers them"},
	{`room.*`, `send_slow_mode`, "The viewers write at the room's rate limit, so sends that a delay has brought together exceed it"},
	{`.*`, `send_retry_in_order`, "An earlier send of the same sender was refused or lost. Those after it are refused to keep their order"},
	{`engine-.*`, `(appends|sends)_again`,
		"The generator appends as fast as it can. The engine refuses while its log or flushes are behind, " +
			"or too many sends wait for their conversation to be read"},
}

// The metrics that count refusals. They may be those of a row.
var (
	refusalTotal = regexp.MustCompile(`(^|\.)((single_|quiet_|cold_|changes_)?refused|turned_away)$`)
	refusalKind  = regexp.MustCompile(`(?:^|\.)(?:cause_(\w+)|(\w+_again))$`)

	// Reports count these among the causes too, but the server has refused nothing.
	lostConnection = regexp.MustCompile(`^(dial|session|reply)_(closed|timeout)$`)
)

// refusals returns the refusals of all runs by name, and how many more the totals have.
func (r result) refusals() (named map[string]float64, unnamed float64) {
	named = map[string]float64{}
	for metric, values := range r.Runs {
		sum := 0.0
		for _, value := range values {
			sum += value
		}
		if refusalTotal.MatchString(metric) {
			unnamed += sum
		}
		match := refusalKind.FindStringSubmatch(metric)
		if match != nil && sum > 0 && !lostConnection.MatchString(match[1]) {
			named[match[1]+match[2]] += sum
			unnamed -= sum
		}
	}
	return named, max(unnamed, 0) // the totals leave out the warm-up
}

// causeOf returns an index of causes, or -1.
func causeOf(measurement, refusal string) int {
	matches := func(pattern, name string) bool { return regexp.MustCompile("^(" + pattern + ")$").MatchString(name) }
	return slices.IndexFunc(causes, func(c cause) bool { return matches(c.measurements, measurement) && matches(c.refusals, refusal) })
}

// checkRefusals fails if the page could not state the cause of a refusal.
func checkRefusals(measurement string, r result) error {
	named, unnamed := r.refusals()
	if unnamed > 0 {
		return fmt.Errorf("%s has %.0f refusals without a request and an error code; its report must count them as cause_*", measurement, unnamed)
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		if causeOf(measurement, name) < 0 {
			return fmt.Errorf("%s has %.0f refusals %s; find their cause, and add it to bench/benchrecord/refusals.go",
				measurement, named[name], name)
		}
	}
	return nil
}

// refusalRow is a row of the page's table of refusals.
type refusalRow struct{ Cause, Counts string }

// refusalRows returns a row for each cause that occurred. Only pending results can have refusals without a name, which come last.
func (v *view) refusalRows() (rows []refusalRow) {
	counts := make([][]string, len(causes))
	var unknown []string
	for _, measurement := range slices.Sorted(maps.Keys(v.results)) {
		named, unnamed := v.results[measurement].refusals()
		for _, name := range slices.Sorted(maps.Keys(named)) {
			if i := causeOf(measurement, name); i >= 0 {
				counts[i] = append(counts[i], fmt.Sprintf("%s: %s `%s`", measurement, withCommas(named[name]), name))
			} else {
				unnamed += named[name]
			}
		}
		if unnamed > 0 {
			unknown = append(unknown, measurement+": "+withCommas(unnamed))
		}
	}
	for i, c := range causes {
		if len(counts[i]) > 0 {
			rows = append(rows, refusalRow{c.text, strings.Join(counts[i], "; ")})
		}
	}
	if len(unknown) > 0 {
		rows = append(rows, refusalRow{"Unknown: these result files do not say which requests were refused", strings.Join(unknown, "; ")})
	}
	return rows
}
