#!/usr/bin/env bash
# Copies "Parley in one page" into a package's directory as AGENTS.md. Its links then lead to GitHub, as a package has no other pages.
set -euo pipefail
root=$(dirname "$0")/../..
sed 's|](\.\./|](https://github.com/parleychat/parley/blob/main/docs/|g' "$root/docs/start/one-page.md" >"$1/AGENTS.md"
