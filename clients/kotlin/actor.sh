#!/usr/bin/env bash
# Runs the conformance actor that `make kotlin-actor` has built.
set -euo pipefail
target=$(dirname "$(realpath "$0")")/jvm/target
# A killed JVM leaves its unpacked native libraries in the temporary directory, so it gets one that the build clears.
mkdir -p "$target/tmp"
# shellcheck disable=SC2086
exec java ${PARLEY_JAVA_OPTIONS--XX:TieredStopAtLevel=1} -XX:+UseSerialGC -XX:-UsePerfData -Xms16m -Djava.io.tmpdir="$target/tmp" \
	-cp "$target/test-classes:$target/classes:$(cat "$target/classpath")" io.github.parleychat.actor.ActorKt
