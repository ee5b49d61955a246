#!/usr/bin/env bash
# Runs the connection benchmarks (about 45 minutes) and writes bin/results/gateway-*.
#   ONLY=NAME                     run one benchmark; 50k runs only this way
#   DURATION=2s PAIRS=1 LONG=10s  shorten the runs
#   UNDER="chrt -r 1"             run them under this command
#   OUT=DIR                       write there
set -euo pipefail
cd "$(dirname "$0")/.."

out=${OUT:-bin/results}
duration=${DURATION:-10s}
pairs=${PAIRS:-5}
go build -buildvcs=true -o bin/parley ./cmd/parley
mkdir -p "$out"
failed=()

run() {
	local name=$1
	shift
	case ${ONLY:-} in
	"") [ "$name" != 50k ] || return 0 ;;
	"$name") ;;
	*) return 0 ;;
	esac
	echo "== $name, $(date +%H:%M:%S)" >&2
	# A run that breaks a promise is recorded too, and the others are made.
	if ! ${UNDER:-} timeout 20m bin/parley bench gateway "$@" --json "$out/gateway-$name.json" | tee "$out/gateway-$name.txt"; then
		failed+=("$name")
	fi
	echo
}

turns=(--duration "$duration" --pairs "$pairs")

# What a message costs beside the least that it can cost.
run echo-spread "${turns[@]}" --backend echo --shape spread --users 2000 --baseline relay,gws,nbhttp,coder --svg "$out/gateway-echo-spread.svg"
run echo-pipelined "${turns[@]}" --backend echo --shape pipelined --baseline relay,gws,nbhttp,coder --svg "$out/gateway-echo-pipelined.svg"
run spread "${turns[@]}" --shape spread --baseline relay-ack
run pipelined "${turns[@]}" --shape pipelined --baseline relay-ack
run fanout "${turns[@]}" --shape fanout --baseline relay
run group --shape fanout --users 500 --rate 200 --marks 1s --duration "${LONG:-1m}"
run channel --shape channel --rate 20 --duration "${LONG:-1m}"

# As our SDKs send, and through three processes.
run together "${turns[@]}" --shape pipelined --together
run together-3 "${turns[@]}" --shape pipelined --together --gateways 3
run spread-3 "${turns[@]}" --shape spread --gateways 3

# How soon, with room to breathe.
run share --duration "${LONG:-5m}" --shape pipelined --together --share 0.7 --svg "$out/gateway-share.svg"

# What connections cost, and those that do not read.
run idle --duration 30s --shape idle --users 15000
run connect "${turns[@]}" --shape connect --baseline relay
run deaf --duration 30s --pairs "$pairs" --shape fanout --users 2000 --deaf 250 --rate 100

# What goes wrong: under load, and with nothing lost.
for trouble in storm gateway upgrade store; do
	run "$trouble" --duration "$duration" --shape spread --users 10000 --gateways 3 --rate "${RATE:-5000}" --trouble "$trouble"
done

run 50k --duration "${LONG:-5m}" --warmup 10s --shape spread --users 50000 --clients 4 --gateways 4 --rate 5000 --svg "$out/gateway-50k.svg"

if [ ${#failed[@]} -gt 0 ]; then
	echo "failed or found violations: ${failed[*]}" >&2
	exit 1
fi
