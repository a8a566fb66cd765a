#!/usr/bin/env bash
# Makes a Debian package of programs that are built already, with Debian's own tools (dpkg-deb, binutils):
#
#   deploy/package.sh target/release dist        # writes dist/stockmesh_VERSION_ARCHITECTURE.deb, and prints its path
#
# The package has every program, stripped, with completions, systemd units and settings. docs/start/install.md says how it is used.
set -euo pipefail
[ $# = 2 ] || { echo "usage: $0 FOLDER_OF_PROGRAMS FOLDER_OF_THE_PACKAGE" >&2; exit 2; }
built="$(realpath "$1")"
mkdir -p "$2"
out="$(realpath "$2")"
cd "$(dirname "$0")"

services=(coordinator node finance desk)
programs=(stockmesh "${services[@]/#/stockmesh-}" stockmesh-sim)
# `stockmesh` acts as these when it is called by their names. The coordinator is a file of its own, because pgo.sh may have built it.
links=" stockmesh-node stockmesh-finance stockmesh-desk "
root="$(mktemp -d "${TMPDIR:-/tmp}/stockmesh-package.XXXXXX")"
trap 'rm -rf "$root"' EXIT
# Not the mode of a temporary folder: it becomes that of the root folder.
chmod 755 "$root"
umask 022

version=""
for program in "${programs[@]}"; do
    if [[ "$links" == *" $program "* ]]; then
        ln -s stockmesh "$root/usr/bin/$program"
    else
        install -D -m 755 "$built/$program" "$root/usr/bin/$program"
        strip "$root/usr/bin/$program"
    fi
    said="$("$root/usr/bin/$program" --version)"
    [ -z "$version" ] || [ "$said" = "$program $version" ] || { echo "$said, and the others are $version" >&2; exit 1; }
    version="${said#"$program "}"
    for shell in bash:usr/share/bash-completion/completions/"$program" \
        zsh:usr/share/zsh/vendor-completions/_"$program" \
        fish:usr/share/fish/vendor_completions.d/"$program".fish; do
        mkdir -p "$root/$(dirname "${shell#*:}")"
        "$root/usr/bin/$program" completions "${shell%%:*}" > "$root/${shell#*:}"
    done
done
# Debian sorts 0.3.0~dev before 0.3.0, but 0.3.0-dev after it.
version="${version/-/\~}"

for service in "${services[@]}"; do
    install -D -m 644 "config/$service.toml" "$root/etc/stockmesh/$service.toml"
done
mkdir -p "$root/usr/lib/systemd/system"
for unit in systemd/*.service; do
    # The units in this folder are for programs that were installed by hand.
    sed -e '/^# .*Install the binary as/d' -e 's|/usr/local/bin/|/usr/bin/|' "$unit" > "$root/usr/lib/systemd/system/${unit##*/}"
done
install -D -m 644 -t "$root/usr/share/doc/stockmesh" ../CHANGELOG.md
cp -r ../docs "$root/usr/share/doc/stockmesh"
install -D -m 644 ../LICENSE "$root/usr/share/doc/stockmesh/copyright"
install -D -m 644 ../lib/places/data/README.md "$root/usr/share/doc/stockmesh/copyright-places.md"
install -D -m 644 -t "$root/usr/share/doc/stockmesh/monitoring" monitoring/*
install -D -m 644 -t "$root/usr/share/doc/stockmesh/move-in" move-in/*

# The oldest C library that has every symbol of the programs.
libc="$(objdump -T "$root"/usr/bin/* | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -n 1)"
architecture="$(dpkg --print-architecture)"
mkdir "$root/DEBIAN"
sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" -e "s/@LIBC@/${libc#GLIBC_}/" \
    -e "s/@SIZE@/$(du -sk --exclude=DEBIAN "$root" | cut -f1)/" debian/control > "$root/DEBIAN/control"
(cd "$root" && find etc -type f -printf '/%p\n' | sort) > "$root/DEBIAN/conffiles"
(cd "$root" && find usr -type f -print0 | sort -z | xargs -0 md5sum) > "$root/DEBIAN/md5sums"
install -m 755 debian/postinst debian/prerm debian/postrm "$root/DEBIAN"

package="$out/stockmesh_${version}_$architecture.deb"
dpkg-deb --root-owner-group -Zxz -z"${STOCKMESH_PACKAGE_LEVEL:-6}" --build "$root" "$package" >&2
echo "$package"
