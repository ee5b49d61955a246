package main

import "regexp"

// measurement is a command whose results the pages or the capacity model use.
type measurement struct {
	name    string // also of its result file
	runs    int    // 1, or rateRuns
	command string // for bash; of {a|b}, a recording uses a and a smoke run b
	parse   parser
}

// A published rate is the median of rateRuns runs of at least rateSeconds.
const (
	rateRuns    = 3
	rateSeconds = 20
)

const (
	window   = " --warmup {4s|200ms} --duration {20s|1s}" // the commit interval needs 4 s to adapt
	run      = "bin/parley bench run --json - "
	gateway  = "bin/parley bench gateway --json - "
	engine   = "bin/parley bench engine --json - "
	bulk     = gateway + "--shape pipelined --together --users 128 --inflight 256"
	room     = gateway + "--shape room --users {10000|100}"
	talk     = "bin/parley-peers talk --json --crashes=false --rounds 1"
	peer     = talk + " --users {200|20} --warmup {4s|200ms} --duration {20s|3s} --peers "
	logs     = "bin/logbench -logs {100000|500} "
	tiny     = "bench/benchrecord/smoke.yaml"
	goTest   = "PARLEY_TEST_BINARY=$PWD/bin/parley go test -vet=off -count=1 -v "
	longTest = "PARLEY_LONG=1 " + goTest
)

var logReads = matching(`\| (?P<row>\w+) \| (?P<warm_per_s>\d+) \| (?P<opened_per_s>\d+) \| (?P<cold_us>\d+) \| (?P<disk_mb>\d+) \|`)

