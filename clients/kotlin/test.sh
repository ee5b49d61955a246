#!/usr/bin/env bash
# What `make kotlin-test` runs after the build. LONG=1 runs the long forms, and adds the Android checks and a new project that uses the release files.
set -euo pipefail
cd "$(dirname "$0")"
. ./cache.sh
linted=$cache/ktlint-$(hash_of lint.sh .editorconfig ./*/src sample/desktop/src)
[ -f "$linted" ] || ./lint.sh
touch "$linted"
../mls/test.sh
mapfile -t tests < <(cd jvm/src/test/kotlin && find io -name '*Test.kt' | sed 's/\.kt$//; s#/#.#g' | sort)
./java.sh org.junit.runner.JUnitCore "${tests[@]}"
(cd ../.. && node clients/conformance/run.mjs scenarios features faults kills -- clients/kotlin/actor.sh)
if [ -n "${LONG-}" ]; then
	# Encryption through JNI with no JIT compiler, the worst case on Android, and through the JVM's fallback.
	for option in -Xint -Djava.library.path=/nonexistent; do
		(cd ../.. && PARLEY_JAVA_OPTIONS=$option node clients/conformance/run.mjs scenarios --only encrypted -- clients/kotlin/actor.sh)
	done
	(cd ../.. && node clients/conformance/run.mjs background -- clients/kotlin/actor.sh)
	android/check.sh
	sample/desktop/render.sh
	node new-project.mjs
fi
