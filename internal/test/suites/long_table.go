package main

// The tables of `make test-long`. A row should take at most rowMax on two cores; split one that takes longer.
// A name such as "crash/kills" belongs to the group "crash". `make NAME` runs a row or a group.

// longCommands run in Bash. ${NAME:-default} is a size that the caller can change, as in `make crash N=40`.
var longCommands = []struct{ name, command string }{
	// Rows that have never run go in this order, so those that reach the most code come first.
	{"mutants", "scripts/mutants.sh"},
	{"sim-long", "scripts/sim-long.sh ${SEEDS:-12000}"},
	{"cluster-sim", "scripts/cluster-sim.sh ${SEEDS:-2000}"},

	// Crashes and load.
	{"crash", "scripts/crash.sh ${N:-200}"},
	{"crash-long/options", "PARLEY_SEEDS=3000 go test ./chat -count=1 -timeout 2h -v -run TestMetamorphic"},
	{"crash-long/power-cuts", "PARLEY_SEEDS=3000 go test ./engine -count=1 -timeout 2h -v -run TestCrash"},
	{"crash-long/disk-errors", "PARLEY_INJECT_STEP=1 go test ./engine -count=1 -timeout 2h -v -run TestInjectedErrors"},
	{"crash-long/flipped-bits", "PARLEY_FLIPS=1 go test ./verify -count=1 -timeout 2h -v -run TestEveryFlippedBit"},
	{"crash-counts", "PARLEY_MESSAGES=1000000 PARLEY_CRASHES=50 go test ./verify -count=1 -timeout 2h -v -run TestCounts"},
	{"crash-tiers", "PARLEY_TIER_FAULTS=1000 PARLEY_SEED=$PART go test ./verify -count=1 -timeout 2h -v -run TestTiersUnderFaults"},
	{"model-long", "scripts/model-long.sh ${WORLDS:-1000}"},
	{"lives", "PARLEY_LIVES=${LIVES:-60} go test ./internal/test/e2eetest -count=1 -timeout 2h -v -run '^TestLives$'"},
	{"soak-short", "LENGTH=15m scripts/soak.sh soak"}, // too short to check memory growth, which `make soak` does
	{"chaos-short", "LENGTH=15m scripts/soak.sh chaos"},
	{"test-years", "PARLEY_YEARS=5000000 go test ./bench -count=1 -timeout 1h -run TestYears"},
	{"cluster-fleet/processes",
		"PARLEY_LONG=1 PARLEY_FLEET_SHARDS=${SHARDS_FLEET:-240} go test ./" + clusterTests + " -count=1 -timeout 1h -v -run TestFleet"},

	// The decoders.
	{"frame-mutants", "go run ./internal/test/wsconform/mutants"},
	{"fuzz", "scripts/fuzz.sh ${EACH:-30s}"},

	// The long forms of the suites in scripts/suites.mk.
	{"long/js-test", "make js-test LONG=1"},
	{"long/web-test", "make web-test LONG=1"},
	{"long/react-test", "make react-test LONG=1"},
	{"long/react-native-test", "make react-native-test LONG=1"},
	{"long/kotlin-test", "make kotlin-test LONG=1"},
	{"long/swift-test", "make swift-test LONG=1"},
	{"long/rest-check", "make rest-check LONG=1"},
	{"long/lint", "make lint LONG=1"},

	// The SDKs.
	{"scenarios", scenarios + " --sdk go --sdk js"},
	{"shard-suites/go", fourShards + scenarios + " --sdk go"},
	{"shard-suites/js", fourShards + scenarios + " --sdk js"},
	{"shard-suites/model", fourShards + "go test ./internal/test/model -count=1 -timeout 1h"},
	{raceGroup + "/scenarios", `CGO_ENABLED=1 GOFLAGS="$GOFLAGS -race" ` + scenarios + " --sdk go"},
	{"three-browsers", "make build web/node_modules/.package-lock.json && scripts/tools.sh browsers && " +
		"npm ci --prefix web/test/engines && node --test web/test/engines/journey.mjs"},
	{"calls/browsers", "make build livekit js react web/node_modules/.package-lock.json && web/test/calls/run.sh"},
	{"site-search", "make site web/node_modules/.package-lock.json && node --test web/test/site-search.mjs"},
	{"react-apps", "make npm-packages && node clients/react/test/new-apps.mjs"},
	{"phones-together", "make kotlin-actor swift-actor && " +
		"LONG=1 node clients/conformance/run.mjs together --host Kotlin=clients/kotlin/actor.sh --host Swift=clients/swift/actor.sh"},

	// The server with the real LiveKit.
	{"calls/server", "scripts/calls-test.sh"},

	// Builds and release files.
	{"cross-compile", "GOOS=darwin GOARCH=arm64 go build -o /dev/null ./cmd/parley"},
	{"dist-check", "make dist && scripts/dist-check.sh"},
	{"mls-check", "scripts/mls.sh --check"},
	{"test-peers-long", "scripts/peers.sh nats-server redis-server postgres && cd bench/peers && " +
		"export CGO_ENABLED=1 && go vet ./... && PARLEY_LONG=1 go test -count=1 ./..."},
}

