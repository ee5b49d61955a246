package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// expand returns the rows that a table stands for, each with its Go tests and its command.
func expand(table []row, f *form, graphs map[string]testGraph) []row {
	table = slices.Clone(table)
	taken := map[string][]string{clusterTests: strings.Split(benchmarkTests, "|")}
	for i, r := range table {
		if r.tests != "" {
			pattern := regexp.MustCompile("^(" + r.tests + ")$")
			table[i].goTests = slices.DeleteFunc(graphs[r.dir].tests(), func(name string) bool { return !pattern.MatchString(name) })
		} else if r.command == "" {
			table[i].goTests = graphs[r.dir].testsUsing(f.switches...)
		}
		taken[r.dir] = append(taken[r.dir], table[i].goTests...)
	}
	var rows []row
	for _, r := range table {
		if !r.rest {
			rows = append(rows, r.in(f).split()...)
			continue
		}
		for _, dir := range slices.Sorted(maps.Keys(graphs)) {
			tests := slices.DeleteFunc(graphs[dir].testsUsing(f.switches...), func(name string) bool { return slices.Contains(taken[dir], name) })
			if len(tests) > 0 {
				rows = append(rows, row{name: r.name + "/" + dir, dir: dir, goTests: tests}.in(f))
			}
		}
	}
	return rows
}

// in gives a row its form, and the default command if it has none.
func (r row) in(f *form) row {
	r.form = f
	if r.command != "" {
		return r
	}
	pattern := "^(" + strings.Join(r.goTests, "|") + ")$"
	r.command = fmt.Sprintf("%s %s%s -v -run '%s'", strings.TrimSpace(f.env+r.env), goTest, r.dir, pattern)
	return r
}

func (r row) split() []row {
	if r.parts == 0 {
		return []row{r}
	}
	rows := slices.Repeat([]row{r}, r.parts)
	for i := range rows {
		rows[i].name = fmt.Sprintf("%s/%d", r.name, i+1)
		rows[i].command = fmt.Sprintf("export PART=%d PARTS=%d; %s", i+1, r.parts, r.command)
	}
	return rows
}

// raceRows run all tests of each package under the race detector, and the servers that they start too.
func (r *repository) raceRows() []row {
	var rows []row
	for _, dir := range r.packages.withTests() {
		if slices.Contains(unracedPackages, dir) {
			continue
		}
		raced := row{name: raceGroup + "/" + dir, dir: dir, command: raceTest + dir}
		if r.goSuite(dir).inputs.startServer() {
			raced.command = raceServer + raced.command
		}
		rows = append(rows, raced)
	}
	return rows
}
