#!/usr/bin/env bash
# Builds the coordinator with profile-guided optimisation (PGO): builds it with counters, loads it, and builds it again with the counts.
#
#   deploy/pgo.sh target/release/stockmesh-sim        # writes target/pgo/stockmesh-coordinator
#
# It needs the llvm-profdata of rustc's LLVM version: `rustup component add llvm-tools`, or Debian's package llvm-VERSION.
set -euo pipefail
[ $# = 1 ] || { echo "usage: $0 PATH_OF_STOCKMESH_SIM" >&2; exit 2; }
sim="$(realpath -m "$1")"
[[ "$("$sim" --version 2> /dev/null)" == "stockmesh-sim "* ]] ||
    { echo "$1 is no build of stockmesh-sim: \`cargo build --release\` writes target/release/stockmesh-sim" >&2; exit 2; }
cd "$(dirname "$0")/.."

host="$(rustc --print host-tuple)"
llvm="$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')"
profdata="$(rustc --print sysroot)/lib/rustlib/$host/bin/llvm-profdata"
[ -x "$profdata" ] || profdata="$(command -v "llvm-profdata-$llvm")" ||
    { echo "llvm-profdata is missing: run \`rustup component add llvm-tools\`, or install llvm-$llvm" >&2; exit 1; }

out="${CARGO_TARGET_DIR:-target}/pgo"
built="$out/$host/lto/stockmesh-coordinator"
counts="$(mktemp -d /tmp/stockmesh-counts.XXXXXX)"
trap 'rm -rf "$counts"' EXIT

# build LTO FLAGS: LTO is the kind of link-time optimisation. With --target, the flags don't reach build scripts.
build() {
    RUSTFLAGS="${RUSTFLAGS:-} ${*:2}" \
        cargo rustc --locked --profile lto --config profile.lto.debug=false --target "$host" --target-dir "$out" \
        -p stockmesh-coordinator --bin stockmesh-coordinator -- "-Clto=$1"
}

# A replica writes its counts when `bench` stops it, after the load.
train() {
    LLVM_PROFILE_FILE="$counts/%p.profraw" "$sim" bench --program "$built" --seconds 5 --steady-seconds 3 --replayed 10000 "$@" > /dev/null
}

build thin -Cprofile-generate -Cllvm-args=-vp-counters-per-site=4
train --orders 200000 --in-flight 256 --stream-in-flight 4096
# Code that never ran is optimised for size, so large orders take part too.
train --lines 12 --items 1000 --in-flight 16 --stream-in-flight 256
"$profdata" merge -o "$counts/all.profdata" "$counts"/*.profraw
build fat "-Cprofile-use=$counts/all.profdata"
install -m 755 "$built" "$out/"
echo "$out/stockmesh-coordinator"
