#!/usr/bin/env bash
# Takes screenshots into web/screenshots, and copies those that a page shows to docs/screenshots. Run it with make screenshots.
set -euo pipefail
cd "$(dirname "$0")/.."

taken=$PWD/web/screenshots
rm -rf "$taken"
mkdir "$taken"
node web/test/screenshots.mjs desktop light
web/test/calls/run.sh screenshots.mjs
LONG=1 SHOTS=$taken node --test clients/react/test/gallery.test.mjs

git grep --untracked -ohE 'screenshots/[a-z0-9-]+\.png' -- '*.md' | sort -u | while read -r picture; do
	if command -v pngquant >/dev/null; then
		pngquant --force --output "docs/$picture" "web/$picture"
	else
		cp "web/$picture" "docs/$picture"
	fi
done
