#!/usr/bin/env bash
# Installs Stockmesh into a new folder, and plays the first day with it.
#
#   tests/scenarios/operations/installing.sh package FOLDER PROGRAMS
#   tests/scenarios/operations/installing.sh cargo FOLDER PROFILE TARGET_FOLDER
set -euo pipefail
cd "$(dirname "$0")/../../.."
mkdir -p "$2"
work="$(realpath "$2")"

# first_day_outside PROGRAM: an installed program needs nothing of the checkout, so the script runs in a folder of its own.
first_day_outside() {
    local root="$PWD" program
    program="$(realpath "$1")"
    (cd "$(mktemp -d "$work/outside.XXXXXX")" && PYTHONPATH="$root" python3 -m tests.scenarios.business.first_day --program "$program")
}

# The command of docs/start/install.md, with the last commit of this repository. Cargo's checkout is gone before the program runs.
# Other people's crates are reused from the target folder if their features match; ours are compiled again.
by_cargo() {
    local profile="$1" target="$2"
    local source="$work/ci-$$-stockmesh" git_cache="${CARGO_HOME:-$HOME/.cargo}/git"
    git init --quiet --bare --initial-branch main "$source"
    git -C "$source" fetch --quiet --update-shallow "$PWD" HEAD:main
    cargo install --quiet --git "file://$(realpath "$source")" stockmesh --locked --profile "$profile" --target-dir "$target" \
        --root "$work"
    rm -rf "$source" "$git_cache"/{db,checkouts}/"${source##*/}"-*
    first_day_outside "$work/bin/stockmesh"
}

# The Debian package: installed into a folder, checked there, and removed.
by_package() {
    local package root="$work/root" certificates="$work/certificates" service name
    package="$(STOCKMESH_PACKAGE_LEVEL=0 deploy/package.sh "$1" "$work")"
    dpkg-deb --contents "$package" | grep 'doc/stockmesh/move-in/move-in.toml'
    mkdir -p "$root"/etc "$root"/var/lib/dpkg/{info,updates}
    touch "$root"/etc/{passwd,group,shadow,gshadow} "$root/var/lib/dpkg/status"
    in_folder "$root" --install "$package"
    grep -q '^stockmesh:' "$root/etc/passwd" || { echo "the package made no user" >&2; return 1; }

    "$root/usr/bin/stockmesh-node" certs init --out "$certificates" --coordinator --node store-1 --finance --desk > /dev/null
    for service in coordinator:1 node:store-1 finance:main desk:main; do
        name="${service/:/-}"
        service="stockmesh-${service%:*}"
        "$root/usr/bin/$service" serve --check --config "$root/etc/stockmesh/${service#stockmesh-}.toml" \
            --tls-ca "$certificates/ca.pem" --tls-cert "$certificates/$name.pem" --tls-key "$certificates/$name-key.pem"
        bash -n "$root/usr/share/bash-completion/completions/$service"
        # systemd looks for programs below /.
        sed -i "s|/usr/bin/stockmesh|$root&|" "$root/usr/lib/systemd/system/$service.service"
    done
    "$root/usr/bin/stockmesh-sim" --version
    bash -n "$root/usr/share/bash-completion/completions/stockmesh"
    sed -i "s|/usr/bin/stockmesh|$root&|" "$root/usr/lib/systemd/system/stockmesh.service"
    first_day_outside "$root/usr/bin/stockmesh"
    if command -v systemd-analyze > /dev/null; then
        systemd-analyze verify --man=no "$root"/usr/lib/systemd/system/*.service
    fi
    in_folder "$root" --purge stockmesh
    ! find "$root" -name '*stockmesh*' | grep . || { echo "the package left these behind" >&2; return 1; }
}

# in_folder ROOT ARGUMENTS: dpkg on a folder that has nothing else installed.
in_folder() {
    local root="$1" as_root=()
    shift
    [ "$(id -u)" = 0 ] || as_root=(fakeroot)
    "${as_root[@]}" dpkg --root="$root" --force-script-chrootless --force-depends "$@" > "$work/dpkg.txt" 2>&1 ||
        { cat "$work/dpkg.txt" >&2; return 1; }
}

"by_$1" "${@:3}"
