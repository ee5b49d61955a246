##@ More benchmarks
.PHONY: bench-peers bench-cluster count-links bench-encryption
.PHONY: cluster-availability years capacity build-peers

.PHONY: bench-record bench-pages bench-programs
bench-record: bench-programs ## record every published result and generate the pages; resumes; SMOKE=1 is a trial, and ONLY=a,b selects
	bin/benchrecord $(if $(SMOKE),--smoke) $(if $(ONLY),--only $(ONLY))

bench-pages: ## regenerate the README's results, the benchmarks page and the capacity page from the recording in docs/bench
	$(GO) run ./bench/benchrecord --pages

bench-programs: build build-peers build-logbench js react livekit kotlin-actor ## build and install what bench-record runs
	$(GO) build -o bin/ ./bench/benchrecord ./internal/test/sdkbench
	scripts/tools.sh strace haproxy ip chromium chromium-headless-shell python-packages
	scripts/peers.sh

.PHONY: bench-phones
bench-phones: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley
bench-phones: export PARLEY_JAVA_OPTIONS :=
bench-phones: build js react-native-actor kotlin-actor swift-actor ## the phone SDKs beside Node: opening a store, syncing and memory
	node clients/conformance/run.mjs bench --host Hermes=clients/react-native/actor.sh --host Kotlin=clients/kotlin/actor.sh --host Swift=clients/swift/actor.sh

.PHONY: bench-replies
bench-replies: build $(SERVER_JS) ## a streamed reply of 500 parts with 40 ms of latency, in each server SDK
	scripts/tools.sh python-packages
	node clients/server/test/replies.bench.mjs

.PHONY: bench-mls
bench-mls: kotlin-actor ## the MLS module in C and through JNI, beside Node
	node clients/mls/test/bench.mjs

bench-peers: build build-peers ## compare with other servers, or with PEERS=parley,nats; also kills them and cuts their power
	scripts/peers.sh
	bin/parley-peers talk $(if $(PEERS),--peers $(PEERS))

bench-cluster: build ## three replicas, paired with a standalone server
	bin/parley bench gateway --replicas 3 --baseline single --pairs 5 --shape pipelined --duration 8s
	bin/parley bench gateway --replicas 3 --baseline single --pairs 5 --shape spread --users 198 --rate 500 --duration 6s

count-links: ## connections and idle frames of 100 nodes, GATEWAYS (16) and 1,024 shards in one process; 160 need 16 GiB and more than two cores
	PARLEY_LONG=1 PARLEY_GATEWAYS=$(or $(GATEWAYS),16) $(GO) test -count=1 -timeout 30m -v -run TestFleetCostsFollowProcesses ./internal/routing/route

bench-encryption: build $(JS_DEPS) ## client CPU in an encrypted group of 1,000 devices, with both SDKs; linking a device
	$(GO) test ./client/e2ee -run '^$$' -bench LargeGroup -benchtime 1x
	$(GO) test ./client/e2ee -run '^$$' -bench Link -benchtime 1x -timeout 30m
	cd clients/js && PARLEY_TEST_BINARY=$(CURDIR)/bin/parley npm run --silent bench
	cd clients/js && for n in 10000 100000; do PARLEY_TEST_BINARY=$(CURDIR)/bin/parley npm run --silent bench -- link $$n || exit; done

cluster-availability: ## kill or restart a node every minute for 30 minutes; prints the share of sends acknowledged in 2 s
	PARLEY_AVAILABILITY=30m $(GO) test -count=1 -timeout 1h -v -run TestAvailability ./internal/test/clustertest

MESSAGES ?= 50000000
years: ## three years of history with MESSAGES (50,000,000) messages and an S3 archive
	scripts/years.sh $(MESSAGES)

capacity: bench-pages ## regenerate docs/internals/capacity.md and the model's built-in inputs from the recorded results

.PHONY: bench-logs build-logbench
bench-logs: build-logbench ## package logs beside SQLite, bbolt and Pebble, and its memory; DATA=DIR measures another disk
	for table in appends small large; do bin/logbench -data $(or $(DATA),bin) -table $$table || exit; done
	bin/logbench -data $(or $(DATA),bin) -memory 1000
	bin/logbench -data $(or $(DATA),bin) -memory 1000000

build-logbench: ## build bin/logbench; needs a C compiler
	cd bench/peers && CGO_ENABLED=1 $(GO) build -o ../../bin/logbench ./logbench

build-peers: ## build bin/parley-peers; needs a C compiler
	cd bench/peers && CGO_ENABLED=1 $(GO) build -o ../../bin/parley-peers .
