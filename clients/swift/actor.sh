#!/usr/bin/env bash
# Runs the conformance actor that `make swift-actor` builds. Like an iOS app, it gets no JIT compiler.
package=$(cd "$(dirname "$0")" && pwd -P)
export JSC_useJIT=${JSC_useJIT:-0}
exec "$package/../../scripts/swift.sh" "$package/.build/${SWIFT_CONFIGURATION:-debug}/ConformanceActor"
