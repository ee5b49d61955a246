#!/usr/bin/env bash
# Runs calls between real browsers through LiveKit, in a network namespace with no route out.
#
#   web/test/calls/run.sh [NODE FLAGS] [FILE]    FILE is in this directory; by default, all tests
#
# It needs bin/parley and bin/livekit-server, or PARLEY and LIVEKIT.
set -euo pipefail
cd "$(dirname "$0")"
[ $# -gt 0 ] || set -- --test --test-concurrency=1 browsers.mjs configurations.mjs react-app.mjs

# Browsers do not use loopback for WebRTC, so the namespace has an interface whose other end leads nowhere.
exec unshare --net --map-root-user bash -ec '
	ip link set lo up
	ip link add calls0 type veth peer name calls1
	ip address add 192.0.2.1/24 dev calls0
	ip address add 192.0.2.2/24 dev calls0
	ip link set calls0 up
	ip link set calls1 up
	ip route add default dev calls0
	exec node "$@"' bash "$@"
