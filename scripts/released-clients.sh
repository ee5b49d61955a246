#!/usr/bin/env bash
# Builds the Go and JavaScript SDKs of each release in bin/released/VERSION, and runs that release's
# scenarios and encryption tests with them against the current server. 0.1.0 has no encryption, so
# its SDKs are checked as members of an encrypted group, which needs `npm ci` in clients/js.
#
#   scripts/released-clients.sh [NAME]         only the scenarios whose file name contains NAME
#   scripts/released-clients.sh --encryption   only encryption
#   scripts/released-clients.sh --build        only build
#
# RELEASES narrows the list of releases. With PARLEY_SHARDS, and optionally PARLEY_NODES, each
# scenario runs against a cluster. RELEASED_CLIENTS_SERVER names the parley command to test; the
# default is a build of this checkout.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 PATH=$PWD/bin/node/node_modules/.bin:$PATH
. scripts/released.sh
unset PARLEY_TEST_STAGE # each release's runner builds its own
only=${1-}
status=0

# unpack_first unpacks 0.1.0, whose runners can neither be given a server nor start a cluster.
unpack_first() {
	mkdir -p "$dir/cmd/parley"
	git archive "$commit" -- ':(glob)*.go' go.mod go.sum auth client clients internal wire ':!*.md' | tar -xC "$dir"
	# The released runners build ./cmd/parley as their server. With this launcher in its
	# place, they and the SDKs run unmodified.
	cat >"$dir/cmd/parley/main.go" <<'GO'
package main

import (
	"log"
	"os"
	"syscall"
)

func main() {
	server := os.Getenv("RELEASED_CLIENTS_SERVER")
	err := syscall.Exec(server, append([]string{server}, os.Args[1:]...), os.Environ())
	log.Fatalf("run RELEASED_CLIENTS_SERVER=%q: %v", server, err)
}
GO
	# This scenario expects a name of 51 characters in 101 bytes to be too long. The limit is 100 characters.
	sed -i -E 's/"((é)+)x", "fails"/"\1\1x", "fails"/' "$dir/clients/scenarios/profiles.json"
	# This one cuts the sender's connection when the recipient has a message, which the sender may not have yet.
	sed -i '/"actor": "bob", "in": "talk", "are": \["ann: before"\]}/{p;s/"messages", "actor": "bob"/"received", "actor": "ann"/}' \
		"$dir/clients/scenarios/closed-then-back.json"
	# For a cluster, the runners use the current stage, which starts the servers, and play two
	# scenarios at a time.
	sed -i -E -e 's/^\tcontrol = server.URL$/\tif control = os.Getenv("RELEASED_CLIENTS_CONTROL"); control == "" { control = server.URL }/' \
		-e '/flag.Set\("test.parallel"/d' "$dir/internal/scenario/scenario_test.go"
	sed -i 's/spawn(join(bin, "stage"),/spawn(process.env.RELEASED_CLIENTS_STAGE ?? join(bin, "stage"),/' "$dir/clients/js/scenario/stage.mjs"
	sed -i 's/^const atOnce = 4/const atOnce = process.env.PARLEY_SHARDS ? 2 : 4/' "$dir/clients/js/scenario/run.mjs"
}

# scenario_package prints the directory of the release's stage. Up to 0.3.0, it also has a runner for the Go SDK.
scenario_package() { dirname "$(find "$dir/internal" -path '*/scenario/control.go')"; }

build() {
	if [ "$dir/built" -nt scripts/released-clients.sh ] && [ "$(cat "$dir/built")" = "$commit" ]; then
		return
	fi
	rm -rf "$dir"
	mkdir -p "$dir"
	if [ "$version" = 0.1.0 ]; then
		unpack_first
	else
		git archive "$commit" -- . ':!*.md' | tar -xC "$dir"
	fi
	# Up to 0.6.0, an SDK keeps its unread count if it marks messages as read that it has heard of but not received. So ann waits for hers.
	sed -i '/"expect": "unread", "actor": "ann", "in": "talk", "is": 1}/i {"expect": "same", "actor": "ann", "in": "talk", "of": "bob"},' \
		"$dir/clients/scenarios/single-bytes-everywhere.json"
	[ ! -f "$(scenario_package)/scenario_test.go" ] || go test -C "$(scenario_package)" -c
	(cd "$dir/clients/js" && npm ci --loglevel error >/dev/null && npm run --silent build)
	echo "$commit" >"$dir/built"
}

