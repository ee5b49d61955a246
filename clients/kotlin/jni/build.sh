#!/usr/bin/env bash
# Builds libparley_mls.so into a directory: build.sh DIRECTORY [ABI]. With an Android ABI it uses the NDK in
# $ANDROID_NDK_HOME. Without one, the library is for this machine's JVM.
set -euo pipefail
here=$(dirname "$0")
declare -A target=(
	[arm64-v8a]=aarch64-linux-android
	[armeabi-v7a]=armv7a-linux-androideabi
	[x86_64]=x86_64-linux-android
	[x86]=i686-linux-android
)

if [ $# -gt 1 ]; then
	export MLS_CC=$ANDROID_NDK_HOME/toolchains/llvm/prebuilt/linux-x86_64/bin/${target[$2]}26-clang
	export MLS_OPTIMIZE=${MLS_OPTIMIZE:--O1}
	[ -x "$MLS_CC" ] || { echo "$MLS_CC is missing; set ANDROID_NDK_HOME to an NDK for Linux" >&2; exit 1; }
	flags=("-Wl,-z,max-page-size=16384,-z,common-page-size=16384") # for phones with 16 KB pages, as Google Play requires
else
	java_home=$(java -XshowSettings:properties -version 2>&1 | sed -n 's/^ *java.home = //p')
	flags=(-I"$java_home/include" -I"$java_home/include/linux")
fi
flags+=(-shared -s "-Wl,--no-undefined,-soname,libparley_mls.so")
library=$("$here/../../mls/build.sh" link libparley_mls.so "$here/mls.c" "${flags[@]}")
install -D --compare "$library" "$1/libparley_mls.so"
