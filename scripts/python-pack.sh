#!/usr/bin/env bash
# Builds the wheel of the Python server SDK into dist/, or into the directory that is its argument.
set -euo pipefail
root=$(realpath "$(dirname "$0")/..")
out=$(realpath -m "${1:-$root/dist}")
"$root/scripts/tools.sh" python-packages
mkdir -p "$out"
rm -f "$out"/parleychat_server-*.whl
cd "$root/clients/server/python"
PYTHONPATH=$root/bin/python python3 -c 'import sys, flit_core.buildapi as flit; flit.build_wheel(sys.argv[1])' "$out"
