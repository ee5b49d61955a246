#!/usr/bin/env bash
# Builds the Android library, tests it in Robolectric, and checks its API level and its size. It needs generated/.
set -euo pipefail
cd "$(dirname "$0")"
rm -rf target
../maven.sh --projects android -Pchecks dependency:copy@tools
for aar in "$PWD"/target/tools/*.aar; do
	name=$(basename "$aar")
	mkdir "target/${name%%-*}"
	(cd "target/${name%%-*}" && jar --extract --file "$aar")
done

# Chicory is checked as D8 leaves it, without the classes that the MLS module does not use.
java_home=$(java -XshowSettings:properties -version 2>&1 | sed -n 's/^ *java.home = //p')
java -XX:TieredStopAtLevel=1 -cp target/tools/r8-*.jar com.android.tools.r8.D8 --classfile --min-api 26 \
	--lib target/tools/android-all-*.jar --lib "$java_home" --output target/chicory.jar target/tools/{runtime,wasm}-*.jar
mkdir target/chicory
(cd target/chicory && jar --extract --file ../chicory.jar && rm com/dylibso/chicory/{runtime/ByteArrayMemory,wasm/WasmWriter,wasm/types/StructType\$Builder}.class)

../maven.sh --projects android --also-make -Pchecks verify
./size.sh "$java_home"
