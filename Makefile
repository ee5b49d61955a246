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
AI_DEPS := examples/assistant/node_modules/.package-lock.json
SERVER_JS := clients/server/node/dist/index.js

%/node_modules/.package-lock.json: %/package-lock.json
	cd $* && npm ci --no-audit --no-fund --loglevel error
	touch $@

$(SERVER_JS): $(wildcard clients/server/node/src/*.ts clients/server/node/src/*/*.ts clients/server/node/*.json) $(JS_DEPS)
	cd clients/server/node && npm run --silent build

LIST_TARGETS := awk -F ':.*\#\# ' '/^\#\#@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*\#\# / {printf "  %-21s %s\n", $$1, $$2}'

.PHONY: help help-all
help: ## list the main targets
	@$(LIST_TARGETS) Makefile

help-all: ## also list the single suites and the other benchmarks
	@$(LIST_TARGETS) $(MAKEFILE_LIST)

##@ Build and run
.PHONY: build run demo livekit cluster dist release npm-packages python-package server-sdks js react web mls screenshots generate docs site fmt

build: ## build bin/parley
	@scripts/build.sh

run: build ## start a development server and the messenger on PARLEY_LISTEN (127.0.0.1:8080), with its data in data/
	bin/parley serve --dev

demo: build ## the same with sample users and history, stored in demo-data/; builds LiveKit in the background
	@nice scripts/livekit.sh &
	bin/parley demo

livekit: ## build bin/livekit-server, which gives a development server voice and video calls
	@scripts/livekit.sh

cluster: build ## start three development nodes and the messenger on 127.0.0.1:8080 to 8082; NODES and SHARDS for more
	scripts/cluster.sh

dist: $(WEB_DEPS) ## build release archives, Debian packages, the SDKs and the Helm chart into dist/; SBOM=1 adds a bill of materials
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

mls: ## rebuild the MLS module, internal/mls/mls.wasm; needs rustup
	scripts/mls.sh

screenshots: build livekit react ## retake docs/screenshots
	scripts/screenshots.sh

generate: ## regenerate the Protobuf code
	scripts/generate.sh

docs: ## regenerate the CLI, configuration, metrics and OpenAPI references, and the server SDKs
	$(GO) test ./cmd/parley ./node ./internal/rest -run 'TestReferenceDocs|TestMetricsPage|Committed' -update
	$(MAKE) --no-print-directory server-sdks

site: ## build the manual as a site with search, into bin/site
	scripts/site.sh

server-sdks: ## regenerate the server SDKs from the OpenAPI file and the event schema
	scripts/tools.sh python-packages
	node clients/server/generate/main.mjs

fmt: $(LINT_DEPS) ## format the Go and Python code, and the TypeScript and JavaScript files added since the first release
	gofmt -w .
	scripts/lint-js.sh --format
	scripts/tools.sh python-packages
	bin/python/bin/ruff format --quiet

##@ Test
.PHONY: test test-all test-changed stress release-check test-long test-go test-race check tools npm-dependencies
RUN_SUITES := $(GO) run ./internal/test/suites $(if $(filter-out 0,$(ALL)),--all) $(if $(filter-out 0,$(LIST)),--list) \
	$(if $(FOR),--for '$(FOR)') $(if $(JOBS),--jobs '$(JOBS)')

test: ## test the message path, and kill a server under load; takes minutes and needs only Go
	@scripts/test.sh

test-all: ## run the suites that have not passed with their present inputs; ALL=1 runs all; installs its tools
	@$(RUN_SUITES) $(SUITES)

SINCE ?= HEAD
test-changed: ## the suites of test-all whose inputs differ from the commit SINCE (HEAD); LIST=1 prints their names instead
	@$(RUN_SUITES) --since '$(or $(SINCE),HEAD)'

stress: ## repeat the flaky tests and those that differ from SINCE, or else TESTS, COUNT (10) times beside a busy loop
	@$(RUN_SUITES) --stress --since '$(or $(SINCE),HEAD)' --count '$(COUNT)' $(TESTS)

test-go: ## the Go tests of test-all
	@$(RUN_SUITES) go

test-race: ## the race detector's runs of test-all
	@$(RUN_SUITES) race

check: vet lint js-types js-layering css-compat server-sdks-check released-exports generate-check swift-generate-check web-check ## the static checks of test-all

release-check: ## run each scenario that test-all lacks, unless it has passed with the same inputs; LIST=1 lists the rows
	@$(RUN_SUITES) --rows release-check

test-long: ## search for faults with mutants, fuzzing and new seeds, the stalest row first; FOR=30m limits the time
	@$(RUN_SUITES) --rows test-long

# Any other name is a row of those two commands, or a group of rows.
.DEFAULT:
	@$(RUN_SUITES) --rows '$@'

tools: ## install the programs and packages that test-all needs
	@scripts/tools.sh
	@$(MAKE) --no-print-directory --silent --jobs=4 npm-dependencies

npm-dependencies: $(JS_DEPS) $(REACT_DEPS) $(REACT_NATIVE_DEPS) $(LINT_DEPS) $(PUSH_DEPS) $(E2EE_DEPS) $(AI_DEPS)

##@ Benchmarks
.PHONY: bench bench-target bench-compare
bench: bench-target

bench-target: ## does it do 700,000 messages a second? About six minutes; DATA=DIR measures another disk
	$(GO) build -buildvcs=true -o bin/parley ./cmd/parley
	mkdir -p bin/results
	bin/parley bench target --data $(or $(DATA),bin) $(if $(SCALE),--scale $(SCALE)) --json bin/results/target.json

.PHONY: bench-regions
bench-regions: build ## delivery times between three regions with an 80 ms round trip, in under a minute
	PARLEY_LONG=1 PARLEY_TEST_BINARY=$(CURDIR)/bin/parley $(GO) test ./internal/test/clustertest -count=1 -v -run TestLayoutLatency

THRESHOLD ?= 5
bench-compare: ## compare with commit REF; fails on a regression above THRESHOLD (5) percent
	$(GO) run ./bench/benchrecord --compare $(or $(REF),$(error set REF to the commit to compare with)) --threshold $(THRESHOLD) \
		$(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(ONLY),--only $(ONLY))

include scripts/suites.mk scripts/bench.mk
