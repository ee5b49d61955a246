#!/usr/bin/env bash
# Runs ktlint on the hand-written Kotlin. With --format, it fixes what it can.
set -euo pipefail
cd "$(dirname "$0")"
version=1.8.0
jar=../../bin/ktlint/ktlint-cli-$version-all.jar
[ -f $jar ] || ./maven.sh --non-recursive dependency:copy -Dartifact=com.pinterest.ktlint:ktlint-cli:$version:jar:all -DoutputDirectory=../../bin/ktlint
java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC --add-opens=java.base/java.lang=ALL-UNNAMED -jar $jar --relative --log-level=error "$@" \
	'*/src/**/*.kt' 'sample/desktop/src/*.kt'
