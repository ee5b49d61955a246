#!/usr/bin/env bash
# Builds internal/mls/mls.wasm from the crate in clients/mls/crate, and records the digests of both in
# internal/mls/mls.sum. With --check, changes nothing, and fails if the committed module differs
# from a fresh build or the crate has formatting or clippy findings.
#
# The bytes depend only on the sources, Cargo.lock and the pinned toolchain for x86-64 Linux.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$(pwd -P)

export RUSTUP_TOOLCHAIN=1.100.1
target=wasm32-unknown-unknown

if ! command -v rustup >/dev/null; then
	echo "Building the MLS module needs rustup, to install Rust $RUSTUP_TOOLCHAIN. Install it (https://rustup.rs) and try again." >&2
	exit 1
fi
if ! rustup target list --installed 2>/dev/null | grep -qx $target; then
	rustup toolchain install $RUSTUP_TOOLCHAIN --no-self-update --profile minimal --component clippy,rustfmt --target $target
fi

export CARGO_TARGET_DIR=$root/bin/mls-target
PATH=$(dirname "$(rustup which cargo)"):$PATH
unset RUSTC RUSTC_WRAPPER "${!CARGO_PROFILE_@}"
cd clients/mls/crate
cargo fetch --quiet --locked

# Panic messages contain source paths, and those of crates contain the registry's name.
flags=('--cfg=getrandom_backend="custom"' "--remap-path-prefix=$root=/parley")
for registry in "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*; do
	flags+=("--remap-path-prefix=$registry=/crates")
done
CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${flags[*]}")
export CARGO_ENCODED_RUSTFLAGS

cargo build --locked --release --target $target
built=$CARGO_TARGET_DIR/$target/release/parley_mls.wasm

if [ "${1-}" = --check ]; then
	cmp "$built" "$root/internal/mls/mls.wasm" || { echo 'internal/mls/mls.wasm differs from a fresh build; run: make mls' >&2; exit 1; }
	cargo fmt --all --check
	cargo clippy --locked --release --workspace --target $target -- --deny warnings
	exit
fi

cd "$root"
install -m 644 "$built" internal/mls/mls.wasm
find clients/mls/crate scripts/mls.sh internal/mls/mls.wasm -name target -prune -o -type f \
	\( -name '*.rs' -o -name 'Cargo.*' -o -name 'mls.*' \) -print | LC_ALL=C sort | xargs sha256sum >internal/mls/mls.sum
