#!/usr/bin/env bash
# install.sh FOLDER: fetches graphql-js and Shopify's Admin schemas, unless the folder has them already.
# Of @shopify/dev-mcp, only the schemas are unpacked. None of its code runs.
set -euo pipefail
dev_mcp=1.16.0
graphql=16.16.0
mkdir -p "$1"
cd "$1"
[ "$(cat versions 2> /dev/null)" != "$dev_mcp $graphql" ] || exit 0

unpack() {
    local archive
    archive="$(npm pack --silent --ignore-scripts "$1")"
    rm -rf "$2"
    mkdir "$2"
    tar -xzf "$archive" -C "$2" "${@:3}"
    rm "$archive"
}

unpack "@shopify/dev-mcp@$dev_mcp" schemas --strip-components 3 --wildcards 'package/dist/data/admin_2*.json.gz'
unpack "graphql@$graphql" graphql --strip-components 1
echo "$dev_mcp $graphql" > versions
