#!/usr/bin/env bash
# Generates the sources and compiles the JVM library, its tests and the actor. What Maven builds is kept in the
# user's cache directory by a hash of its inputs, so that no checkout compiles the same sources again.
# It needs clients/js/dist and tools/js/node_modules, which `make kotlin-actor` prepares.
set -euo pipefail
cd "$(dirname "$0")"
../../scripts/tools.sh jdk
. ./cache.sh
node generate/main.mjs

# restore MODULE HASH makes the module's target directory that of an earlier build, or fails.
restore() {
	[ "$(cat "$1/target/inputs" 2>/dev/null)" != "$2" ] || return 0
	rm -rf "$1/target"
	[ -f "$cache/$1-$2.tar" ] && touch "$cache/$1-$2.tar" && tar -xmf "$cache/$1-$2.tar" -C "$1"
}

save() {
	echo "$2" >"$1/target/inputs"
	tar -cf "$cache/$1-$2.$$" -C "$1" target
	mv "$cache/$1-$2.$$" "$cache/$1-$2.tar"
}

# link_libraries points the class path at this checkout, and fails if Maven's repository has lost a library.
link_libraries() {
	local libraries
	libraries=$(tr : '\n' <jvm/target/classpath | sed "s#.*/mls/target/#$PWD/mls/target/#")
	paste -sd: <<<"$libraries" >jvm/target/classpath
	xargs -d '\n' ls <<<"$libraries" >/dev/null 2>&1
}

mls_inputs=(build.sh maven.sh pom.xml mls/pom.xml ../../internal/mls/mls.wasm ../mls/crate/THIRD_PARTY_NOTICES)
mls=$(hash_of "${mls_inputs[@]}")
jvm=$(hash_of "${mls_inputs[@]}" jvm/pom.xml jvm/src common generated/*/kotlin)
if ! { restore mls "$mls" && restore jvm "$jvm" && link_libraries; }; then
	rm -rf jvm/target
	./maven.sh --projects jvm --also-make -DskipTests package
	save mls "$mls"
	save jvm "$jvm"
fi
rm -rf jvm/target/tmp
jni/build.sh jvm/target/jni
cp -r generated/main/resources/. jvm/target/classes
