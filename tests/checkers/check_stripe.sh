#!/usr/bin/env bash
# Payments of the desk against localstripe, the public double of Stripe's API: a desk that is killed again and again, and events.
#
#   tests/checkers/check_stripe.sh PYTHON      PYTHON has the package localstripe
set -euo pipefail
cd "$(dirname "$0")/../.."

python="${1:?a Python with the package localstripe}"
log="$(mktemp "${TMPDIR:-/tmp}/localstripe.XXXXXX")"
"$python" -u -m localstripe --port 0 --from-scratch > "$log" 2>&1 &
double=$!
trap 'kill "$double" 2> /dev/null || true; rm -f "$log"' EXIT

# await TEXT: the double's log has it, or a minute is over.
await() {
    local end=$((SECONDS + 60))
    until grep -q "$1" "$log"; do
        kill -0 "$double" 2> /dev/null && [ "$SECONDS" -lt "$end" ] || { echo "localstripe never said \"$1\"" >&2; tail -20 "$log" >&2; exit 1; }
        sleep 0.1
    done
}

await 'Running on'
port="$(sed -n 's/.*Running on .*:\([0-9]*\) .*/\1/p' "$log")"
STOCKMESH_STRIPE="http://127.0.0.1:$port" cargo test --locked --workspace --test durability payments
await 'successfully delivered'
echo "localstripe: every order was captured and refunded, and the desk took $(grep -c 'successfully delivered' "$log") events"
