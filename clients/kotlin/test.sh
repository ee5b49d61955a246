#!/usr/bin/env bash
# What `make kotlin-test` runs after the build. LONG=1 adds the feature tests, the Android checks and a new project that uses the release files.
set -euo pipefail
cd "$(dirname "$0")"
./lint.sh
mapfile -t tests < <(cd jvm/src/test/kotlin && find io -name '*Test.kt' | sed 's/\.kt$//; s#/#.#g' | sort)
./java.sh org.junit.runner.JUnitCore "${tests[@]}"
(cd ../.. && node clients/conformance/run.mjs scenarios ${LONG:+features} faults kills -- clients/kotlin/actor.sh)
if [ -n "${LONG-}" ]; then
	android/check.sh
	node new-project.mjs
fi
