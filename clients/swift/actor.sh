#!/usr/bin/env bash
# Runs the conformance actor that `make swift-actor` builds. Like an app on iOS 16, it gets no JIT compiler and no WebAssembly.
package=$(cd "$(dirname "$0")" && pwd -P)
export JSC_useJIT=${JSC_useJIT:-0} JSC_useWasm=0
exec "$package/../../scripts/swift.sh" "$package/.build/${SWIFT_CONFIGURATION:-debug}/ConformanceActor"
