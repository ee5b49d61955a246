# The suites that are not the tests of a Go package. `make test-all` runs those that internal/test/suites/table.go lists.
# Where a target takes FILES, it then runs only those test files, which are paths from the root.

##@ Single suites
.PHONY: js-test js-types js-scenarios go-scenarios react-test css-compat web-test web-check rest-check
.PHONY: vet lint lint-go lint-js js-layering released-exports generate-check

js-test js-scenarios go-scenarios: export PARLEY_TEST_BINARY := $(CURDIR)/bin/parley

# Only `js` writes clients/js/dist, so the suites that read it can run at the same time.
js-test: build js $(LINT_DEPS) $(if $(FILES),,js-types) ## the JavaScript SDK in Node.js and a browser; takes FILES, and LONG=1 for the long form
	node clients/js/test/run.mjs $(notdir $(FILES))

js-types: $(JS_DEPS) ## type-check the JavaScript SDK and its tests
	cd clients/js && npm run --silent check

js-scenarios: build js ## clients/scenarios with the JavaScript SDK
	cd clients/js && node scenario/run.mjs

go-scenarios: build js ## clients/scenarios with the Go SDK
	node clients/js/scenario/run.mjs --sdk go

react-test: build react $(SERVER_JS) $(REACT_DEPS) ## the React package, also with React 18 and Preact; takes FILES, and LONG=1 for the long form
	node --test --test-reporter=spec --test-concurrency=1 --test-timeout=1800000 $(or $(FILES),clients/react/test/*.test.mjs)

css-compat: react ## fail if the React package or the manual lacks a CSS variable of a release
	node tools/js/css-compat.mjs

.PHONY: server-sdks-test server-sdks-check
server-sdks-test: build js $(AI_DEPS) $(WEB_DEPS) $(if $(FILES),,server-sdks-check) ## the server SDKs' built packages against a server; takes FILES
	scripts/tools.sh python-packages
	node --test --test-reporter=spec $(or $(FILES),clients/server/test/*.test.mjs)

server-sdks-check: ## fail if the server SDKs are stale, and run Ruff and mypy
	scripts/tools.sh python-packages
	node clients/server/generate/main.mjs --check
	bin/python/bin/ruff check --quiet
	bin/python/bin/ruff format --quiet --diff
	PYTHONPATH=bin/python python3 -m mypy --strict --cache-dir bin/mypy-cache clients/server/python/src $(wildcard examples/*/*.py)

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

web-test: build $(WEB_DEPS) ## the messenger in a browser; takes FILES, and LONG=1 for the long form
	scripts/tools.sh pebble
	node --test-reporter=spec web/test/run.mjs $(FILES)

.PHONY: released-server
released-server: ## build the newest release's server, from which a test upgrades a cluster
	scripts/released-server.sh "$$(tail -n1 internal/test/compat/testdata/releases | cut -d' ' -f1)"

.PHONY: manual-examples
manual-examples: build js $(AI_DEPS) ## run the examples with which the manual's feature pages open
	node --test --test-reporter=spec docs/tools/examples.test.mjs

rest-check: build ## fuzz the REST API against its OpenAPI specification; LONG=1 for longer
	scripts/rest.sh $(if $(LONG),20,2 fuzzing)

vet: ## go vet and gofmt
	$(GO) vet ./...
	cd internal/test/wsconform/clients && $(GO) vet .
	@test -z "$$(git ls-files -co --exclude-standard '*.go' | xargs gofmt -l | tee /dev/stderr)" || { echo 'run: make fmt' >&2; exit 1; }

lint: $(LINT_DEPS) ## golangci-lint, Prettier and ESLint on files added since the first release
	scripts/lint.sh

lint-go: ## only the Go files
	scripts/lint.sh --go

lint-js: $(LINT_DEPS) ## only the TypeScript and JavaScript files
	scripts/lint-js.sh

released-exports: $(REACT_NATIVE_DEPS) $(LINT_DEPS) ## fail if the TypeScript packages or the Swift SDK lack an export of a release
	node tools/js/sdk-compat.mjs
	node tools/js/native-compat.mjs swift

js-layering: ## fail if a TypeScript import goes up a layer or closes a circle, or a phone manual differs from its sample
	node --test --test-reporter=spec tools/js/layering.test.mjs tools/js/samples.test.mjs

generate-check: ## fail if the Protobuf code is stale
	scripts/generate.sh --check

web-check: $(WEB_DEPS) ## type-check the messenger, and fail if web/dist is stale
	cd web && node check.mjs

.PHONY: soak chaos
soak: ## steady load for LENGTH (2h), checking for leaks and loss
	scripts/soak.sh soak

chaos: ## kills, restarts, stalls and full disks for LENGTH (1h)
	scripts/soak.sh chaos

##@ Swift SDK
.PHONY: swift-generate swift-generate-check swift-actor swift-lint swift-test
SWIFT := scripts/swift.sh swift
SWIFT_CONFIGURATION ?= debug
export SWIFT_CONFIGURATION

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
