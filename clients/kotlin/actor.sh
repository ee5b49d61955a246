#!/usr/bin/env bash
# Runs the conformance actor that `make kotlin-actor` has built.
exec "$(dirname "$0")/java.sh" io.github.parleychat.actor.ActorKt
