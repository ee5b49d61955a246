#!/usr/bin/env bash
# What `make test` runs: the short tests of the message path, and a real server that is killed under load.
# It needs only Go. Like the gate, it skips the packages that have passed with the same inputs, and repeats a flaky test.
#
# PARLEY_MUTANT=NAME injects a fault of internal/base/mutant, to see whether these tests notice it.
# With --packages, it only prints the packages, which `make macos-vet` checks.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}

packages=(./wal ./engine ./logs ./tiering/... ./internal/chat/rules ./internal/chat ./gateway ./internal/rest ./node ./internal/cluster/replica ./internal/test/sim)
flags=(-short -vet=off -timeout 30m) # make test-all runs vet

if [ "${1-}" = --packages ]; then
	echo "${packages[@]}" ./internal/test/crashtest ./internal/test/suites
	exit
fi

# macOS limits the path of a Unix socket to 103 bytes, and its default temporary directory takes half of that.
[ "$(uname)" != Darwin ] || export TMPDIR=/tmp

if [ -n "${PARLEY_MUTANT-}" ]; then
	grep -qF "Name = \"$PARLEY_MUTANT\"" internal/base/mutant/*.go || {
		echo "internal/base/mutant has no fault named \"$PARLEY_MUTANT\"" >&2
		exit 2
	}
	flags+=(-tags mutants -count=1 -failfast)
	export PARLEY_TAGS=mutants
else
	scripts/build.sh
	export PARLEY_TEST_BINARY=$PWD/bin/parley
fi

cat <<-'END'
	Testing the message path, and killing a server under load. The first run takes a few minutes.
	Left out: the slow tests and the other Go packages, clusters of processes, Redis, Kafka and S3, the SDKs, browsers,
	the compatibility guards, the race detector and the linters. make test-all runs those, and installs their tools.
END
if [ -z "${PARLEY_MUTANT-}" ] && [ -e .git ] && command -v git >/dev/null; then
	exec "$go" run ./internal/test/suites --short "${packages[@]}" ./internal/test/crashtest:TestKill
fi

# The gate's records know no build tags, and need Git to list the inputs.
GOGC=400 "$go" test "${flags[@]}" "${packages[@]}"
# The test cache does not see the server's binary.
"$go" test "${flags[@]}" -count=1 -run '^TestKill$' ./internal/test/crashtest
