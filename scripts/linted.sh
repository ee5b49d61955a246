#!/usr/bin/env bash
# Prints the files that the linters check, committed or not: all but test data and the files of release 0.1.0, which
# unlinted.txt lists. That list only shrinks.
#
#   scripts/linted.sh [PATH...]    only the files below these paths (default: all)
set -euo pipefail
cd "$(dirname "$0")/.."

files() { git -c core.quotePath=false ls-files "$@" | sort -u; }
present() { comm -23 <(files --cached --others --exclude-standard -- "$@") <(files --deleted); }

stale=$(comm -23 <(sort scripts/unlinted.txt) <(present))
if [ -n "$stale" ]; then
	printf 'scripts/unlinted.txt lists files that do not exist. Remove their lines, or give their new paths:\n%s\n' "$stale" >&2
	exit 1
fi
comm -23 <(present "$@") <(sort scripts/unlinted.txt) | sed -E '\#(^|/)testdata/#d'
