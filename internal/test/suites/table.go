package main

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// A target is a suite that the Makefile runs.
type target struct {
	name   string
	lane   lane
	needs  []string // targets that build what it reads; `build` also makes the server's sources an input
	inputs []string // see inputs.paths
}

const everything = ""

var targets = []target{
	{"web-test", realClock, []string{"build", "js"}, webInputs},
	{"js-test", realClock, []string{"build", "js"}, slices.Concat(scenarioInputs, examples, []string{"docs/start", "wire", "bench/testdata"})},
	{"js-scenarios", realClock, []string{"build", "js"}, scenarioInputs},
	{"go-scenarios", realClock, []string{"build"}, scenarioInputs},
	{"react-test", realClock, []string{"build", "js"}, reactInputs},
	{"react-native-test", realClock, []string{"build", "js", "react-native-actor"}, slices.Concat(scenarioInputs, reactNative)},
	{"kotlin-test", realClock, []string{"build", "js", "kotlin-actor"}, slices.Concat(scenarioInputs, kotlin)},
	{"server-sdks-test", realClock, []string{"build", "js"}, serverSDKInputs},
	{"manual-examples", realClock, []string{"build", "js"}, slices.Concat(examples, []string{"docs", "clients/js"})},
	{"rest-check", realClock, []string{"build"}, nil},
	{"mutants-short", compute, []string{"build"}, []string{"internal/test/sim", "internal/test/simdisk"}},
	{"vet", compute, nil, []string{"*.go"}},
	{"lint", compute, nil, []string{"*.go", "*.ts", "*.tsx", "*.js", "*.jsx", "*.mjs", ".golangci.yml"}},
	{"js-layering", compute, nil, []string{"*.ts", "*.tsx", "docs/sdk", "clients/kotlin/sample", "clients/swift/Sample"}},
	{"released-exports", compute, nil, []string{"clients", "internal/test/compat"}},
	{"generate-check", compute, nil, []string{"wire", "clients/js", "internal/requests", "internal/leader/request"}},
	{"swift-generate-check", compute, nil, []string{"clients/js", "clients/swift"}},
	{"site", compute, nil, []string{"docs", "*.md"}},
	{"web-check", compute, []string{"js"}, webInputs},
}

var (
	scenarioInputs = []string{
		"clients/js", "clients/scenarios", "clients/conformance", "client", "internal/mls", "internal/s3test", "internal/leak",
		"internal/test/scenario", "internal/test/goactor", "internal/test/server", "internal/test/testenv",
	}
	webInputs   = []string{"web", "clients/js", "clients/react", "clients/server/node/src", "internal/mls"}
	reactNative = slices.Concat(webInputs, []string{"clients/react-native", "clients/mls", "docs/sdk/react-native.md"})
	kotlin      = []string{"clients/kotlin", "clients/mls"}
	examples    = []string{"examples", "clients/server"}

	reactInputs     = slices.Concat(webInputs, examples, []string{"docs", "internal/test/compat", "clients/react-native/src"})
	serverSDKInputs = slices.Concat(examples, []string{"docs/openapi.json", "docs/events.schema.json", "web/test", "ruff.toml", "*.py"})
)

// sharedInputs are inputs of every suite.
var sharedInputs = []string{"Makefile", "go.mod", "go.sum", "scripts", "tools", "internal/test/suites"}

// treeCheckers are the packages whose tests read the whole repository.
var treeCheckers = []string{".", "internal/test/compat", "internal/test/suites"}

// racePackages are the message path, whose tests also run with -race and -short.
var racePackages = []string{"wal", "engine", "cluster", "internal/leader/...", "internal/cluster/route", "gateway", "link"}

// computePackages have no test that a stall can fail: they use a simulated clock or none.
var computePackages = []string{
	".", "verify", "wire", "tiering/segment", "internal/rules", "internal/test/sim", "internal/test/clustersim",
	"internal/cluster/clock", "internal/cluster/directory", "internal/cluster/member", "internal/cluster/merge", "internal/cluster/mux",
	"internal/cluster/peer", "internal/cluster/placement", "internal/cluster/replica", "internal/cluster/resize",
	"internal/cluster/route", "internal/cluster/shard", "internal/cluster/backups/shardlog",
}

