#!/usr/bin/env bash
# Generates the sources and compiles the JVM library, its tests and the actor, unless nothing has changed.
# It needs clients/js/dist and tools/js/node_modules, which `make kotlin-actor` prepares.
set -euo pipefail
cd "$(dirname "$0")"
../../scripts/tools.sh jdk
node generate/main.mjs
sources=$(find pom.xml mls/pom.xml ../../internal/mls/mls.wasm jvm/pom.xml jvm/src common generated/*/kotlin -type f | sort | xargs sha256sum)
if [ "$sources" != "$(cat jvm/target/sources 2>/dev/null)" ]; then
	rm -rf jvm/target
	./maven.sh --projects jvm --also-make -DskipTests package
	echo "$sources" >jvm/target/sources
fi
rm -rf jvm/target/tmp
cp -r generated/main/resources/. jvm/target/classes
