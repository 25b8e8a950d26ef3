#!/usr/bin/env bash
# Sees to it that the proxies are there which benchmarks run beside the gateway, and h2load. As root where apt-get is, it
# installs Debian's; otherwise it says what to install. A second run does nothing.
set -euo pipefail
PATH=$PATH:/usr/sbin
command -v haproxy >/dev/null && command -v nginx >/dev/null && command -v h2load >/dev/null && [ -f /usr/lib/nginx/modules/ngx_stream_module.so ] && exit 0

install=(apt-get install -y -qq --no-install-recommends haproxy nginx-light libnginx-mod-stream nghttp2-client)
if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
	echo "This benchmark needs haproxy, nginx with its stream module, and h2load: sudo ${install[*]}" >&2
	exit 1
fi
echo "installing Debian's haproxy, nginx and h2load" >&2
export DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 # 1: their services are not started
{ apt-get update -qq && "${install[@]}"; } >&2
