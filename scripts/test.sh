#!/usr/bin/env bash
# What `make test` runs: the short tests of the message path, and a real server that is killed under load.
# It needs only Go. Go's test cache skips the packages that have not changed.
#
# PARLEY_MUTANT=NAME injects a fault of internal/mutant, to see whether these tests notice it.
# With --packages, it only prints the packages, which `make vet` checks for macOS.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}

packages=(./wal ./engine ./logs ./tiering/... ./internal/rules ./chat ./gateway ./rest ./node ./internal/cluster/replica ./internal/test/sim)
flags=(-short -vet=off -timeout 30m) # make test-all runs vet

if [ "${1-}" = --packages ]; then
	echo "${packages[@]}" ./internal/test/crashtest
	exit
fi

# macOS limits the path of a Unix socket to 103 bytes, and its default temporary directory takes half of that.
[ "$(uname)" != Darwin ] || export TMPDIR=/tmp

if [ -n "${PARLEY_MUTANT-}" ]; then
	grep -qF "Name = \"$PARLEY_MUTANT\"" internal/mutant/*.go || {
		echo "internal/mutant has no fault named \"$PARLEY_MUTANT\"" >&2
		exit 2
	}
	flags+=(-tags mutants -count=1 -failfast)
	export PARLEY_TAGS=mutants
else
	scripts/build.sh
	export PARLEY_TEST_BINARY=$PWD/bin/parley
fi

echo "Testing the message path. The first run takes a few minutes."
GOGC=400 "$go" test "${flags[@]}" "${packages[@]}"

echo "Killing a server under load."
# The test cache does not see the server's binary.
"$go" test "${flags[@]}" -count=1 -run '^TestKill$' ./internal/test/crashtest

cat <<-'END'

	Passed. Left out: the slow tests and the other Go packages, clusters of processes, Redis, Kafka and S3, the SDKs,
	browsers, the compatibility guards, the race detector and the linters. make test-all runs those, and installs their tools.
END
