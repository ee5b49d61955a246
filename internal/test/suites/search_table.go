package main

// searchTable has the rows of `make test-long`. Rows that have never run go in this order.
var searchTable = []row{
	{name: "sim-long", dir: "internal/test/sim", tests: "TestSimulator", env: "PARLEY_SEEDS=${SEEDS:-12000}"},
	{name: "cluster-sim", dir: "internal/test/clustersim", tests: "TestCluster", env: "PARLEY_SEEDS=${SEEDS:-2000}"},
	// From seed 1 on, the simulator must also reach each of its rare events.
	{name: "cluster-sim-reach", dir: "internal/test/clustersim",
		command: "PARLEY_SEEDS=2000 " + goTest + "internal/test/clustersim -run '^TestCluster$'"},
	{name: "mutants", command: "scripts/mutants.sh", parts: 12},

	// Crashes.
	{name: "crash/kills", dir: crashTests, tests: "TestKill", env: "PARLEY_KILLS=${N:-200}"},
	{name: "crash/power-cuts", dir: "internal/test/sim", tests: "TestPowerCuts", env: "PARLEY_SEEDS=$((5 * ${N:-200}))"},
	{name: "crash/lost-tail", dir: "internal/test/sim", tests: "TestTruncating.*", env: "PARLEY_SEEDS=${N:-200}"},
	{name: "crash/engine", dir: "engine", tests: "TestCrash", env: "PARLEY_SEEDS=$((15 * ${N:-200}))"},
	{name: "crash/wal", dir: "wal", tests: "TestPowerCut", env: "PARLEY_SEEDS=$((5 * ${N:-200}))"},
	{name: "crash/failed-writes", dir: crashTests, tests: "TestFailedWrites", env: "PARLEY_FAULT_STEP=1"},
	{name: "crash-long/options", dir: "internal/chat", tests: "TestMetamorphic", env: "PARLEY_SEEDS=3000"},
	{name: "crash-long/disk-errors", dir: "engine", tests: "TestInjectedErrors", env: "PARLEY_INJECT_STEP=1"},
	{name: "crash-long/flipped-bits", dir: "internal/verify", tests: "TestEveryFlippedBit", env: "PARLEY_FLIPS=1"},
	{name: "crash-counts", dir: "internal/verify", tests: "TestCounts", env: "PARLEY_MESSAGES=1000000 PARLEY_CRASHES=50"},
	{name: "crash-tiers", dir: "internal/verify", tests: "TestTiersUnderFaults",
		env: "PARLEY_TIER_FAULTS=1000 PARLEY_SEED=$FIRST_SEED", parts: 5},
	{name: "crash-events", dir: crashTests, tests: "TestEventsSurviveKills"},
	{name: "cluster-faults", dir: clusterTests, tests: "TestFaults"},

	// Models and load.
	{name: "model-long", dir: "internal/test/model", tests: "TestModel", env: "PARLEY_SEEDS=${WORLDS:-1000}"},
	{name: "lives", dir: e2eeTests, tests: "TestLives", env: "PARLEY_LIVES=${LIVES:-60}"},
	{name: "encryption/random", dir: e2eeTests, tests: "TestRandom"},
	{name: "encryption/tampering", dir: e2eeTests, tests: "TestTamperedFields"},
	{name: "soak-short", command: "LENGTH=15m scripts/soak.sh soak"}, // too short to check memory growth, which `make soak` does
	{name: "chaos-short", command: "LENGTH=15m scripts/soak.sh chaos"},
	{name: "test-years", dir: "bench", tests: "TestYears.*", env: "PARLEY_YEARS=5000000"},
	{name: "cluster-fleet", dir: clusterTests, tests: "TestFleet", env: "PARLEY_FLEET_SHARDS=${SHARDS_FLEET:-240}"},
	{name: "search", rest: true},

	// The decoders.
	{name: "frame-mutants", command: "go run ./internal/test/wsconform/mutants"},
	{name: "fuzz", command: "scripts/fuzz.sh ${EACH:-30s}", parts: 2},
	{name: "search/rest-check", command: makeTarget + "rest-check LONG=1"},

	// The SDKs and the messenger.
	{name: "search/js-test", command: "SEED=$FIRST_SEED " + makeTarget + "js-test LONG=1", paths: []string{"clients/js/dist"}},
	{name: "search/scroll", command: "PARLEY_SEARCH=1 " + browserRunner + "scroll.test.mjs"},
	{name: "search/leaving", command: "PARLEY_SEARCH=1 " + browserRunner + "leaving.test.mjs"},
	{name: "search/shards/go", command: "PARLEY_LONG=1 " + fourShards + scenarios + " --sdk go", paths: scenarioInputs},
	{name: "search/shards/js", command: "PARLEY_LONG=1 " + fourShards + scenarios + " --sdk js", paths: scenarioInputs},
	phoneKills("react-native"),
	phoneKills("kotlin"),
	phoneKills("swift"),

	// Benchmarks that also check their results, and static checks.
	{name: "cluster-pauses", dir: clusterTests, tests: benchmarkTests, env: "PARLEY_AVAILABILITY=4m"},
	{name: "test-peers-long", command: "scripts/peers.sh nats-server redis-server postgres && cd bench/peers && " +
		"export CGO_ENABLED=1 && go vet ./... && PARLEY_LONG=1 go test -count=1 ./..."},
	{name: "all-platforms", command: "scripts/dist.sh", paths: scenarioInputs, rebuilds: true},
	{name: "macos-lint", command: "make lint LONG=1"},

	// raceRows adds the Go packages to this group.
	{name: raceGroup + "/scenarios", paths: scenarioInputs,
		command: raceServer + `env PARLEY_LONG=1 CGO_ENABLED=1 GOFLAGS="$GOFLAGS -race" ` + scenarios + " --sdk go"},
}

const (
	raceGroup = "test-race-long"

	// benchmarkTests of clusterTests measure scenarios that other tests check, so the release check leaves them out.
	benchmarkTests = "TestGrowPauses|TestLayoutLatency|TestAvailability"
)

func phoneKills(sdk string) row {
	run := "LONG=1 KILLS=${KILLS:-200} node clients/conformance/run.mjs kills -- clients/" + sdk + "/actor.sh"
	return row{name: "phone-kills/" + sdk, command: makeTarget + sdk + "-actor && " + run, paths: scenarioInputs}
}

// unracedPackages check files and builds, or need the static binary.
var unracedPackages = []string{
	".", "internal/test/buildtest", "internal/test/charttest", "internal/test/deploytest", "internal/test/publishtest",
	"internal/test/reactions",
}

// goOnlyRows are the rows and groups that need none of the tools of `make tools`, and so no root.
var goOnlyRows = []string{
	"crash-long", "crash-counts", "crash-tiers", "sim-long", "cluster-sim", "model-long", "soak-short", "chaos-short",
	"fuzz", "macos-build", "macos-vet", "mutants-short", "idle-calls", "mls-check",
}
