#!/usr/bin/env bash
# Builds the Go and JavaScript SDKs of the latest release in bin/released/VERSION, and runs that release's
# scenarios and encryption tests with them against the current server.
#
#   scripts/released-clients.sh [NAME]         only the scenarios whose file name contains NAME
#   scripts/released-clients.sh --encryption   only encryption
#   scripts/released-clients.sh --build        only build, and print the directory
#
# With PARLEY_SHARDS, and optionally PARLEY_NODES, each scenario runs against a cluster.
# RELEASED_CLIENTS_SERVER names the parley command to test; the default is a build of this checkout.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 PATH=$PWD/bin/node/node_modules/.bin:$PATH
. scripts/released.sh
unset PARLEY_TEST_STAGE # the release's runner builds its own
only=${1-}
version=$(tail -n1 <<<"$releases")
commit=$(commit_of "$version")
dir=$PWD/bin/released/$version
status=0

build() {
	if [ "$dir/built" -nt scripts/released-clients.sh ] && [ "$(cat "$dir/built")" = "$commit" ]; then
		return
	fi
	rm -rf "$dir"
	mkdir -p "$dir"
	git archive "$commit" -- . ':!*.md' | tar -xC "$dir"
	go build -C "$dir" -buildvcs=false -ldflags=-w -o bin/ ./internal/test/goactor
	(cd "$dir/clients/js" && npm ci --loglevel error >/dev/null && npm run --silent build >&2)
	echo "$commit" >"$dir/built"
}

encryption() (
	unset PARLEY_SHARDS PARLEY_NODES
	echo "Both SDKs of $version beside current ones:"
	PARLEY_LONG=1 go test -vet=off -count=1 -timeout 30m -v -run '^(TestReleasedClients|TestDevicesOfAnEarlierRelease)' \
		./internal/test/e2eetest || exit
	scripts/tools.sh versitygw || exit
	tests=$dir/internal/test/e2eetest
	[ -d "$tests/node_modules" ] || npm ci --prefix "$tests" --no-audit --no-fund --loglevel error >/dev/null || exit
	# The skipped tests have other clients than the released SDKs. Any other must not skip for lack of a tool.
	PARLEY_REQUIRE_TOOLS=1 PATH=$PWD/bin:$PATH go test -C "$tests" -vet=off -count=1 -timeout 30m \
		-skip '^(TestChatCommand|TestDevicesOfAnEarlierRelease|TestIndependentImplementation|TestPollsAcrossSDKs|TestReleasedClients.*)$'
)

scenarios() (
	cd "$dir/clients/js"
	failed=0
	echo "Go SDK of $version:"
	node scenario/run.mjs --sdk go --only "$only" || failed=1
	echo "JavaScript SDK of $version:"
	node scenario/run.mjs --only "$only" || failed=1
	exit $failed
)

mkdir -p bin/released
(
	flock 9 # another test may be building it
	build
) 9>"$dir.lock"
if [ "$only" = --build ]; then
	echo "$dir"
	exit
fi
if [ "$only" != --encryption ] && ! compgen -G "$dir/clients/scenarios/*$only*.json" >/dev/null; then
	echo "$0: no scenario of $version has \"$only\" in its file name" >&2
	exit 2
fi

if [ -z "${RELEASED_CLIENTS_SERVER-}" ]; then
	RELEASED_CLIENTS_SERVER=$PWD/bin/released/parley-current
	go build -o "$RELEASED_CLIENTS_SERVER" ./cmd/parley
fi
export PARLEY_TEST_BINARY=$RELEASED_CLIENTS_SERVER

if [ -z "$only" ] || [ "$only" = --encryption ]; then
	encryption || status=1
fi
if [ "$only" != --encryption ]; then
	scenarios || status=1
fi
exit $status
