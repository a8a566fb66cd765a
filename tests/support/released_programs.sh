#!/usr/bin/env bash
# Builds the programs of an earlier release from the history of this repository, once, and prints their folder. `.ci/run upgrade` runs them
# beside today's.
#
# Needs the history (no shallow clone). The argument is the release's commit; its programs go to target/released/COMMIT.
set -euo pipefail
cd "$(dirname "$0")/../.."
commit="$(git rev-parse --verify --quiet "${1:-e82e0154}^{commit}")" \
    || { echo "this clone does not reach back to ${1:-e82e0154}: fetch its history" >&2; exit 1; }
folder="${CARGO_TARGET_DIR:-target}/released/$commit"
if [ ! -d "$folder/programs" ]; then
    mkdir -p "$folder/source" "$folder/built"
    git archive "$commit" | tar x -C "$folder/source"
    programs=(stockmesh stockmesh-{coordinator,node,finance,desk,sim})
    CARGO_INCREMENTAL=0 cargo build --quiet --locked --manifest-path "$folder/source/Cargo.toml" --target-dir "$folder/target" \
        "${programs[@]/#/--package=}" >&2
    mv "${programs[@]/#/$folder/target/debug/}" "$folder/built"
    mv "$folder/built" "$folder/programs"
    rm -rf "$folder/source" "$folder/target"
fi
realpath "$folder/programs"
