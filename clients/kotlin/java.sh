#!/usr/bin/env bash
# Runs a class of the JVM library's tests, with options that start quickly: java.sh CLASS ARGUMENT...
# PARLEY_JAVA_OPTIONS replaces the option that turns the optimising compiler off.
set -euo pipefail
target=$(dirname "$(realpath "$0")")/jvm/target
# A killed JVM leaves its unpacked native libraries in the temporary directory, so it gets one that build.sh clears.
mkdir -p "$target/tmp"
read -ra options <<<"${PARLEY_JAVA_OPTIONS--XX:TieredStopAtLevel=1}"
exec java --enable-native-access=ALL-UNNAMED -Djava.library.path="$target/jni" "${options[@]}" -XX:+UseSerialGC -XX:-UsePerfData -Xms16m -Djava.io.tmpdir="$target/tmp" \
	-cp "$target/test-classes:$target/classes:$(cat "$target/classpath")" "$@"
