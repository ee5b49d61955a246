#!/usr/bin/env bash
# Runs the server's tests of calls against the real LiveKit, in a network namespace that has only loopback.
set -euo pipefail
cd "$(dirname "$0")/.."

if [ "${1:-}" != --isolated ]; then
	scripts/livekit.sh
	scripts/released-server.sh 0.4.0 >/dev/null
	go list -deps -test ./cmd/parley ./internal/test/apitest >/dev/null # downloads the modules
	exec unshare --user --map-root-user --net scripts/calls-test.sh --isolated
fi

PATH=$PATH:/usr/sbin ip link set lo up
export PARLEY_LONG=1 PARLEY_TEST_LIVEKIT=$PWD/bin/livekit-server
go test -vet=off -count=1 ./internal/livekit ./internal/leader/calls
go test -vet=off -count=1 ./internal/test/apitest -run '^TestCall'