var measurements = []measurement{
	{"sdk", rateRuns, "bin/sdkbench --tls --users {1000|20} --rate {1000|100}" + window, report},
	{"sdk-cluster", rateRuns, "bin/sdkbench --tls --nodes 3 --users {300|20} --rate {600|100}" + window, report},
	{"rest", 1, "bin/sdkbench --rest --users {300|20} --rate {600|100}" + window, report},
	{"rest-cluster", 1, "bin/sdkbench --rest --nodes 3 --users {300|20} --rate {600|100}" + window, report},
	{"everyday", rateRuns, run + "{everyday|" + tiny + "} --tls --duration {30s|1s}", report},
	{"prompt", rateRuns, run + "{prompt|" + tiny + "} --tls --duration {20s|1s}", report},

	// 17 million messages fill the 64 heads of one wide merge, with a tenth to spare. A fast machine needs twice as many for rateSeconds.
	{"bulk-paid", rateRuns, bulk + " --messages {34000000|50000}", report},
	// These fill eight wide merges, whose segments are then merged again.
	{"bulk-long", 1, bulk + " --tls --messages {140000000|50000}", report},
	{"bulk-replicated", rateRuns, bulk + " --tls --replicas 3" + window, report},
	{"bulk-burst", rateRuns, bulk + " --stages" + window, report},
	{"bulk-tls", rateRuns, bulk + " --tls --stages" + window, report},
	{"spread", rateRuns, gateway + "--shape spread --users {1000|100} --stages" + window, report},
	{"fanout", rateRuns, gateway + "--shape fanout --rate 600 --inflight 64" + window, report},
	{"singles", 1, bulk + " --singles 100" + window, report},
	{"recovery", rateRuns, bulk + " --trouble kill --warmup {8s|200ms} --duration 1s", report},
	{"engine-paid", rateRuns, engine + "--messages {25500000|20000} --conversations {375000|1000} --head-size 24MiB", report},
	// The steps span a factor of 64, so that slow and fast machines all keep up with the first, and not with the highest.
	{"overload", 1, gateway + "--shape steps --cpu 0.25 --users {8000|200} --steps " +
		"{500:5s,1000:5s,2000:5s,4000:5s,8000:5s,16000:5s,32000:5s,500:25s|" +
		"50:1s,100:1s,200:1s,400:1s,800:1s,1600:1s,3200:1s,50:2s}", stepsReport},

	{"peer-parley", rateRuns, peer + "parley", peerReport},
	{"peer-ejabberd", rateRuns, talk + " --users {200|20} --warmup {10s|200ms} --duration {20s|10s} --peers ejabberd", peerReport},
	{"peer-centrifugo", rateRuns, peer + "centrifugo", peerReport},
	{"peer-mosquitto", rateRuns, peer + "mosquitto", peerReport},
	{"peer-redis", rateRuns, peer + "redis-always", peerReport},
	{"peer-nats", rateRuns, peer + "nats-always", peerReport},
	{"peer-nats-default", rateRuns, peer + "nats", peerReport},
	{"peer-postgresql", rateRuns, peer + "postgresql", peerReport},

	{"room", rateRuns, room + " --singles 10" + window, report},
	{"room-ban", 1, room + " --singles 10 --trouble ban --warmup {4s|200ms} --duration {5s|1s}", report},
	{"room-overload", 1, gateway + "--shape room --users {30000|200} --gateways 2 --singles 10" + window, report},
	{"room-failover", 1, room + " --replicas 3 --trouble failover --warmup {4s|200ms} --duration {5s|1s}", report},

	// The inputs of the capacity model. The low rate of fleet is that of each of the model's shards.
	{"fleet", rateRuns, "bin/parley bench fleet --json - --tls --layouts 4x1+redis,3x64+redis --rate {683|100}" +
		"{ --return-rate 50| --users 90 --conversations 4 --return-rate 15 --settle 0s} --idle {5s|1s} --warmup {4s|1s} --duration {20s|2s}" +
		" --high-rate {3000|1000} --high-return-rate {120|60}",
		// A load during which the leader changed has no costs by role, and one that missed its high rate has no marginal cost.
		reportWith("nodes4_shards1_redis.gateway_marginal_cpu_us_per_msg", "nodes4_shards1_redis.gateway_marginal_cpu_us_per_return")},
	{"one-server", 1, run + "{one-server|" + tiny + "} --duration {1m|1s}", report},
	{"small-server", 1, run + "{small-server|" + tiny + "} --tls --serve=--memory=950MiB --duration {1m|1s}",
		reportWith("msgs_per_s", "server_cores", "rss_mb", "deliver_ms_p99")},
	{"gateway-50k", 1, gateway + "--shape spread --users {50000|5000} --clients 4 --gateways 4 --rate {5000|500}" +
		" --warmup {10s|200ms} --duration {30s|1s}", report},
	{"gateway-idle", 1, gateway + "--shape idle --users {10000|200} --duration {30s|1s}", report},
	{"gateway-connect", 1, gateway + "--shape connect --users {10000|200}", report},
	{"engine-human", 1, engine + "--locality human --on-disk {2000000|10000} --messages {3000000|20000}", report},
	{"engine-price", 1, engine + "--price --compress=false --conversations {100000|1000} --duration {5s|100ms}", report},
	{"engine-log", 1, engine + "--semantics log --compress=false --conversations {1000000|1000} --duration {12s|200ms}", report},
	{"engine-reads", 1, engine + "--reads --messages {500000|20000} --head-size 16MiB", report},
	{"years", 1, "bin/parley bench years --json - --messages {1000000|10000} --conversations {2000|20}" +
		" --years {3|2} --reads {1000|20}", report},

	{"logs-appends", rateRuns, logs + "-table appends -rounds 1 -step {1700ms|10ms}",
		matching(`\| (?P<row>\w+) \| (?P<alone_per_s>\d+) \| (?P<appends_per_s>\d+) \| (?P<opened_per_s>\d+) \|`)},
	{"logs-small", 1, logs + "-table small -step {500ms|10ms}", logReads},
	{"logs-large", 1, logs + "-table large -step {500ms|10ms}", logReads},
	{"logs-memory", 1, logs + "-memory {1000000|1000}", matching(`(?P<logs>\d+) logs .* (?P<peak_mib>\d+) MiB at the peak`)},

	{"kills", 1, "PARLEY_KILLS={40|3} " + goTest + "./internal/test/crashtest -run '^TestKill$'",
		matching(`(?P<faults>\d+) kills: (?P<acknowledged>\d+) acknowledged`)},
	{"power-cuts", 1, "PARLEY_SEEDS={200|10} " + goTest + "./internal/test/sim -run '^TestPowerCuts$'",
		matching(`(?P<faults>\d+) cuts .* (?P<acknowledged>\d+) acknowledged,`)},
	{"disk-errors", 1, "PARLEY_FAULT_STEP={2|32} " + goTest + "./internal/test/crashtest -run '^TestFailedWrites$'",
		matching(`(?P<faults>\d+) servers, .* failed (?P<row>\w+); (?P<acknowledged>\d+) receipts`)},
	{"balancer", 1, longTest + "./internal/test/clustertest -run '^TestBalancer$/(killed|cut_off|rejected|frozen)$'",
		matching(`TestBalancer/(?P<row>\w+)\n(?: .*\n)*? .*receive again after (?P<back_ms>\S+),`)},
	{"regions", 1, longTest + "./internal/test/clustertest -run '^TestLayoutLatency$'",
		matching(`(?P<row>\w+ to \w+), \d+ messages: p50 (?P<deliver_ms_p50>\S+), p99 (?P<deliver_ms_p99>\S+)`)},

	{"search", 1, goTest + "./internal/leader/search -run '^$' -bench OldAccount -benchtime {5x|1x}",
		matching(`BenchmarkOldAccount/(?P<row>\S+/(?:first-30|rare-word))\S*\s+\d+\s+(?P<ns>\d+) ns/op`)},
	{"migration", 1, goTest + "./internal/migrate -run '^$' -bench 'Migrate/={1000000|10000}$' -benchtime 1x",
		matching(`messages=(?P<messages>\d+)\S*\s+1\s+(?P<ns>\d+) ns/op.*\s(?P<command_mib>[\d.]+) command-MiB`)},

	{"room-browser", 1, "node clients/react/test/room.bench.mjs --seconds {30|10} --shots ${TMPDIR:-/tmp}",
		matching(`from key to frame: p50 (?P<key_ms_p50>\d+) ms, p99 (?P<key_ms_p99>\d+) ms`)},
	{"calls", 1, "ROUNDS={7|1} web/test/calls/run.sh bench.mjs",
		matching(`(?m)^(?P<row>[^:\n]+): median (?P<median_ms>\d+) ms, first (?P<first_ms>\d+) ms`)},
	{"replies", 1, "ROUNDS={5|1} node clients/server/test/replies.bench.mjs",
		matching(`(?m)^(?P<row>.+?) +median (?P<median_ms>\d+) ms, slowest (?P<slowest_ms>\d+) ms`)},
	{"mls", 1, "node clients/mls/test/bench.mjs --runs {7|1}", matching(`(?m)^\| (?P<row>[^|]+) \|.* (?P<cpu_ms>[\d.]+) \|$`)},
}

var choice = regexp.MustCompile(`\{([^{|}]*)\|([^{|}]*)\}`)

// form returns the command and the number of runs of a recording, or of a smoke run.
func (m measurement) form(smoke bool) (command string, runs int) {
	if smoke {
		return choice.ReplaceAllString(m.command, "$2"), 1
	}
	return choice.ReplaceAllString(m.command, "$1"), m.runs
}
