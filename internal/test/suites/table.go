package main

// A target is a suite that the Makefile runs.
type target struct {
	name  string
	lane  lane
	needs []string // builds, whose inputs it has too
	// inputs are those that neither its recipe nor its scripts name; see repository.add.
	inputs []string
	// listing is set if its runner takes onlyVariable.
	listing *listing

	// A target that takes FILES is a suite for each test file, so that a changed file runs alone.
	files string // their pattern
	parts int    // if starting costs too much for that, the number of suites that share the files
}

var targets = []target{
	{name: "web-test", needs: []string{"build"}, files: browserTests, parts: 8, inputs: []string{bundle}, listing: browserListing},
	{name: "js-test", needs: []string{"build", "js"}, files: "clients/js/test/*.test.ts", listing: nodeListing},
	{name: "react-test", needs: []string{"build", "js", "react"}, files: "clients/react/test/*.test.mjs"},
	{name: "server-sdks-test", needs: []string{"build", "js"}, files: "clients/server/test/*.test.mjs", inputs: serverSDKs},
	{name: "js-scenarios", needs: []string{"build", "js"}, inputs: scenarioInputs, listing: scenarioListing},
	{name: "go-scenarios", needs: []string{"build", "js"}, inputs: scenarioInputs, listing: scenarioListing},
	{name: "react-native-test", needs: []string{"build", "js", "react-native-actor"}, inputs: scenarioInputs, listing: conformanceListing},
	{name: "kotlin-test", needs: []string{"build", "js", "kotlin-actor"}, inputs: scenarioInputs, listing: conformanceListing},
	{name: "manual-examples", needs: []string{"build", "js"}, inputs: []string{"docs/features"}},
	{name: "rest-check", needs: []string{"build"}},

	{name: "vet", lane: compute, inputs: []string{"*.go", "*go.mod"}},
	{name: "lint-go", lane: compute, inputs: []string{"*.go", "*go.mod", ".golangci.yml"}},
	{name: "lint-js", lane: compute, inputs: []string{"*.ts", "*.tsx", "*.js", "*.jsx", "*.mjs", "*.editorconfig"}},
	{name: "js-types", lane: compute, inputs: []string{"clients/js", "clients/js/test/*", "web/test/*.d.mts", "tsconfig*.json"}},
	{name: "js-layering", lane: compute, inputs: []string{"*.ts", "*.tsx", "clients/kotlin/sample", "clients/swift/Sample"}},
	{name: "css-compat", lane: compute, needs: []string{"react"}, inputs: []string{"docs", baselines}},
	{name: "server-sdks-check", lane: compute, inputs: []string{"clients/server", "ruff.toml", "*.py"}},
	{name: "released-exports", lane: compute, inputs: releasedSDKs},
	{name: "generate-check", lane: compute, inputs: []string{"wire", "clients/js/src/wire", "./internal/leader/request"}},
	{name: "swift-generate-check", lane: compute, inputs: []string{"clients/js/src", "clients/swift"}},
	{name: "site", lane: compute, inputs: []string{"docs", "*.md"}},
	{name: "web-check", lane: compute, needs: []string{"js"}, inputs: webSources},
}

const (
	// bundle is embedded in the server, but is an input only of what opens a page.
	bundle       = "web/dist"
	browserTests = "web/test/*.test.mjs"
	baselines    = "internal/test/compat/testdata"
)

var (
	makefiles = []string{"Makefile", "scripts/suites.mk"}

	scenarioInputs = []string{
		"clients/scenarios", "clients/conformance", "clients/js/scenario", "./internal/test/scenario", "./internal/test/goactor",
	}
	serverSDKs = []string{
		"clients/server/admin", "clients/server/python", "clients/server/node", "clients/server/test/testdata", "examples",
	}
	releasedSDKs = []string{
		"clients/js/src", "clients/react/src", "clients/react-native/src", "clients/server/node/src", "clients/swift", baselines,
	}
	webSources = []string{
		"web/*", "web/src", "web/console", "web/worker", "web/public", bundle, "web/vite.config.ts",
		"clients/js/src", "clients/react/src", "clients/server/node/src",
	}
)

// A build is a target of the Makefile whose output suites read. It runs once, before them.
type build struct {
	outputs []string // a suite that names one of these needs the build
	inputs  []string // see repository.add
}

