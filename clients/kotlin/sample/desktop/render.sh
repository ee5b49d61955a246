#!/usr/bin/env bash
# Runs the sample's screens in Compose for desktop, with the JVM library and a real server, and saves them as target/*.png.
# It needs `make build kotlin-actor`, and no display.
set -euo pipefail
cd "$(dirname "$0")"
root=$(realpath ../../../..)
export PARLEY_TEST_BINARY=${PARLEY_TEST_BINARY:-$root/bin/parley}
packages=(libgl1 libfontconfig1 libx11-6 fonts-dejavu-core)
dpkg --status "${packages[@]}" >/dev/null 2>&1 || "$root/scripts/apt.sh" "${packages[@]}"
../../maven.sh --file "$PWD/pom.xml" dependency:build-classpath -Dmdep.outputFile="$PWD/target/classpath"

sdk=../../jvm/target
classpath=$sdk/classes:$sdk/test-classes:$(cat $sdk/classpath):$(cat target/classpath)
java=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Djava.awt.headless=true)
rm -rf target/classes target/*.png
"${java[@]}" -cp "$(cat target/classpath)" org.jetbrains.kotlin.cli.jvm.K2JVMCompiler -no-stdlib -no-reflect -jvm-target 11 -cp "$classpath" \
	-Xplugin="$(tr : '\n' <target/classpath | grep compose-compiler-plugin)" -d target/classes src ../src/main/kotlin/{Chat,ChatApp}.kt
"${java[@]}" -cp "target/classes:$classpath" com.example.chat.RenderKt target
