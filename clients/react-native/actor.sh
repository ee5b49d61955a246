#!/usr/bin/env bash
# Runs the conformance actor in Hermes. `make react-native-actor` builds it.
exec node "$(dirname "$0")/test/hermes/actor.mjs"
