package main

import (
	"maps"
	"slices"
	"strings"
)

const (
	clusterTests = "internal/test/clustertest"
	crashTests   = "internal/test/crashtest"
	e2eeTests    = "internal/test/e2eetest"

	scenarios     = "node clients/js/scenario/run.mjs"
	browserRunner = "node --test-reporter=spec web/test/run.mjs "
	fourShards    = "PARLEY_SHARDS=4 PARLEY_NODES=6 "
	fourPollers   = "PARLEY_POLLERS=4 "                        // a machine with few cores would choose one
	makeTarget    = "make --assume-old=build --assume-old=js " // both are built before the first row
)

// releaseTable returns the rows of `make release-check`, the most important first. Each runs scenarios that
// `make test-all` lacks, once.
func releaseTable(browserFiles []string) []row {
	var browsers []row
	groups := groupFiles("messenger", browserFiles, browserRows)
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		command := "LONG=1 " + browserRunner + "--beyond-gate " + strings.Join(groups[name], " ")
		browsers = append(browsers, row{name: name, command: command, paths: []string{bundle}})
	}
	return slices.Concat(latestReleaseRows, clusterRows, []row{{name: "test-go-long", rest: true}}, browsers, laterRows)
}

const browserRows = 6

// latestReleaseRows check what the latest release was promised.
var latestReleaseRows = []row{
	{name: "rolling-upgrade", dir: clusterTests, tests: "TestRollingUpgrade"},
	{name: "released-clients", dir: e2eeTests, tests: "TestReleasedClients.*|TestDevicesOfAnEarlierRelease",
		command: "RELEASED_CLIENTS_SERVER=$PARLEY_TEST_BINARY scripts/released-clients.sh"},
}

var clusterRows = []row{
	{name: "cluster-recovery", dir: clusterTests, tests: "TestRecover.*|TestNewAddresses"},
	{name: "cluster-restore", dir: clusterTests, tests: "TestRestore.*|TestStandaloneRestoresAtStart|TestScheduleFollowsTheLeader"},
	{name: "cluster-disks", dir: clusterTests, tests: "TestEveryLossOfDisks|TestRolledBackDisk"},
	{name: "cluster-repair", dir: clusterTests, tests: "TestSelfRepair.*"},
	{name: "cluster-health", dir: clusterTests, tests: "TestHealth.*|TestReadinessWhen.*"},
	{name: "cluster-shards/grow", dir: clusterTests, tests: "TestGrowWithKills"},
	{name: "cluster-shards/layouts", dir: clusterTests, tests: "TestLayout(Of|Is|Under|With).*"},
	{name: "cluster-shards/outages", dir: clusterTests, tests: "TestShardDown|TestRegions"},
	{name: "cluster-balancer", dir: clusterTests, tests: "TestBalancer"},
	{name: "chart-pods", dir: clusterTests, tests: "TestHelm"},
	{name: "chart-test", dir: "internal/test/charttest"},
	{name: "idle-calls", dir: "internal/test/idletest"},
}

var (
	swift     = []string{"clients/swift", "clients/mls"}
	reactApps = []string{"clients/react/dist", "clients/js/dist", "examples"}
)