encryption() (
	unset PARLEY_SHARDS PARLEY_NODES
	echo "Both SDKs of $version beside encryption, threads and polls:"
	PARLEY_LONG=1 go test -vet=off -count=1 -timeout 30m -v -run "^(TestReleasedClients|TestDevicesOfAnEarlierRelease)/^$version$" \
		./internal/test/e2eetest || exit
	if [ "$version" != 0.1.0 ]; then
		scripts/tools.sh versitygw || exit
		tests=$(dirname "$(scenario_package)")/e2eetest
		[ -d "$tests/node_modules" ] || npm ci --prefix "$tests" --no-audit --no-fund --loglevel error >/dev/null || exit
		# The skipped tests have other clients than the released SDKs. Any other must not skip for lack of a tool.
		PARLEY_REQUIRE_TOOLS=1 PATH=$PWD/bin:$PATH go test -C "$tests" -vet=off -count=1 -timeout 30m \
			-skip '^(TestChatCommand|TestDevicesOfAnEarlierRelease|TestIndependentImplementation|TestPollsAcrossSDKs|TestReleasedClients.*)$'
	fi
)

scenarios() (
	options=()
	if [ "$version" = 0.1.0 ]; then
		# Eight scenarios expect the presence of users who have not taken part in the
		# conversation, which the server hides by default.
		export PARLEY_SHARED_PRESENCE=members
		options=(-test.parallel 4)
	fi
	if [ "$version" = 0.1.0 ] && [ -n "${PARLEY_SHARDS-}" ]; then
		export RELEASED_CLIENTS_STAGE=$dir/current-stage
		go build -o "$RELEASED_CLIENTS_STAGE" ./internal/test/scenario/stage || exit
		coproc stage { "$RELEASED_CLIENTS_STAGE" "$RELEASED_CLIENTS_SERVER"; } # it ends with this subshell
		read -r RELEASED_CLIENTS_CONTROL <&"${stage[0]}"
		export RELEASED_CLIENTS_CONTROL
		options=(-test.parallel 2 -test.skip 'TestScenarios/././gateways')
	fi
	failed=0
	echo "Go SDK of $version:"
	if [ -f "$(scenario_package)/scenario_test.go" ]; then
		(cd "$(scenario_package)" && ./scenario.test -test.timeout 30m "${options[@]}" -test.run "^TestScenarios$/$only") || failed=1
	else
		(cd "$dir/clients/js" && node scenario/run.mjs --sdk go --only "$only") || failed=1
	fi
	echo "JavaScript SDK of $version:"
	(cd "$dir/clients/js" && node scenario/run.mjs --only "$only") || failed=1
	exit $failed
)

if [ -z "${RELEASED_CLIENTS_SERVER-}" ] && [ "$only" != --build ]; then
	export RELEASED_CLIENTS_SERVER=$PWD/bin/released/parley-current
	go build -o "$RELEASED_CLIENTS_SERVER" ./cmd/parley
fi
export PARLEY_TEST_BINARY=${RELEASED_CLIENTS_SERVER-}

matched=false
for version in ${RELEASES:-$releases}; do
	commit=$(commit_of "$version")
	dir=$PWD/bin/released/$version
	mkdir -p bin/released
	(
		flock 9 # another test may be building it
		build
	) 9>"$dir.lock"
	if [ -z "$only" ] || [ "$only" = --encryption ]; then
		encryption || status=1
	fi
	if compgen -G "$dir/clients/scenarios/*$only*.json" >/dev/null; then
		matched=true
		scenarios || status=1
	fi
done
if ! $matched && [ "$only" != --build ] && [ "$only" != --encryption ]; then
	echo "$0: no released scenario has \"$only\" in its file name" >&2
	exit 2
fi
exit $status
