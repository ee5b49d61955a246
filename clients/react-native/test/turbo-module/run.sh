#!/usr/bin/env bash
# Builds the Turbo Module with its Android CMake file and React Native's own sources, and runs cases.js against it.
# The engine is JavaScriptCore, because no Hermes library is published for Linux. Arguments go to CMake.
set -euo pipefail
cd "$(dirname "$0")/../.."
if ! { command -v cmake && command -v c++ && pkg-config --exists javascriptcoregtk-4.1; } >/dev/null 2>&1; then
	../../scripts/apt.sh build-essential cmake pkgconf libjavascriptcoregtk-4.1-dev
fi
../mls/build.sh sources cpp/mls
library=$(../mls/build.sh library)
build=node_modules/.cache/parley/turbo-module
cmake -S test/turbo-module -B $build -DMLS_LIBRARY="$library" "$@" >/dev/null
cmake --build $build >/dev/null
node_modules/.bin/esbuild test/turbo-module/cases.js --bundle --alias:react-native=./test/turbo-module/registry.js | JSC_useWasm=0 $build/app
