# usage: ./dev qemu [TEST [aarch64|armv7] [PYTEST-OPTION]...]
#
# Build the products for ARM, and run a test of tests/qemu on virtual boards with Debian's kernels. This needs root. The
# first three tests run on both processors, unless you name one.
#
#   smoke        one board runs a task: limits, a lack of memory, a killed daemon (default)
#   large_pages  the same on aarch64, with pages of 16 KiB as on a Raspberry Pi 5
#   power_cuts   one board loses its power in the middle of writes, and boots in 1970
#   units        the unit tests that depend on the kernel or the processor
#   cluster      three boards with both processors: joining, networks, the leader's power cut, new addresses
#   encryption   networks are encrypted by default: wrong clocks, a failover, a new board, a kernel without WireGuard
#   devices      a task reads a USB serial stick and a camera, and follows the stick to a second board
#   usb_disks    a backup on FAT32, exFAT and ext4 survives a power cut
#   lost_disk    a disk drops off the bus under running tasks, which go on with their data when it returns
#   cross_build  Podman builds a program for boards with both processors, whose manager is on this machine ($EDGESWARM)
#   idle         traffic and processor time of three idle managers; needs a quiet machine
#   memory       a task within its reservation answers beside tasks that take all memory, with and without PSI and zram
#   large        a board with 512 MB mirrors and saves 500,000 files beside a task; its manager is on this machine ($EDGESWARM)
#   time         four boards boot with different clocks, and agree on one: a leader's, a clock chip's, a server's
#   pi           a Raspberry Pi 3 boots the card of `./dev image`, and joins a manager on this machine ($EDGESWARM)
#   system       that Pi is one of three managers, takes a system with another kernel, and undoes three broken ones
#   site         two such Pis form a site from the files of `site create`, and back it up to a USB stick with FAT32
#   slots        U-Boot and the initramfs choose a slot of the card, and fall back (both processors)
#   models       for each model, the card has the drivers to reach its root, the kernel fits, and the overlays apply; nothing boots
#   package      the Debian package under systemd: installation, upgrade, removal
#   acceptance   `./dev acceptance` on one board with Debian, sshd and a watchdog
#   network      networks of tasks in detail
#   tasks        images from other nodes, exec, and volumes on NFS
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/debian.bash
case ${1:-} in -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;; esac
test=${1:-smoke}
shift || true
[[ -f tests/qemu/test_$test.py || -f tests/qemu/in_guest/test_$test.py ]] || die "unknown test '$test'; see ./dev qemu --help"
architectures=(arm64 armhf)
case ${1:-} in
  aarch64) architectures=(arm64); set -- -k "$@" ;;
  armv7) architectures=(armhf); set -- -k "$@" ;;
esac
if [[ $(id -u) != 0 ]]; then
  say "SKIP: virtual boards need root for their network"
  say "0 passed, 0 failed, 1 skipped"
  exit 0
fi
./dev setup tests qemu-system-arm "${system_tools[@]}" >&2

# Arguments: architecture, targets besides the product...
prepare_guests() {
  local preset system
  preset=$(preset_of "$1")
  ./dev build "$preset" edgeswarm crun "${@:2}" >&2
  system=$(board_system "$1")
  export "ES_SYSTEM_$preset=$system"
  export EDGESWARM=build/$preset/edgeswarm # a lab wants one, even if no daemon runs on this machine
}

case $test in
  smoke | units | cluster | idle)
    units=()
    [[ $test != units ]] || mapfile -t units < <(grep -o '^unit_\w*' tests/qemu/units.list)
    for architecture in "${architectures[@]}"; do prepare_guests "$architecture" "${units[@]}"; done
    ;;
  large_pages) # The processor of a Pi 3 has no such pages.
    prepare_guests arm64
    ES_SYSTEM_aarch64=$(debian_system "$board_suite" arm64 linux-image-arm64-16k base-files busybox-static tiny-initramfs)
    export ES_SYSTEM_aarch64 ES_QEMU_CPU=cortex-a76
    set -- -k aarch64 "$@"
    ;;
  power_cuts) # each board gets an image with the other's busybox
    prepare_guests arm64
    prepare_guests armhf
    ;;
  devices | encryption | lost_disk | memory | time) prepare_guests arm64 ;;
  usb_disks)
    ./dev setup dosfstools exfatprogs >&2
    prepare_guests arm64
    ;;
  slots | models) # These need no product.
    ./dev setup "${card_tools[@]}" >&2
    for architecture in "${architectures[@]}"; do
      system=$(board_system "$architecture")
      export "ES_SYSTEM_$(preset_of "$architecture")=$system"
    done
    ;;
  large)
    manager=${EDGESWARM:-build/x86_64/edgeswarm}
    [[ -n ${EDGESWARM:-} ]] || ./dev build x86_64 edgeswarm >&2
    prepare_guests arm64
    EDGESWARM=$manager
    ;;
  cross_build)
    manager=${EDGESWARM:-build/x86_64/edgeswarm}
    [[ -n ${EDGESWARM:-} ]] || ./dev build x86_64 edgeswarm >&2
    ./dev tools e2e >&2
    prepare_guests arm64
    prepare_guests armhf
    EDGESWARM=$manager
    ;;
  pi | site | system)
    manager=${EDGESWARM:-build/x86_64/edgeswarm}
    [[ -n ${EDGESWARM:-} ]] || ./dev build x86_64 edgeswarm >&2
    ./dev setup openssh-client >&2
    ./dev image >&2
    prepare_guests arm64
    EDGESWARM=$manager
    ;;
  acceptance)
    ./dev setup openssh-client >&2
    ./dev package --arch arm64 >&2
    prepare_guests arm64
    ;;
  package)
    ./dev build aarch64 edgeswarm crun >&2
    for version in 1 2; do toolchains/package/build arm64 "build/aarch64/version-$version.deb" "$version"; done
    exec tests/qemu/in_guest/run "$test" "$@"
    ;;
  *)
    ./dev build aarch64 edgeswarm >&2
    exec tests/qemu/in_guest/run "$test" "$@"
    ;;
esac
# Emulated processors are some ten times slower, and this machine may be busy.
ES_TIMEOUT_SCALE=${ES_TIMEOUT_SCALE:-10} exec /usr/bin/python3 -B -m pytest -v -rA "tests/qemu/test_$test.py" "$@"
