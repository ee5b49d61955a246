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

java_home=$(java -XshowSettings:properties -version 2>&1 | sed -n 's/^ *java.home = //p')
../jni/build.sh target/jni/x86_64 # for this machine, where Robolectric runs

../maven.sh --projects android --also-make -Pchecks verify
./aar.sh target/parley-android-*.jar target/jni target/parley.aar
node metadata.mjs target/parley.aar target/tools/{okhttp,quickjs}-*.aar
./size.sh "$java_home"
