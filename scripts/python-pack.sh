#!/usr/bin/env bash
# Builds the wheel of the Python server SDK into dist/, or into the directory that is its argument.
set -euo pipefail
root=$(realpath "$(dirname "$0")/..")
out=$(realpath -m "${1:-$root/dist}")
"$root/scripts/tools.sh" python-packages
mkdir -p "$out"
rm -f "$out"/parleychat_server-*.whl
# The wheel is built from a copy, because tests that run at the same time read the sources.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$root/clients/server/python/." "$work"
"$root/docs/tools/package-page.sh" "$work/src/parley_server"
cd "$work"
PYTHONPATH=$root/bin/python python3 -c 'import sys, flit_core.buildapi as flit; flit.build_wheel(sys.argv[1])' "$out"
