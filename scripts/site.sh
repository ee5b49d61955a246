#!/usr/bin/env bash
# Builds the manual as a website in bin/site. A broken link fails it. See docs/internals/manual.md.
set -euo pipefail
cd "$(dirname "$0")/.."

requirements=docs/tools/requirements.txt
key=$({ python3 --version; cat $requirements; } | cksum | cut -d' ' -f1)
packages=${XDG_CACHE_HOME:-$HOME/.cache}/parley/zensical-$key
if [ ! -e "$packages/installed" ]; then
	echo "installing Zensical into $packages" >&2
	python3 -m pip install --quiet --disable-pip-version-check --upgrade --no-deps --only-binary :all: --target "$packages" -r $requirements
	touch "$packages/installed"
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 docs/tools/prepare_site.py "$work"
(cd "$work" && PYTHONPATH=$packages python3 -m zensical build --strict)
cp -R "$work/plain/." "$work/site"
python3 -B docs/tools/check_site.py "$work/site"
mkdir -p bin
rm -rf bin/site
mv "$work/site" bin/site
echo "the site is in bin/site; to read it, run: python3 -m http.server --bind 127.0.0.1 --directory bin/site"