var builds = map[string]build{
	"build": {[]string{"bin/parley"}, []string{"./cmd/parley", "scripts/build.sh"}},
	"js": {
		[]string{"clients/js/dist", "clients/server/node/dist"},
		[]string{"clients/js/build.mjs", "clients/js/*", "clients/js/src", "clients/server/node/*", "clients/server/node/src"},
	},
	"react": {
		[]string{"clients/react/dist"},
		[]string{"clients/react/build.mjs", "clients/react/*", "clients/react/src", "clients/react/test/slot-types.tsx", "clients/js/src"},
	},
	"react-native-actor": {nil, []string{"clients/react-native/test/hermes/build.mjs", "clients/react-native", "clients/mls"}},
	"kotlin-actor":       {nil, []string{"clients/kotlin/build.sh", "clients/kotlin", "clients/mls", baselines}},
	"released-server":    {[]string{"bin/released"}, []string{"scripts/released-server.sh"}},
}

// buildOf returns the build that writes a path, or "".
func buildOf(name string) string {
	for target, b := range builds {
		for _, output := range b.outputs {
			if isBelow(name, output) {
				return target
			}
		}
	}
	return ""
}

// unnamedInputs are what the tests of a Go package read without naming it, such as by walking the repository.
// A package that reads everything runs each time, so it must be quick, and need no build and nothing that `make tools` puts in the clone.
var unnamedInputs = map[string][]string{
	"internal/test/repository":  {everything},
	"internal/test/suites":      {everything},
	"internal/test/compat":      {product, "tools/go.*", "bin/released"},
	"internal/test/reactions":   {everything},
	"bench/benchrecord":         {"*.md", "*.tmpl"},
	"internal/mls":              {"clients/mls/crate"},
	"cmd/parley":                {product},
	"node":                      {product, "tools/js/check-webhooks.mjs"},
	"internal/test/deploytest":  {bundle},
	"internal/test/charttest":   {"deploy", "LICENSE"},
	"internal/test/publishtest": {".github/workflows"},
	clusterTests:                {"bin/released"},
}

// bundleTests are the tests that read the bundle in packages that take too long to run whole after each change to the
// messenger. They also run as a suite of their own, "bundle:" and the package, and only that has the bundle as an input.
var bundleTests = map[string]string{"node": "TestPage.*|TestMessenger.*"}

// racePackages are the message path, whose tests also run with -race and -short.
var racePackages = []string{"wal", "engine", "internal/leader/...", "internal/routing/route", "gateway", "internal/routing/link"}

// computePackages have no test that a stall can fail: they use a simulated clock or none.
var computePackages = []string{
	".", "internal/verify", "wire", "tiering/segment", "internal/chat/rules",
	"internal/test/repository", "internal/test/sim", "internal/test/clustersim",
	"internal/base/clock", "internal/shard/directory", "internal/cluster/member", "internal/routing/merge", "internal/shard/mux",
	"internal/cluster/peer", "internal/cluster/placement", "internal/cluster/replica", "internal/cluster/resize",
	"internal/routing/route", "internal/shard", "internal/backup/shardlog",
}

// defaultGCPackages test the server's process, which tunes its garbage collector only if GOGC is not set.
var defaultGCPackages = []string{
	"cmd/parley", "bench/...", "internal/test/crashtest", "internal/test/deploytest", "internal/test/wsconform",
}

// slowest lists the suites and targets that start first, so that none of them is left running alone at the end.
// Suites that keep a CPU busy alternate with suites that mostly wait, so that the CPUs are neither idle nor overloaded.
var slowest = []string{
	"node", e2eeTests, "web-test", clusterTests, "kotlin-test", "internal/leader/presence", "internal/test/compat", crashTests, "race:engine",
	"rest-check", "react-native-test", "cmd/parley", "internal/test/apitest", "bench", "js-scenarios", "client/e2ee", "react-test",
	"js-test/lost-phone", "js-test/resend", "js-test/encryption", "js-test/backup", "js-test/devices", "js-test/browser",
	"go-scenarios", "server-sdks-test", "internal/events/notify", "internal/events/kafka", "internal/leader", "race:internal/leader",
	"gateway", "race:gateway", "bench/sockets", "internal/rest", "race:wal", "internal/test/wsconform", "tiering/object", "js-test",
}