// goOnlyRows are the rows and groups that need none of the tools of `make tools`, and so no root.
var goOnlyRows = []string{
	"crash-long", "crash-counts", "crash-tiers", "sim-long", "cluster-sim", "model-long", "soak-short", "chaos-short",
	"fuzz", "cross-compile", "idle-calls", "mls-check",
}

// longParts splits a command into so many rows, which get the variables PART (from 1) and PARTS.
var longParts = map[string]int{"crash-tiers": 5, "mutants": 12, "fuzz": 2, "long/web-test": 3}

const (
	scenarios    = "PARLEY_LONG=1 node clients/js/scenario/run.mjs"
	fourShards   = "PARLEY_SHARDS=4 PARLEY_NODES=6 "
	clusterTests = "internal/test/clustertest"
	upgradeTest  = "TestRollingUpgrade" // in clusterTests; it has a row for each release

	// Every Go package has a row in each of these groups: its long form, and its tests under the race detector.
	goGroup   = "test-go-long"
	raceGroup = "test-race-long"
)

// longGoTests take tests out of their package's row in goGroup, by the beginnings of their names. They stay in that group.
var longGoTests = []struct{ name, dir, tests string }{
	{"chart-pods", clusterTests, "TestHelm"},
	{"chart-test", "internal/test/charttest", "Test"},
	{"cluster-balancer", clusterTests, "TestBalancer"},
	{"cluster-disks", clusterTests, "TestEveryLossOfDisks|TestRolledBackDisk"},
	{"cluster-faults", clusterTests, "TestFaults"},
	{"cluster-fleet/idle", "internal/cluster/replica", "TestIdleCostsFollowNodes"},
	{"cluster-health", clusterTests, "TestHealth|TestReadiness"},
	{"cluster-recovery", clusterTests, "TestRecover|TestNewAddresses"},
	{"cluster-repair", clusterTests, "TestSelfRepair"},
	{"cluster-restore", clusterTests, "TestRestore|TestStandaloneRestores|TestScheduleFollows"},
	{"cluster-shards/grow", clusterTests, "TestGrow"},
	{"cluster-shards/layouts", clusterTests, "TestLayout"},
	{"cluster-shards/outages", clusterTests, "TestShardDown|TestRegions"},
	{"cluster-shards/services", "node", "TestKafkaAcrossShards|TestHookAcrossShards|TestRegistryAcrossSplits"},
	{"crash-events", "internal/test/crashtest", "TestEventsSurviveKills"},
	{"encryption/lives", "internal/test/e2eetest", "TestLives"},
	{"encryption/random", "internal/test/e2eetest", "TestRandom"},
	{"encryption/tampering", "internal/test/e2eetest", "TestTamperedFields|TestAddedLeaves"},
	{"idle-calls", "internal/test/idletest", "Test"},
}
