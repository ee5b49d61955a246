#!/usr/bin/env bash
# Publishes the wheel in dist to PyPI, or to the index at $PYPI_URL. It uses curl, so that no dependency's code sees the token.
. "$(dirname "$0")/common.sh"
require PYPI_TOKEN

number=$(sed -E 's/-rc\.?/rc/; s/-alpha\.?/a/; s/-beta\.?/b/' <<<"$version") # as Python spells it
wheel=$dist/parleychat_server-$number-py3-none-any.whl
[ -f "$wheel" ] || fail "$wheel does not exist"
if curl --silent --fail --output /dev/null "${PYPI_URL:-https://pypi.org}/pypi/parleychat-server/$number/json"; then
	already_published "parleychat-server $number"
fi

# The upload repeats the wheel's metadata as form fields.
python3 -m zipfile --extract "$wheel" "$work"
metadata=$work/parleychat_server-$number.dist-info/METADATA
fields=(:action=file_upload protocol_version=1 filetype=bdist_wheel pyversion=py3 "sha256_digest=$(sha256sum <"$wheel" | cut -c-64)")
fields+=("description=$(sed '1,/^$/d' "$metadata")")
while IFS=': ' read -r name value && [ -n "$name" ]; do
	name=$(tr 'A-Z-' 'a-z_' <<<"$name")
	[[ ! $name =~ ^(classifier|project_url)$ ]] || name+=s
	fields+=("$name=$value")
done <"$metadata"
form=()
for field in "${fields[@]}"; do form+=(--form-string "$field"); done
curl --silent --show-error --fail-with-body --config - "${form[@]}" --form "content=@$wheel" \
	"${PYPI_URL:-https://upload.pypi.org}/legacy/" <<<"user = \"__token__:$PYPI_TOKEN\""
