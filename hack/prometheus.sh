#!/usr/bin/env bash
# Puts prometheus and promtool into bin/, unless they are there or on PATH. They are unpacked from the distribution's
# package, which apt downloads and verifies: nothing is installed, and no root is needed.
# conda-forge is no source: its Prometheus is too old, and lacks promtool.
#   BIN=<dir>   where to put them (default: bin/ beside hack/)
set -euo pipefail
BIN=${BIN:-$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)/bin}

missing=()
for name in prometheus promtool; do
  [ -x "$BIN/$name" ] || command -v $name >/dev/null || missing+=("$name")
done
[ ${#missing[@]} -gt 0 ] || exit 0

die() {
  printf '%s\n' "Some tests need ${missing[*]}, and $1." \
    "You can also install your distribution's Prometheus, 2.40 or newer, or copy both programs from https://prometheus.io/download into $BIN." >&2
  exit 1
}
command -v apt-get >/dev/null && command -v dpkg-deb >/dev/null || die "this machine has no apt to download them with"

no_space="writing to $BIN failed (see above): if the disk is full, free 300 MB and run this again"
mkdir -p "$BIN" && tmp=$(mktemp -d "$BIN/.tmp.XXXXXX") || die "$no_space" # beside the programs, so that each arrives by a rename
trap 'rm -rf "$tmp"' EXIT
trap 'echo "interrupted: run the same command again" >&2; exit 130' INT
cd "$tmp"

# As root, apt would download as a user who cannot write here.
apt=(apt-get -qq -o "APT::Sandbox::User=$(id -un)")
# download PACKAGE: the machine's package lists may be missing or stale, and only root can update those.
download() {
  "${apt[@]}" download "$1" 2>/dev/null && return
  mkdir -p lists/partial cache || return
  apt+=(-o "Dir::State::Lists=$tmp/lists" -o "Dir::Cache=$tmp/cache" -o Dir::State::status=/dev/null)
  "${apt[@]}" update || true # an unrelated source may be broken
  "${apt[@]}" download "$1"
}

echo "downloading Prometheus with apt into $BIN" >&2
for package in prometheus promtool; do # newer distributions have a package for each program
  [ ! -e "root/usr/bin/$package" ] || continue
  download $package >&2 || die "the download failed (see above): check the network and the free space in $BIN, and run this again"
  dpkg-deb --extract "${package}"_*.deb root || die "$no_space"
done
for name in "${missing[@]}"; do
  "root/usr/bin/$name" --version >/dev/null || die "the package's $name does not run here"
  mv -f "root/usr/bin/$name" "$BIN/$name"
done
