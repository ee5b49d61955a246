#!/usr/bin/env bash
# Runs Maven on this project, with JVM options that suit short runs: maven.sh --projects jvm --also-make package.
set -euo pipefail
cd "$(dirname "$0")"
options=()
# Compiling the MLS module takes long, so its classes are kept while they are current.
compiled=mls/target/classes/io/github/parleychat/mls/MlsModule.class
if [ $compiled -nt ../../internal/mls/mls.wasm ] && [ $compiled -nt mls/pom.xml ] && [ $compiled -nt pom.xml ]; then
	options+=(-Dchicory.phase=none)
else
	rm -rf mls/target
fi
MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xms512m -Xss8m ${MAVEN_OPTS-}" exec mvn --batch-mode --quiet "${options[@]}" "$@"
