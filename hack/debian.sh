#!/usr/bin/env bash
# Checks for programs that tests and benchmarks take from Debian. As root where apt-get is, it installs what is missing;
# otherwise it says what to install.
#   hack/debian.sh chromium|postgresql|proxies|qemu|stateful|tinyproxy
set -euo pipefail
PATH=$PATH:/usr/sbin

# needs are commands, or patterns of absolute paths.
case ${1:-} in
  chromium) needs=(chromium) packages=(chromium fonts-inter) otherwise='link Chrome, 123 or newer, into a directory of PATH under the name chromium' ;;
  postgresql) needs=('/usr/lib/postgresql/*/bin/initdb') packages=(postgresql) otherwise='leave its tests out with SKIP="Postgres|Transit"' ;;
  proxies) needs=(haproxy nginx h2load /usr/lib/nginx/modules/ngx_stream_module.so) packages=(haproxy nginx-light libnginx-mod-stream nghttp2-client) otherwise= ;;
  qemu) needs=(qemu-aarch64-static) packages=(qemu-user-static) otherwise= ;;
  stateful) needs=(patroni nats-server nft /usr/lib/postgresql/15/bin/initdb /usr/lib/python3/dist-packages/etcd) packages=(patroni python3-etcd postgresql-15 nats-server nftables) otherwise= ;;
  tinyproxy) needs=(tinyproxy) packages=(tinyproxy-bin) otherwise='leave its test out with SKIP=Proxy' ;;
  *) echo "hack/debian.sh: give chromium, postgresql, proxies, qemu, stateful or tinyproxy" >&2; exit 2 ;;
esac

missing() {
  local need
  for need in "${needs[@]}"; do
    if [[ $need == /* ]]; then compgen -G "$need"; else command -v "$need"; fi >/dev/null || printf ' %s' "$need"
  done
}
die() { printf '%s\n' "$@" >&2; exit 1; }

[ -n "$(missing)" ] || exit 0
if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  die "This target needs$(missing). Install that and run it again:" \
    "  sudo apt-get install --no-install-recommends ${packages[*]}" ${otherwise:+"  or $otherwise"}
fi

echo "installing Debian's ${packages[*]}" >&2
export DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 # 1: no service is started
install() { apt-get install -y -qq --no-install-recommends "${packages[@]}" >&2; }
install || { apt-get update -qq >&2 && install; } || die "apt-get could not install ${packages[*]}; the reason stands above"
[ -z "$(missing)" ] || die "Debian's ${packages[*]} did not bring$(missing)"
