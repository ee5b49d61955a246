#!/usr/bin/env bash
# Builds and runs the tests of the C module.
set -euo pipefail
cd "$(dirname "$0")"
program=$(./build.sh link module_test test/module_test.c -pthread)
exec "$program"
