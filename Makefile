.DEFAULT_GOAL := help
GO ?= go
# Binaries are static. Only the race detector and bench/peers (SQLite) need a C compiler.
export CGO_ENABLED := 0
# Without paths in the objects, all checkouts share the build cache.
export GOFLAGS := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS)) -trimpath
# scripts/tools.sh installs a newer Node.js here if the system's is too old.
export PATH := $(CURDIR)/bin/node/node_modules/.bin:$(PATH)

JS_DEPS := clients/js/node_modules/.package-lock.json
WEB_DEPS := web/node_modules/.package-lock.json clients/react/node_modules/.package-lock.json $(JS_DEPS)
REACT_DEPS := clients/react/test/react18/node_modules/.package-lock.json $(WEB_DEPS)
REACT_NATIVE_DEPS := clients/react-native/node_modules/.package-lock.json $(WEB_DEPS)
LINT_DEPS := tools/js/node_modules/.package-lock.json
PUSH_DEPS := internal/events/push/node_modules/.package-lock.json
E2EE_DEPS := internal/test/e2eetest/node_modules/.package-lock.json
SERVER_JS := clients/server/node/dist/index.js

%/node_modules/.package-lock.json: %/package-lock.json
	cd $* && npm ci --no-audit --no-fund --loglevel error
	touch $@

