#!/usr/bin/env bash
# Runs the server's tests of calls against the real LiveKit, in a network namespace that has only loopback.
set -euo pipefail

if [ "${1:-}" = --isolated ]; then # go test runs each test binary this way
	PATH=$PATH:/usr/sbin ip link set lo up
	exec "${@:2}"
fi

cd "$(dirname "$0")/.."
scripts/livekit.sh
[ -n "${PARLEY_TEST_BINARY:-}" ] || scripts/build.sh
export PARLEY_LONG=1 PARLEY_TEST_LIVEKIT=$PWD/bin/livekit-server PARLEY_TEST_BINARY=${PARLEY_TEST_BINARY:-$PWD/bin/parley}
isolated="unshare --user --map-root-user --net '$PWD/scripts/calls-test.sh' --isolated"
go test -vet=off -count=1 -v -exec "$isolated" ./internal/leader/livekit ./internal/leader/calls
go test -vet=off -count=1 -v -exec "$isolated" ./internal/test/apitest -run '^TestCall'
