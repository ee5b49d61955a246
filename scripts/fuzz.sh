#!/usr/bin/env bash
# Has what strangers send read for so long by each fuzz target: fuzz.sh [30s]. Two run
# at a time, on a core each. What fails is kept in testdata/fuzz, where go test finds it.
set -euo pipefail
cd "$(dirname "$0")/.."
each=${1:-30s}

# targets prints the package and name of every fuzz target.
targets() {
	git grep -o '^func Fuzz[A-Za-z0-9]*' -- '*_test.go' | sed 's|/[^/]*:func | |'
}

# fuzz PACKAGE TARGET. The tool sometimes calls it a failure that its time is over in
# the middle of an input (golang.org/issue/75804); a real one names the input.
fuzz() {
	local said status=0
	# By default, minimising one new input can take a minute, during which the only worker tries no other.
	said=$(${GO:-go} test "./$1" -run '^$' -fuzz "^$2\$" -fuzztime "$each" -fuzzminimizetime 20x -parallel 1 2>&1) || status=1
	if [ $status -ne 0 ] && { ! grep -q 'context deadline exceeded' <<<"$said" || grep -q 'Failing input' <<<"$said"; }; then
		echo "$said" | tail -40 >&2
		echo "fuzz: $1 $2 failed" >&2
		return 1
	fi
	printf '%-28s  %-32s  %s\n' "$1" "$2" "$(grep -o 'execs: [0-9]*' <<<"$said" | tail -1)"
}
export -f fuzz
export each

# With PARTS, only the share PART of the targets runs.
targets | awk -v part="${PART:-1}" -v parts="${PARTS:-1}" 'NR % parts == part % parts' | xargs -P 2 -L 1 bash -c 'fuzz "$0" "$1"'
