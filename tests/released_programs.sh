#!/usr/bin/env bash
# Builds the programs of an earlier release from the history of this repository, and prints the folder that they are in. Tests of
# upgrades run them beside today's:
#
#   for release in a2b3cba ee931c7d; do
#       export STOCKMESH_RELEASED="$(tests/released_programs.sh $release)"
#       cargo test -p stockmesh-coordinator --test all -- upgrade --ignored --nocapture
#       cargo test -p stockmesh-tests --test network -- upgrade --ignored --nocapture
#   done
#
# Needs the history (no shallow clone). The argument is the release's commit; its sources and programs go to target/released/COMMIT.
set -euo pipefail
cd "$(dirname "$0")/.."
commit="$(git rev-parse --verify --quiet "${1:-a2b3cba}^{commit}")" \
    || { echo "this clone does not reach back to ${1:-a2b3cba}: fetch its history" >&2; exit 1; }
folder="${CARGO_TARGET_DIR:-target}/released/$commit"
mkdir -p "$folder/source"
git archive "$commit" | tar x -m -C "$folder/source"
cargo build --quiet --locked --manifest-path "$folder/source/Cargo.toml" --target-dir "$folder/target" \
    -p stockmesh-coordinator -p stockmesh-node -p stockmesh-finance -p stockmesh-sim >&2
realpath "$folder/target/debug"
