#!/usr/bin/env bash
# Assembles the Android library: aar.sh JAR JNI_DIRECTORY AAR. The directory holds ABI/libparley_mls.so.
set -euo pipefail
here=$(dirname "$0")
time=${SOURCE_DATE_EPOCH:-$(git -C "$here" log -1 --format=%ct)}
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

cp "$1" "$stage/classes.jar"
cp -r "$2" "$stage/jni"
cp "$here/../common/src/main/resources/META-INF/proguard/parley.pro" "$stage/proguard.txt"
touch "$stage/R.txt"
cat >"$stage/AndroidManifest.xml" <<'XML'
<?xml version="1.0" encoding="utf-8"?>
<manifest xmlns:android="http://schemas.android.com/apk/res/android" package="io.github.parleychat">
  <uses-sdk android:minSdkVersion="26" />
</manifest>
XML
mkdir -p "$stage/META-INF/com/android/build/gradle"
cat >"$stage/META-INF/com/android/build/gradle/aar-metadata.properties" <<'PROPERTIES'
aarFormatVersion=1.0
aarMetadataVersion=1.0
minCompileSdk=26
minAndroidGradlePluginVersion=1.0.0
PROPERTIES
jar --create --no-manifest --date="$(date -u -d "@$time" +%FT%TZ)" --file "$3" -C "$stage" .