var laterRows = []row{
	// Calls and other browsers.
	{name: "calls/server", command: "scripts/calls-test.sh", dir: "internal/test/apitest",
		tests: "TestCallsAcrossShardsSurviveAFailover",
		paths: []string{"internal/leader/livekit/*", "internal/leader/livekit", "internal/leader/calls/*"}},
	{name: "calls/browsers", command: "scripts/livekit.sh && make react && web/test/calls/run.sh", rebuilds: true,
		paths: slices.Concat(reactApps, []string{"web/test/calls", bundle})},
	{name: "three-browsers", paths: []string{"web/test/engines", bundle},
		command: "scripts/tools.sh browsers && npm ci --prefix web/test/engines && node --test web/test/engines/journey.mjs"},

	// The race detector, on the packages for which `make test-all` has no time, and in the server's processes.
	{name: "race/node", dir: "node", command: raceTest + "node -short"},
	{name: "race/chat", dir: "internal/chat", command: raceTest + "internal/chat -short"},
	{name: "race/rest", dir: "internal/rest", command: raceTest + "internal/rest -short"},
	{name: "race/logs", dir: "logs", command: raceTest + "logs -short"},
	{name: "race/client", dir: "client", command: raceTest + "client -short"},
	{name: "race/faults", dir: clusterTests, tests: "TestFaults", env: fourPollers + raceServer},
	{name: "race/kills", dir: crashTests, tests: "TestKill|TestStoreKilledBehindGateways|TestGatewayKilled",
		env: fourPollers + "PARLEY_KILLS=8 " + raceServer},

	{name: "pollers/crash", dir: crashTests, command: fourPollers + goTest + crashTests},

	// The SDKs.
	{name: "scenarios", command: "PARLEY_LONG=1 " + scenarios + " --sdk go --sdk js", paths: scenarioInputs},
	{name: "shard-suites/js", command: fourShards + scenarios + " --sdk js", paths: scenarioInputs},
	{name: "shard-suites/model", dir: "internal/test/model", command: fourShards + goTest + "internal/test/model"},
	{name: "long/js-test", command: "LONG=1 node clients/js/test/run.mjs encrypted-features.test.ts bad-network.test.ts",
		paths: []string{"clients/js/test/encrypted-features.test.ts", "clients/js/test/bad-network.test.ts", "clients/js/dist"}},
	{name: "long/everyday", command: "LONG=1 node clients/js/test/run.mjs everyday.test.ts",
		paths: []string{"clients/js/test/everyday.test.ts", "clients/js/dist"}},
	{name: "long/react-test", command: makeTarget + "react-test LONG=1", rebuilds: true,
		paths: slices.Concat(reactApps, []string{"clients/react/test/*.test.mjs"})},
	{name: "long/react-native-test", command: makeTarget + "react-native-test LONG=1",
		paths: slices.Concat(scenarioInputs, builds["react-native-actor"].inputs, reactApps, []string{"scripts/npm-pack.sh"}), rebuilds: true},
	{name: "long/kotlin-test", command: makeTarget + "kotlin-test LONG=1",
		paths: slices.Concat(scenarioInputs, builds["kotlin-actor"].inputs), rebuilds: true},
	{name: "long/swift-test", command: makeTarget + "swift-test LONG=1",
		paths: slices.Concat(scenarioInputs, swift, []string{"scripts/swift.sh", "clients/swift/resources.sh"}), rebuilds: true},
	{name: "phones-together", paths: slices.Concat(scenarioInputs, swift), command: makeTarget + "kotlin-actor swift-actor && " +
		"LONG=1 node clients/conformance/run.mjs together --host Kotlin=clients/kotlin/actor.sh --host Swift=clients/swift/actor.sh"},
	{name: "react-apps", command: "scripts/npm-pack.sh && node clients/react/test/new-apps.mjs", paths: reactApps, rebuilds: true},

	// Builds and release files.
	{name: "dist-check", dir: "internal/test/deploytest", rebuilds: true, usesHEAD: true,
		command: "export PLATFORMS=${PLATFORMS:-linux/$(go env GOARCH)}; scripts/dist.sh && scripts/dist-check.sh",
		paths:   []string{"clients", "deploy", "tools", "web", "README.md", "LICENSE", "Dockerfile"}},
	{name: "macos-build", command: "GOOS=darwin GOARCH=arm64 go build -o /dev/null ./cmd/parley"},
	{name: "macos-vet", command: "GOOS=darwin GOARCH=arm64 go vet $(scripts/test.sh --packages)", paths: []string{"*.go"}},
	{name: "mls-check", command: "scripts/mls.sh --check", paths: []string{"clients/mls/crate", "internal/mls"}, noServer: true},
	{name: "site-search", command: "scripts/site.sh && node --test web/test/site-search.mjs",
		paths: []string{"docs", "*.md"}, noServer: true},

	// A sample of the searches.
	{name: "mutants-short", dir: "internal/test/sim", command: "scripts/mutants.sh --quick ack-before-sync cut-past-log repeat-as-new"},
	{name: "new-seeds/kills", dir: crashTests, tests: "TestKill", env: newSeeds + "PARLEY_KILLS=40"},
	{name: "new-seeds/sim", dir: "internal/test/sim", tests: "TestSimulator", env: newSeeds + "PARLEY_SEEDS=400"},
	{name: "new-seeds/cluster-sim", dir: "internal/test/clustersim", tests: "TestCluster", env: newSeeds + "PARLEY_SEEDS=150"},
}