$(SERVER_JS): $(wildcard clients/server/node/src/*.ts clients/server/node/*.json) $(JS_DEPS)
	cd clients/server/node && npm run --silent build

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-21s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Build and run
.PHONY: build run demo cluster dist release npm-packages python-package server-sdks js react web mls screenshots generate docs fmt tools

build: ## build bin/parley
	$(GO) build -o bin/parley ./cmd/parley

run: build ## start a development server and the messenger on 127.0.0.1:8080
	bin/parley serve --dev

demo: build ## the same with sample users and history, stored in demo-data/
	bin/parley demo

cluster: build ## start three development nodes and the messenger on 127.0.0.1:8080 to 8082; NODES and SHARDS for more
	scripts/cluster.sh

dist: $(REACT_NATIVE_DEPS) ## build release archives, Debian packages, the SDKs and the Helm chart into dist/; SBOM=1 adds a bill of materials
	scripts/dist.sh

release: ## guard COMMIT as the release VERSION: record its baselines, and set the next number
	scripts/release.sh '$(COMMIT)' '$(VERSION)'

npm-packages: $(REACT_NATIVE_DEPS) ## pack only the npm packages into dist/
	scripts/npm-pack.sh

python-package: ## pack only the Python server SDK into dist/
	scripts/python-pack.sh

js: $(JS_DEPS) $(SERVER_JS) ## build the JavaScript SDKs for clients and servers
	cd clients/js && npm run --silent build

react: $(WEB_DEPS) ## build the React package
	cd clients/react && npm run --silent build

web: $(WEB_DEPS) ## rebuild the messenger's bundle, web/dist
	cd web && npm run --silent build

mls: ## rebuild the MLS module, internal/mls/mls.wasm; needs micromamba
	scripts/mls.sh

screenshots: build $(WEB_DEPS) ## retake docs/screenshots
	cd web && node test/screenshots.mjs

generate: ## regenerate the Protobuf code
	scripts/generate.sh

docs: ## regenerate the CLI, configuration, metrics and OpenAPI references, and the server SDKs
	$(GO) test ./cmd/parley ./node ./rest -run 'TestReferenceDocs|TestMetricsPage|Committed' -update
	$(MAKE) --no-print-directory server-sdks

server-sdks: ## regenerate the server SDKs from the OpenAPI file and the event schema
	scripts/tools.sh python-packages
	node clients/server/generate/main.mjs

fmt: $(LINT_DEPS) ## format the Go and Python code, and the TypeScript and JavaScript files added since the first release
	gofmt -w .
	scripts/lint-js.sh --format
	scripts/tools.sh python-packages
	bin/python/bin/ruff format --quiet

tools: ## install the programs that the tests need
	scripts/tools.sh

##@ Test
.PHONY: test test-changed test-go test-race npm-dependencies js-test js-scenarios go-scenarios react-test web-test web-check rest-check
.PHONY: mutants-short check vet lint js-layering released-exports generate-check

# internal/test/suites/table.go lists the suites. A target below is part of `make test` only if it is listed there.
RUN_SUITES := $(GO) run ./internal/test/suites

test: ## run every suite in its short form, as CI does
	@$(RUN_SUITES)

SINCE ?= HEAD
test-changed: ## only the suites whose inputs differ from the commit SINCE (HEAD); LIST=1 prints their names instead
	@$(RUN_SUITES) --since '$(or $(SINCE),HEAD)' $(if $(LIST),--list)

test-go: ## only the Go tests
	@$(RUN_SUITES) go

test-race: ## only the most concurrent packages, under the race detector
	@$(RUN_SUITES) race

npm-dependencies: $(JS_DEPS) $(REACT_DEPS) $(REACT_NATIVE_DEPS) $(LINT_DEPS) $(PUSH_DEPS) $(E2EE_DEPS)

js-test js-scenarios go-scenarios: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley

# Only `js` writes clients/js/dist, so the suites that read it can run at the same time.
js-test: build js $(LINT_DEPS) ## the JavaScript SDK: types, and tests in Node.js and a browser; LONG=1 for the long form
	cd clients/js && npm run --silent check && node test/run.mjs

js-scenarios: build js ## clients/scenarios with the JavaScript SDK
	cd clients/js && node scenario/run.mjs

go-scenarios: build ## clients/scenarios with the Go SDK
	node clients/js/scenario/run.mjs --sdk go

react-test: build $(SERVER_JS) $(REACT_DEPS) ## the React package: types and tests; LONG=1 for the long form, with React 18 and Preact
	cd clients/react && npm test
	node tools/js/css-compat.mjs

.PHONY: server-sdks-test
server-sdks-test: build $(SERVER_JS) ## the server SDKs: stale code, Ruff, mypy, and the built packages against a server
	scripts/tools.sh python-packages
	node clients/server/generate/main.mjs --check
	bin/python/bin/ruff check --quiet
	bin/python/bin/ruff format --quiet --diff
	PYTHONPATH=bin/python python3 -m mypy --strict --cache-dir bin/mypy-cache clients/server/python/src
	node --test --test-reporter=spec clients/server/test/sdks.test.mjs clients/server/test/assistant.test.mjs

.PHONY: react-native-actor react-native-test
react-native-actor: $(REACT_NATIVE_DEPS) ## bundle the React Native package for Hermes, with its conformance actor
	node clients/react-native/test/hermes/build.mjs

react-native-test: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley
react-native-test: build js react-native-actor $(if $(LONG),npm-packages) ## the React Native package: types, and tests in Hermes; LONG=1 for the long forms and Metro
	cd clients/react-native && npm run --silent check && node --test --test-reporter=spec test/app.test.mjs
	node clients/conformance/run.mjs scenarios features faults kills $(if $(LONG),background) -- clients/react-native/actor.sh
	$(if $(LONG),node clients/react-native/test/metro.mjs)
	$(if $(LONG),node clients/react-native/test/newest.mjs)
	$(if $(LONG),scripts/tools.sh chromium chromium-headless-shell)
	$(if $(LONG),node --test --test-reporter=spec clients/react-native/test/screens.test.mjs)
	$(if $(LONG),clients/react-native/test/turbo-module/run.sh)

.PHONY: kotlin-actor kotlin-test
kotlin-actor: js $(LINT_DEPS) ## build the Kotlin SDK for the JVM, with its conformance actor
	clients/kotlin/build.sh

kotlin-test: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley
kotlin-test: build kotlin-actor ## the Kotlin SDK: ktlint, unit and conformance tests; LONG=1 for the long forms, Android's checks and a new project
	node tools/js/native-compat.mjs kotlin
	clients/kotlin/test.sh

web-test: build $(WEB_DEPS) ## the messenger in a browser; LONG=1 for the long form
	cd web && node --test --test-timeout=3600000 $(if $(LONG),--test-concurrency=1 test/*.test.mjs,test/short.mjs)

rest-check: build ## fuzz the REST API against its OpenAPI specification; LONG=1 for longer
	scripts/rest.sh $(if $(LONG),20,2 fuzzing)

mutants-short: ## check that the tests catch a few injected faults
	scripts/mutants.sh --quick ack-before-sync cut-past-log repeat-as-new

check: vet lint js-layering released-exports generate-check web-check ## all static checks

vet: ## go vet and gofmt
	$(GO) vet ./...
	cd internal/test/wsconform/clients && $(GO) vet .
	@test -z "$$(git ls-files -co --exclude-standard '*.go' | xargs gofmt -l | tee /dev/stderr)" || { echo 'run: make fmt' >&2; exit 1; }

lint: $(LINT_DEPS) ## golangci-lint, Prettier and ESLint on files added since the first release
	scripts/lint.sh

released-exports: $(REACT_NATIVE_DEPS) $(LINT_DEPS) ## fail if the TypeScript packages or the Swift SDK lack an export of a release
	node tools/js/sdk-compat.mjs
	node tools/js/native-compat.mjs swift

js-layering: ## fail if a TypeScript import goes up a layer or closes a circle, or a phone manual differs from its sample
	node --test --test-reporter=spec tools/js/layering.test.mjs tools/js/samples.test.mjs

generate-check: ## fail if the Protobuf code is stale
	scripts/generate.sh --check

web-check: $(WEB_DEPS) ## type-check the messenger, and fail if web/dist is stale
	cd web && node check.mjs

##@ Long tests
.PHONY: test-long test-go-long test-race-long test-peers-long cross-compile test-years released-clients rolling-upgrade dist-check react-apps mls-check scenarios mutants frame-mutants fuzz
.PHONY: crash crash-long crash-counts crash-tiers crash-events sim-long model-long soak chaos
.PHONY: cluster-sim cluster-fleet idle-calls cluster-faults cluster-health cluster-recovery cluster-repair cluster-shards shard-suites

test-long: tools $(LINT_DEPS) ## run the long forms, from test-go-long to fuzz
	$(MAKE) --no-print-directory --keep-going LONG=1 test-go-long test-race-long test-peers-long cross-compile lint test-years \
		js-test scenarios shard-suites web-test react-test react-apps react-native-test kotlin-test swift-test rest-check released-clients dist-check mls-check phones-together mutants fuzz

test-go-long: tools $(LINT_DEPS) $(JS_DEPS) $(E2EE_DEPS) ## the Go tests with more seeds
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 2h ./...

test-race-long: tools build $(LINT_DEPS) $(JS_DEPS) $(E2EE_DEPS) ## every Go package, and the Go SDK's scenarios, under the race detector
	CGO_ENABLED=1 $(GO) test -race -count=1 -timeout 2h ./...
	CGO_ENABLED=1 GOFLAGS='$(GOFLAGS) -race' PARLEY_TEST_BINARY=$(CURDIR)/bin/parley PARLEY_LONG=1 node clients/js/scenario/run.mjs --sdk go

test-peers-long: ## the comparison harness with SQLite, NATS and PostgreSQL
	scripts/peers.sh nats-server redis-server postgres
	cd bench/peers && export CGO_ENABLED=1 && $(GO) vet ./... && PARLEY_LONG=1 $(GO) test -count=1 ./...

cross-compile: ## check that the server compiles for macOS
	GOOS=darwin GOARCH=arm64 $(GO) build -o /dev/null ./cmd/parley

test-years: tools ## store and read back 5 million messages over three simulated years
	PARLEY_YEARS=5000000 $(GO) test -count=1 -timeout 1h -run TestYears ./bench

released-clients: $(JS_DEPS) $(E2EE_DEPS) ## run the SDKs of every release against the current server; PARLEY_SHARDS=4 for a cluster
	scripts/released-clients.sh

rolling-upgrade: ## upgrade a released cluster and gateway under load; test-go-long includes it
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run TestRollingUpgrade ./internal/test/clustertest

react-apps: build npm-packages ## chat in a new Vite app and a new Next.js app, outside the checkout
	node clients/react/test/new-apps.mjs

dist-check: dist ## install from the archive, the Debian package and go install, and sign in
	scripts/dist-check.sh

.PHONY: chart-pods
chart-pods: ## run the chart's rendered pods in namespaces: upgrade, restart, resize and restore; test-go-long includes it
	scripts/tools.sh helm versitygw ip
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run TestHelm ./internal/test/clustertest

.PHONY: chart-test
chart-test: ## render the Helm chart, and install it on a Kubernetes API server; test-go-long includes it
	scripts/tools.sh helm
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 30m ./internal/test/charttest

mls-check: ## rebuild the MLS module and compare it; cargo fmt and clippy
	scripts/mls.sh --check

mutants: tools frame-mutants ## check that the tests catch every injected fault
	scripts/mutants.sh

EACH ?= 30s
fuzz: ## run each fuzz target for EACH (30s)
	scripts/fuzz.sh $(EACH)

frame-mutants: ## only the injected WebSocket faults
	$(GO) run ./internal/test/wsconform/mutants

scenarios: js ## run clients/scenarios with both SDKs and print a table
	cd clients/js && PARLEY_LONG=1 node scenario/run.mjs --sdk go --sdk js

.PHONY: phones-together
phones-together: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley
phones-together: build js kotlin-actor swift-actor ## Kotlin, Swift, a browser and the Go SDK in one encrypted group
	scripts/tools.sh chromium
	node clients/conformance/run.mjs together --host Kotlin=clients/kotlin/actor.sh --host Swift=clients/swift/actor.sh

shard-suites: export PARLEY_SHARDS := 4
shard-suites: export PARLEY_NODES := 6
shard-suites: scenarios ## the model test and both SDKs' scenarios against four shards on six nodes
	$(GO) test -count=1 -timeout 1h ./internal/test/model

N ?= 200
crash: tools ## N (200) kills under load, with power cuts and disk errors
	scripts/crash.sh $(N)

crash-long: ## 3,000 seeds, an error at every disk operation, a flipped bit in every byte
	scripts/crash.sh long

crash-counts: ## recount all unread counts after a million messages and 50 power cuts
	scripts/crash.sh counts

crash-tiers: ## 5,000 archive failures and 500 power cuts
	scripts/crash.sh tiers

crash-events: tools $(LINT_DEPS) ## 100 kills of the server, Kafka and a webhook receiver
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run TestEventsSurviveKills ./internal/test/crashtest

LIVES ?= 200
lives: $(JS_DEPS) $(E2EE_DEPS) ## LIVES (200) seeds in which people lose, restore and revoke encrypted devices
	PARLEY_LIVES=$(LIVES) $(GO) test -count=1 -timeout 2h -v -run 'TestLives$$' ./internal/test/e2eetest

SEEDS ?= 20000
sim-long: ## the simulator with SEEDS (20,000) seeds
	scripts/sim-long.sh $(SEEDS)

cluster-sim: ## the cluster simulator with SEEDS (20,000) seeds
	scripts/cluster-sim.sh $(SEEDS)

cluster-faults: ## inject about 140 faults into three server processes under load
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run TestFaults ./internal/test/clustertest

SHARDS_FLEET ?= 240
cluster-fleet: ## found SHARDS_FLEET (240) shards on three nodes; prints the times of starts and failovers
	PARLEY_LONG=1 PARLEY_FLEET_SHARDS=$(SHARDS_FLEET) $(GO) test -count=1 -timeout 1h -v -run TestFleet ./internal/test/clustertest
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run TestIdleCostsFollowNodes ./internal/cluster/replica

cluster-repair: ## destroy two of five nodes under load and give no command; the cluster rebuilds their replicas
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run TestSelfRepair ./internal/test/clustertest

cluster-health: ## cause outages, and check what the status, /readyz and the alerts say
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run 'TestHealth|TestReadiness' ./internal/test/clustertest

cluster-recovery: ## run the commands of docs/operate/recovery.md against server processes
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run 'TestRecover|TestNewAddresses' ./internal/test/clustertest

cluster-shards: tools ## grow a cluster, take shards down and cut two regions apart under load; prints pauses and latencies
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run 'TestGrow|TestShardDown|TestRegions' ./internal/test/clustertest
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run 'TestKafkaAcrossShards|TestHookAcrossShards|TestRegistryAcrossSplits' ./node

.PHONY: cluster-restore
cluster-restore: tools ## destroy clusters under load, and restore them from S3 by command and at their start
	PARLEY_LONG=1 $(GO) test -count=1 -timeout 1h -v -run 'TestRestore|TestStandaloneRestores|TestScheduleFollows' ./internal/test/clustertest

idle-calls: ## count the calls between the leaders of 100 idle nodes with 1,024 shards, in one process
	PARLEY_LONG=1 $(GO) test -count=1 -v ./internal/test/idletest

WORLDS ?= 3000
model-long: ## compare the server with the reference model for WORLDS (3,000) seeds
	scripts/model-long.sh $(WORLDS)

soak: ## steady load for LENGTH (2h), checking for leaks and loss
	scripts/soak.sh soak

chaos: ## kills, restarts, stalls and full disks for LENGTH (1h)
	scripts/soak.sh chaos

##@ Swift SDK
.PHONY: swift-generate swift-generate-check swift-actor swift-lint swift-test
SWIFT := scripts/swift.sh swift
SWIFT_CONFIGURATION ?= debug
export SWIFT_CONFIGURATION

check: swift-generate-check
bench-phones: SWIFT_CONFIGURATION := release

swift-generate: $(JS_DEPS) $(LINT_DEPS) ## regenerate the Swift types and methods
	node clients/swift/generate/main.mjs

swift-generate-check: $(JS_DEPS) $(LINT_DEPS) ## fail if they are stale; needs no Swift
	node clients/swift/generate/main.mjs --check

swift-actor: js ## build the conformance actor, and install Swift if needed
	clients/swift/resources.sh
	$(SWIFT) build --package-path clients/swift --configuration $(SWIFT_CONFIGURATION) --product ConformanceActor

swift-lint: ## swift-format
	$(SWIFT) format lint --strict --recursive $(addprefix clients/swift/,Package.swift Sources Tests Sample/Sources)

swift-test: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley
swift-test: build swift-generate-check swift-lint swift-actor ## unit and conformance tests, and a new package that uses the archive; LONG=1 for the long form
	$(SWIFT) build --package-path clients/swift --build-tests
	node clients/swift/Tests/run.mjs unit package
	node clients/conformance/run.mjs scenarios features faults kills -- clients/swift/actor.sh

##@ Benchmarks (reports go to bin/results/)
.PHONY: bench-run bench-short bench-compare bench-engine bench-gateway bench-50k bench-lists bench-moving bench-events bench-peers
.PHONY: build-stamped bench-cluster bench-fleet bench-one-server count-links bench-encryption
.PHONY: cluster-availability years capacity build-peers

.PHONY: bench-target
bench-target: ## does it do 700,000 messages a second? About five minutes; DATA=DIR measures another disk
	$(GO) build -buildvcs=true -o bin/parley ./cmd/parley
	mkdir -p bin/results
	bin/parley bench target --data $(or $(DATA),bin) $(if $(SCALE),--scale $(SCALE)) --json bin/results/target.json

bench-run: ## run the load scenarios
	scripts/bench-run.sh

bench-short: ## the main benchmarks in five minutes, into bin/bench
	$(GO) run ./internal/benchwatch $(if $(ROUNDS),--rounds $(ROUNDS))

THRESHOLD ?= 5
bench-compare: ## compare with commit REF; fails on a regression above THRESHOLD (5) percent
	$(GO) run ./internal/benchwatch --ref $(or $(REF),$(error set REF to the commit to compare with)) --threshold $(THRESHOLD) $(if $(ROUNDS),--rounds $(ROUNDS))

.PHONY: bench-phones
bench-phones: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley
bench-phones: export PARLEY_JAVA_OPTIONS :=
bench-phones: build js react-native-actor kotlin-actor swift-actor ## the phone SDKs beside Node: opening a store, syncing and memory
	node clients/conformance/run.mjs bench --host Hermes=clients/react-native/actor.sh --host Kotlin=clients/kotlin/actor.sh --host Swift=clients/swift/actor.sh

.PHONY: bench-mls
bench-mls: kotlin-actor ## the MLS module in C and through JNI, beside Node
	node clients/mls/test/bench.mjs

bench-engine: build-peers ## the storage engine alone
	scripts/bench-engine.sh

bench-gateway: build-peers ## the gateway, compared with a bare relay
	scripts/bench-gateway.sh

bench-50k: ## 50,000 connections and 5,000 messages/s for LONG (5m)
	ONLY=50k scripts/bench-gateway.sh

bench-lists: ## long conversation lists and fan-out
	scripts/bench-lists.sh

bench-moving: ## the cost of sealing and archiving under load
	scripts/bench-moving.sh

bench-events: build ## the cost of events, with sinks up and down
	scripts/tools.sh kafka
	$(GO) run ./internal/test/eventbench

bench-peers: ## compare with other servers, including crashes
	scripts/bench-peers.sh

bench-cluster: build ## three replicas, paired with a standalone server
	bin/parley bench gateway --replicas 3 --baseline single --pairs 5 --shape pipelined --duration 8s
	bin/parley bench gateway --replicas 3 --baseline single --pairs 5 --shape spread --users 198 --rate 500 --duration 6s

count-links: ## connections and idle frames of 100 nodes, GATEWAYS (16) and 1,024 shards in one process; 160 need 16 GiB and more than two cores
	PARLEY_LONG=1 PARLEY_GATEWAYS=$(or $(GATEWAYS),16) $(GO) test -count=1 -timeout 30m -v -run TestFleetCostsFollowProcesses ./internal/cluster/route

build-stamped: ## build bin/parley with its commit, which reports record
	$(GO) build -buildvcs=true -o bin/parley ./cmd/parley

# The model takes a message's costs from 4x1, whose one shard has the RATE of each of the model's shards.
bench-fleet: LAYOUTS ?= 4x1+redis,3x64+redis
bench-fleet: build-stamped ## a message, a returning user and idling on 1 and 64 shards, with TLS, in four minutes; then run make capacity
	bin/parley bench fleet --tls --layouts $(LAYOUTS) --pairs $(or $(PAIRS),2) --warmup 2s --idle 5s \
		--rate $(or $(RATE),683) --json $(or $(JSON),$(or $(OUT),docs/bench)/fleet.json)

bench-one-server: build-stamped ## the peak of 100,000 users on one server, in four minutes; needs jq; then run make capacity
	jq --version && mkdir -p bin/results
	bin/parley bench run $(or $(SCENARIO),one-server) --json bin/results/one-server.json
	jq 'del(.course, .stacks, .vitals, .way)' bin/results/one-server.json >$(or $(OUT),docs/bench)/one-server.json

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

capacity: build ## regenerate docs/internals/capacity.md from the recorded results
	bin/parley bench model --page docs/internals/capacity.md --svg docs/internals/capacity.svg

build-peers: ## build bin/parley-peers; needs a C compiler
	cd bench/peers && CGO_ENABLED=1 $(GO) build -o ../../bin/parley-peers .