// defaultGCPackages test the server's process, which tunes its garbage collector only if GOGC is not set.
var defaultGCPackages = []string{
	"cmd/parley", "bench/...", "internal/test/crashtest", "internal/test/deploytest", "internal/test/wsconform",
}

// slowest lists the suites that start first, so that none of them is left running alone at the end.
// Suites that keep a CPU busy alternate with suites that mostly wait, so that the CPUs are neither idle nor overloaded.
var slowest = []string{
	"js-test", "node", "presence", "react-test", "web-test", "js-scenarios", "internal/test/e2eetest", "rest-check",
	"internal/test/crashtest", "kotlin-test", "cmd/parley", "react-native-test", "bench", "internal/test/compat",
	"internal/events/notify", "race:engine", "cluster", "internal/test/clustertest", "bench/sockets", "rest", "race:wal",
	"internal/test/wsconform", "tiering/object", "internal/test/apitest", "internal/events/kafka",
}

// A suite is a command that passes or fails as a whole.
type suite struct {
	name   string
	lane   lane
	needs  []string
	inputs inputs

	// For the tests of a Go package.
	dir       string
	race      bool
	namesakes int // how many earlier packages have the same last element in their path
}

// selectedBy reports whether a name on the command line means this suite. "go" and "race" each mean a group.
func (s suite) selectedBy(name string) bool {
	switch name {
	case "go":
		return s.dir != "" && !s.race
	case "race":
		return s.race
	}
	return s.name == name
}

// allSuites returns the suites in the order in which they start.
func allSuites() ([]suite, error) {
	packages, err := listPackages()
	if err != nil {
		return nil, err
	}
	server := packages.sources("cmd/parley")
	var suites []suite
	for _, t := range targets {
		s := suite{name: t.name, lane: t.lane, needs: t.needs, inputs: inputs{paths: slices.Concat(t.inputs, sharedInputs)}}
		if slices.Contains(t.needs, "build") {
			s.inputs.sources = server
		}
		suites = append(suites, s)
	}
	seen := map[string]int{}
	for _, dir := range packages.withTests() {
		base := path.Base(path.Join(module, dir))
		s := suite{name: dir, dir: dir, namesakes: seen[base], needs: []string{"build", "js"}}
		seen[base]++
		if dir == clusterTests || dir == "internal/test/compat" {
			s.needs = append(s.needs, "released-server")
		}
		s.inputs, err = packages.testInputs(dir)
		if err != nil {
			return nil, err
		}
		s.inputs.paths = append(s.inputs.paths, sharedInputs...)
		if slices.Contains(treeCheckers, dir) {
			s.inputs.paths = []string{everything}
		}
		if matches(computePackages, dir) {
			s.lane = compute
		}
		suites = append(suites, s)
		if matches(racePackages, dir) {
			s.name, s.race = "race:"+dir, true
			suites = append(suites, s)
		}
	}
	for _, pattern := range slices.Concat(racePackages, computePackages, defaultGCPackages, slowest) {
		if !slices.ContainsFunc(suites, func(s suite) bool { return matches([]string{pattern}, s.name) }) {
			return nil, fmt.Errorf("internal/test/suites/table.go names %q, which is no suite", pattern)
		}
	}
	slices.SortStableFunc(suites, func(a, b suite) int { return cmp.Compare(position(a), position(b)) })
	return suites, nil
}

func position(s suite) int {
	if i := slices.Index(slowest, s.name); i >= 0 {
		return i
	}
	return len(slowest)
}

// matches reports whether a package is in a list, where "dir/..." also stands for the packages below dir.
func matches(patterns []string, dir string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		parent, isTree := strings.CutSuffix(pattern, "/...")
		return dir == parent || (isTree && strings.HasPrefix(dir, parent+"/"))
	})
}
