#!/usr/bin/env bash
# Builds the Kotlin SDK as a Maven repository in an archive, parley-kotlin_VERSION.tar.gz, into the given directory or dist/.
# The version is $VERSION, else the number in internal/base/release. The Android library needs the NDK in $ANDROID_NDK_HOME.
set -euo pipefail
out=$(realpath -m "${1:-$(dirname "$0")/../dist}")
cd "$(dirname "$0")/.."
version=${VERSION:-$(sed -n 's/^const Number = "\(.*\)"$/\1/p' internal/base/release/version.go)}
time=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

scripts/tools.sh jdk
make --no-print-directory --silent js tools/js/node_modules/.package-lock.json
cd clients/kotlin
node generate/main.mjs
rm -rf {jvm,android}/target/{classes,sources,*.jar} mls/target/*.jar
modules=(mls jvm)
if [ -n "${ANDROID_NDK_HOME-}" ]; then
	modules+=(android)
	for abi in arm64-v8a armeabi-v7a x86_64 x86; do jni/build.sh "$stage/jni/$abi" $abi; done
else
	echo "leaving out parley-android, whose MLS module needs the Android NDK; set ANDROID_NDK_HOME to include it" >&2
fi
./maven.sh -Drevision="$version" -Dmaven.test.skip --projects "$(IFS=, && echo "${modules[*]}")" --also-make package

for module in parent "${modules[@]}"; do
	name=parley-$module-$version
	directory=$stage/parley-maven/io/github/parleychat/parley-$module/$version
	mkdir -p "$directory"
	# shellcheck disable=SC2016
	sed 's/${revision}/'"$version/" "${module/parent/.}/pom.xml" >"$directory/$name.pom"
	# Kotlin 2.2 cannot read quickjs-kt, so apps must not compile against it. Maven has no scope for that, like Gradle's `implementation`.
	[ "$module" != jvm ] || sed -i 's#<artifactId>quickjs-kt-jvm</artifactId>#&<scope>runtime</scope>#' "$directory/$name.pom"
	if [ "$module" = android ]; then
		sed -i 's#<packaging>jar<#<packaging>aar<#' "$directory/$name.pom"
		android/aar.sh "android/target/$name.jar" "$stage/jni" "$directory/$name.aar"
	elif [ "$module" != parent ]; then
		cp "$module/target/$name.jar" "$directory"
	fi
	if [ -d "$module/src" ]; then
		mkdir "$stage/$module"
		cp -r {common,"$module"}/src/main/kotlin/. generated/main/kotlin/. "$stage/$module"
		jar --create --no-manifest --date="$(date -u -d "@$time" +%FT%TZ)" --file "$directory/$name-sources.jar" -C "$stage/$module" .
	fi
	for file in "$directory"/*; do sha1sum <"$file" | cut -d' ' -f1 >"$file.sha1"; done
done
rm -f {mls,jvm,android}/target/*.jar

mkdir -p "$out"
tar --create --directory "$stage" --sort=name --owner=0 --group=0 --numeric-owner --mode=go=rX --mtime="@$time" parley-maven |
	gzip -n >"$out/parley-kotlin_$version.tar.gz"
