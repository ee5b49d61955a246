#!/usr/bin/env bash
# Fails if the Android library adds more than 5 MB to an arm64 app. check.sh runs it with the JDK's directory.
# That leaves out libparley_mls, which only the NDK can build for arm64.
# R8 shrinks the library and all its dependencies, Kotlin's included, to DEX for API 26, and keeps the whole public API.
# The sum is what an APK with minSdk 26 holds: the native library uncompressed, and the rest compressed.
# From minSdk 28, the Android Gradle Plugin leaves DEX uncompressed. That sum is printed too.
set -euo pipefail
cd "$(dirname "$0")/target"
java_home=$1
limit=5000000
rm -rf apk shrunk.zip
mkdir apk

cat >app.pro <<'RULES'
-keep public class io.github.parleychat.* { public *; }
-keepattributes SourceFile,LineNumberTable,Signature,InnerClasses,EnclosingMethod,RuntimeVisibleAnnotations
-dontwarn androidx.**
RULES
inputs=(parley-android-*.jar libraries/*.jar okhttp/classes.jar quickjs/classes.jar)
for jar in "${inputs[@]}"; do (cd apk && jar --extract --file "../$jar" META-INF/proguard); done
cat apk/META-INF/proguard/* okhttp/proguard.txt quickjs/proguard.txt >libraries.pro
rm -r apk/META-INF
java -XX:+UseSerialGC -cp tools/r8-*.jar com.android.tools.r8.R8 --release --min-api 26 --lib tools/android-all-*.jar --lib "$java_home" \
	--pg-conf app.pro --pg-conf libraries.pro --output shrunk.zip "${inputs[@]}"

(cd apk && jar --extract --file ../shrunk.zip)
[ -s apk/io/github/parleychat/parley-core.js ] || { echo "R8 has lost parley-core.js" >&2; exit 1; }
for name in internal/NativeMls nativeCall; do
	grep -q $name apk/*.dex || { echo "R8 has renamed $name, which libparley_mls needs" >&2; exit 1; }
done
dex=$(cat apk/*.dex | gzip | wc -c)
plain_dex=$(cat apk/*.dex | wc -c)
rm apk/*.dex
find apk -name module-info.class -delete # an APK has none, and jar would validate them
cp -r okhttp/assets apk/
jar --create --no-manifest --file resources.zip -C apk .
resources=$(wc -c <resources.zip)
native=$(wc -c <quickjs/jni/arm64-v8a/libquickjs.so)
total=$((dex + resources + native))
echo "Android library for arm64, without libparley_mls: $total bytes (DEX $dex, native $native, resources $resources)"
echo "With uncompressed DEX: $((total - dex + plain_dex)) bytes"
[ $total -le $limit ] || { echo "that is above the limit of $limit" >&2; exit 1; }
