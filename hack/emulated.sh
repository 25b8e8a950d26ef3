#!/usr/bin/env bash
# Plays the loss of a region on process clusters whose operators, gateways, policy store and causewayctl are the
# programs of `make dist` for one architecture, under qemu-user-static. Kubernetes' servers run natively.
#   hack/emulated.sh arm64|amd64
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

case ${1:-} in
  arm64) emulator=qemu-aarch64-static ;;
  amd64) emulator=qemu-x86_64-static ;;
  *) echo "hack/emulated.sh: give arm64 or amd64" >&2; exit 2 ;;
esac
hack/debian.sh qemu

# The tests take all programs from one directory. Scripts stand in for ours, so the kernel needs no binfmt_misc.
dir=$PWD/out/emulated-$1
rm -rf "$dir" && mkdir -p "$dir" && ln -s "$PWD"/bin/* "$dir"
for name in causeway-operator causeway-gateway causewayctl; do
  program=$PWD/bin/dist/linux-$1/$name
  [ -x "$program" ] || { echo "hack/emulated.sh: there is no $program: run make dist ARCHS=$1" >&2; exit 1; }
  rm -f "$dir/$name"
  printf '#!/usr/bin/env bash\nexec %q %q "$@"\n' "$(command -v "$emulator")" "$program" >"$dir/$name"
  chmod +x "$dir/$name"
done
CAUSEWAY_BIN=$dir hack/test.sh ./e2e/mesh -count=1 -v -timeout 20m -run '^TestFailover$'
