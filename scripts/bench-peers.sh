#!/usr/bin/env bash
# Compares Parley with other servers and writes peers.* to OUT (bin/results).
# The three-node clusters also get a failover measurement: their leader is killed.
#   PEERS=parley,nats                   compare only these
#   PEERS=parley-3,parley-3-tls,nats-3  compare only these clusters
#   DURATION=2s ROUNDS=1                shorten the run
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/peers.sh
go build -buildvcs=true -o bin/parley ./cmd/parley
(cd bench/peers && CGO_ENABLED=1 go build -buildvcs=true -o ../../bin/parley-peers .)
bin/parley-peers talk ${PEERS:+--peers "$PEERS"} --duration "${DURATION:-10s}" --rounds "${ROUNDS:-3}" --out "${OUT:-bin/results}/peers"
