package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

const goTest = "go test -vet=off -count=1 -timeout 2h ./"

// A row is one piece of `make test-long`.
type row struct {
	name    string
	command string
	group   string // besides the groups in its name
}

// selectRows returns the row with a name, or else the rows of that group.
func selectRows(rows []row, name string) []row {
	if i := slices.IndexFunc(rows, func(r row) bool { return r.name == name }); i >= 0 {
		return []row{rows[i]}
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool {
		return r.group != name && !strings.HasPrefix(r.name, name+"/")
	})
}

func (r row) needsTools() bool {
	group, _, _ := strings.Cut(r.name, "/")
	return !slices.Contains(goOnlyRows, group)
}

var sizeVariable = regexp.MustCompile(`\$\{(\w+):-`)

// changedBy returns a variable of the environment that makes the row run something else than the table says, or "".
func (r row) changedBy() string {
	names := []string{"PARLEY_SEED", "PARLEY_SEEDS", "PARLEY_SHARDS"}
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
func allRows() ([]row, error) {
	packages, err := listPackages()
	if err != nil {
		return nil, err
	}
	releases, err := os.ReadFile("internal/test/compat/testdata/releases")
	if err != nil {
		return nil, err
	}
	rows := commandRows()
	for line := range strings.Lines(string(releases)) {
		version, _, _ := strings.Cut(line, " ")
		if only := strings.Fields(os.Getenv("RELEASES")); len(only) > 0 && !slices.Contains(only, version) {
			continue
		}
		rows = append(rows, row{name: "released-clients/" + version, command: "RELEASES=" + version + " scripts/released-clients.sh"})
		if version != "0.1.0" { // it has no clusters
			command := fmt.Sprintf("PARLEY_LONG=1 %s%s -v -run '%s/^%s$'", goTest, clusterTests, upgradeTest, version)
			rows = append(rows, row{name: "rolling-upgrade/" + version, command: command, group: goGroup})
		}
	}
	return append(rows, goRows(packages.withTests())...), nil
}

func commandRows() []row {
	var rows []row
	for _, c := range longCommands {
		parts := longParts[c.name]
		if parts == 0 {
			rows = append(rows, row{name: c.name, command: c.command})
		}
		for part := 1; part <= parts; part++ {
			command := fmt.Sprintf("export PART=%d PARTS=%d; %s", part, parts, c.command)
			rows = append(rows, row{name: fmt.Sprintf("%s/%d", c.name, part), command: command})
		}
	}
	return rows
}

func goRows(dirs []string) []row {
	var rows []row
	taken := map[string][]string{clusterTests: {upgradeTest}}
	for _, t := range longGoTests {
		command := fmt.Sprintf("PARLEY_LONG=1 %s%s -v -run '^(%s)'", goTest, t.dir, t.tests)
		rows = append(rows, row{name: t.name, command: command, group: goGroup})
		taken[t.dir] = append(taken[t.dir], t.tests)
	}
	for _, dir := range dirs {
		command := "PARLEY_LONG=1 " + goTest + dir
		if taken[dir] != nil {
			command += fmt.Sprintf(" -skip '^(%s)'", strings.Join(taken[dir], "|"))
		}
		rows = append(rows, row{name: goGroup + "/" + dir, command: command})
	}
	for _, dir := range dirs {
		rows = append(rows, row{name: raceGroup + "/" + dir, command: "CGO_ENABLED=1 " + goTest + dir + " -race"})
	}
	return rows
}
