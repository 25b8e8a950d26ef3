#!/usr/bin/env bash
# Checks, before anything is built, that this machine can run clusters of local processes, and names the remedy if not.
# They need Linux and network namespaces, which an ordinary user gets inside a user namespace (e2e/testbed).
#   hack/preflight.sh --os   checks only the operating system
# Must run in the bash 3.2 of macOS.
set -euo pipefail
die() { printf '%s\n' "$@" >&2; exit 1; }
setting() { cat "/proc/sys/$1" 2>/dev/null || true; }

if [ "$(uname -s)" != Linux ]; then
  die "The demo and the tests need Linux, and this is $(uname -s). Run them in a Linux VM with 2 cores and 8 GiB of memory. On macOS:" \
    "  brew install lima && limactl start --cpus 2 --memory 8 && lima" \
    "On Windows, use WSL 2. Copy the source to the VM's own disk, and install Go, git and make there." \
    "For clusters that you already have, \`make build\` gives causewayctl on this machine."
fi
[ "${1:-}" != --os ] || exit 0

command -v unshare >/dev/null || exit 0 # without it nothing can be probed, and the demo reports a refusal itself
# The second unshare needs a capability inside the user namespace: AppArmor may grant the namespace and withhold those.
if [ "$(id -u)" = 0 ]; then probe=(unshare -n true); else probe=(unshare -U -r unshare -n true); fi
if refusal=$("${probe[@]}" 2>&1); then
  # Root may be able to create a namespace, and not to configure it. Bit 12 is CAP_NET_ADMIN.
  if [ "$(id -u)" != 0 ] || ((0x$(awk '/^CapEff:/ { print $2 }' /proc/self/status) >> 12 & 1)); then exit 0; fi
  refusal="CAP_NET_ADMIN is missing"
fi

denied="The demo and some tests run each cluster in a network namespace, and this machine refuses one ($refusal)."
if [ "$(id -u)" = 0 ]; then
  die "$denied" "Root needs CAP_SYS_ADMIN and CAP_NET_ADMIN for that. In a container, start it with --privileged, or use a VM."
fi
allow() {
  die "$denied" "$1 To allow them for all users until the next boot:" "  sudo sysctl -w $2" "If you may not change that, use a VM."
}
[ "$(setting kernel/apparmor_restrict_unprivileged_userns)" != 1 ] ||
  allow "AppArmor restricts user namespaces, as it does by default since Ubuntu 24.04." kernel.apparmor_restrict_unprivileged_userns=0
[ "$(setting kernel/unprivileged_userns_clone)" != 0 ] || allow "Only root may create user namespaces." kernel.unprivileged_userns_clone=1
[ "$(setting user/max_user_namespaces)" != 0 ] || allow "User namespaces are turned off." user.max_user_namespaces=15000
[ "$(setting user/max_net_namespaces)" != 0 ] || allow "Network namespaces are turned off." user.max_net_namespaces=15000
die "$denied" "An ordinary user needs user namespaces for that, which containers, chroots and sandboxes often forbid." \
  "Run this outside of them, in a container started with --privileged, or in a VM."
