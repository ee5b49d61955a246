package main

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	goTest     = "go test -vet=off -count=1 -timeout 1h ./"
	raceTest   = "env CGO_ENABLED=1 go test -race -vet=off -count=1 -timeout 2h ./"
	raceServer = "scripts/race.sh "

	// The runner gives FIRST_SEED to the commands that name it.
	newSeeds = "PARLEY_FIRST_SEED=$FIRST_SEED "
)

// A form is the way in which one of the two commands runs Go tests.
type form struct {
	env      string
	switches []string // a test that uses none of these does the same in the form before
}

var (
	releaseForm = &form{"PARLEY_LONG=1 ", []string{"testenv.Long", "testenv.LongOnly", "testenv.Size"}}
	searchForm  = &form{"PARLEY_SEARCH=1 " + newSeeds, []string{"testenv.Depth", "testenv.Seeds"}}
)

// A row is one piece of `make release-check` or `make test-long`. It should take at most rowMax on two cores.
type row struct {
	// A name such as "crash/kills" belongs to the group "crash". `make NAME` runs a row or a group.
	name string
	// command runs in Bash. ${NAME:-default} is a size that the caller can change, as in `make crash N=40`.
	// By default it runs the row's Go tests.
	command string
	parts   int // splits the row into so many, which get the variables PART (from 1) and PARTS

	dir   string // a Go package, whose inputs the row has
	tests string // a pattern for whole names; without it and a command, those that use the form's switches
	env   string
	rest  bool // stands for a row for each package, with the tests that use the form's switches and are in no other row

	paths    []string // inputs that its command does not name; see repository.add
	noServer bool     // the server's sources are no input
	rebuilds bool     // it replaces the built JavaScript packages, so it cannot run beside a row that reads them
	usesHEAD bool     // it tests the commit, so a pass with uncommitted changes does not count

	// Set by allRows.
	form    *form
	goTests []string
	inputs  *inputs
}

func (r row) check() check {
	return check{name: r.name, command: r.command, inputs: r.inputs, usesHEAD: r.usesHEAD}
}

// selectRows returns the row with a name, or else the rows of that group.
func selectRows(rows []row, name string) []row {
	if i := slices.IndexFunc(rows, func(r row) bool { return r.name == name }); i >= 0 {
		return []row{rows[i]}
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !strings.HasPrefix(r.name, name+"/") })
}

func (r row) needsTools() bool {
	group, _, _ := strings.Cut(r.name, "/")
	return !slices.Contains(goOnlyRows, group)
}

func (r row) conflicts(other row) bool {
	const sdk = "clients/js/src/index.ts"
	return (r.rebuilds && other.inputs.include(sdk)) || (other.rebuilds && r.inputs.include(sdk))
}

var sizeVariable = regexp.MustCompile(`\$\{(\w+):-([^}]*)\}`)

// withSizes returns a command with the sizes that Bash will use, so that a copy of it repeats the run.
func withSizes(command string) string {
	return sizeVariable.ReplaceAllStringFunc(command, func(size string) string {
		match := sizeVariable.FindStringSubmatch(size)
		return cmp.Or(os.Getenv(match[1]), match[2])
	})
}

// changedBy returns a variable of the environment that makes the row run something else than the table says, or "".
func (r row) changedBy() string {
	names := []string{"BROWSERS", "KILLS", "LIVEKIT", "PREVIEWS"}
	for _, entry := range setVariables(timeoutVariables) {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "PARLEY") {
			names = append(names, name)
		}
	}
	for _, match := range sizeVariable.FindAllStringSubmatch(r.command, -1) {
		names = append(names, match[1])
	}
	for _, name := range names {
		if os.Getenv(name) != "" {
			return name
		}
	}
	return ""
}

// allRows expands the tables.
func (r *repository) allRows() ([]row, error) {
	graphs := map[string]testGraph{}
	for _, dir := range r.packages.withTests() {
		graph, err := r.packages.scanTests(dir)
		if err != nil {
			return nil, err
		}
		graphs[dir] = graph
	}
	browserFiles, err := r.longBrowserFiles()
	if err != nil {
		return nil, err
	}
	rows := slices.Concat(
		expand(releaseTable(browserFiles), releaseForm, graphs),
		expand(slices.Concat(searchTable, r.raceRows()), searchForm, graphs))
	for i := range rows {
		rows[i].inputs = r.rowInputs(rows[i])
	}
	return rows, nil
}

func (r *repository) rowInputs(of row) *inputs {
	in := r.baseInputs()
	switch {
	case of.dir != "":
		in = r.goSuite(of.dir).inputs
	case !of.noServer:
		r.addBuild(in, "build")
	}
	r.add(in, of.paths...)
	r.addCommand(in, of.command)
	if _, arguments, usesMake := strings.Cut(of.command, "make "); usesMake {
		for word := range strings.FieldsSeq(arguments) {
			r.addTarget(in, word)
			if _, isBuild := builds[word]; isBuild {
				r.addBuild(in, word)
			}
		}
	}
	return in
}
