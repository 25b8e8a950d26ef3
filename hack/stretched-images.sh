#!/usr/bin/env bash
# Saves stand-ins for the images of config/samples/stretched and postgres, made of this machine's programs, so that tests need no registry.
#   hack/stretched-images.sh BIN ARCHIVE [FURTHER_PROGRAM...]
set -euo pipefail
samples=$(dirname "${BASH_SOURCE[0]}")/../config/samples
own=$(mktemp -d)
trap 'rm -rf "$own"' EXIT

files=(/bin/sh /usr/bin/{locale,patroni,python3,sleep} /usr/sbin/nats-server /usr/lib/python3* /usr/lib/*/ossl-modules /usr/lib/postgresql/15 /usr/share/{postgresql,zoneinfo} "${@:3}")
mapfile -t libraries < <(find -L "${files[@]}" -type f \( -name '*.so' -o -perm -u+x \) ! -name 'llvmjit*' -exec ldd {} + 2>/dev/null | grep -oP '\s\K/\S+' | xargs realpath --no-symlinks | sort -u)
install -D "$1/etcd" "$own/usr/bin/etcd"
install -d -m 1777 "$own/tmp"
install -D -m 644 /dev/stdin "$own/etc/passwd" <<<$'patroni:x:65532:65532::/tmp:/bin/sh\npostgres:x:999:999::/tmp:/bin/sh'
image=$(tar --create --dereference --hard-dereference --ignore-failed-read --exclude={bitcode,'llvmjit*','config-3*',posix,right} "${files[@]}" "${libraries[@]}" -C "$own" usr etc tmp |
  docker import --change 'ENV PATH=/usr/sbin:/usr/bin:/bin' -)

# The engine's own images of those names, if it has any, get their names back.
mapfile -t names < <(awk '$1 == "image:" {print $2}' "$samples"/{stretched,postgres}/*.yaml)
declare -A before
for name in "${names[@]}"; do
  before[$name]=$(docker images --quiet "$name")
  docker tag "$image" "$name"
done
saved=0
docker save --output "$2" "${names[@]}" || saved=$?
for name in "${names[@]}"; do
  docker rmi "$name"
  [ -z "${before[$name]}" ] || docker tag "${before[$name]}" "$name"
done
exit $saved
