# usage: ./dev setup [GROUP|PACKAGE]...
#
# Install missing Debian packages, and download GCC 16, the third-party sources in toolchains/third_party.list, and CMake if this
# machine's is too old, to ${EDGESWARM_CACHE:-~/.cache/edgeswarm}. A second run does nothing. Each command of ./dev does this for what
# it needs. Without an argument, set up all groups:
#   PRESET   what `./dev build PRESET` needs
#   lab      what clusters in network namespaces need, as in the demo
#   tests    that, and what the quick tests need
#
# Installed packages are upgraded only if a missing one cannot be installed otherwise. If a pinned source is no longer on
# the mirror, setup takes the current version and says so; with ES_REQUIRE_PINS=1, it fails instead.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
esac

build_tools=(ninja-build ccache git zstd gcc libc6-dev make tcl dpkg-dev xz-utils)
lab_tools=(python3 crun runc iproute2 nftables busybox-static mount procps)
test_tools=(g++ clang-format-22 flake8 shellcheck python3-pytest python3-docker bind9-dnsutils curl ca-certificates psmisc systemd
  openssh-client squashfs-tools)

[[ $# != 0 ]] || set -- dev tidy fuzz sim x86_64 aarch64 armv7 tests jq tmux mypy
packages=() compilers=() needs_native_sources='' needs_all_sources=''
for wanted; do
  case $wanted in
    dev) packages+=(clang-22 lld-22) needs_native_sources=1 ;;
    tidy) packages+=(clang-22 clang-tidy-22) needs_native_sources=1 ;;
    fuzz) packages+=(clang-22 libclang-rt-22-dev) needs_native_sources=1 ;;
    sim | sim-profile) packages+=(clang-22 lld-22 llvm-22 libclang-rt-22-dev libgoogle-perftools-dev) needs_native_sources=1 ;;
    separate | asan | tsan | cov) needs_native_sources=1 ;;
    x86_64 | aarch64 | armv7)
      compilers+=("$wanted")
      packages+=(lld-22 python3 qemu-user-static) needs_all_sources=1
      ;;
    client-*) needs_all_sources=1 ;;
    lab) packages+=("${lab_tools[@]}") ;;
    tests) packages+=("${lab_tools[@]}" "${test_tools[@]}") ;;
    *) packages+=("$wanted") ;;
  esac
done
[[ -z $needs_native_sources$needs_all_sources ]] || packages+=("${build_tools[@]}")

# dpkg-query exits with 1 if it does not know a package, but still prints the others.
missing_packages() {
  local known
  known=$({ dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' "${packages[@]}" 2>/dev/null || true; } | sed -n 's/^ii *//p')
  printf '%s\n' "${packages[@]}" | sort -u | grep -vxF -f <(printf '%s\n' "$known") || true
}

apt_install() {
  as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get -q -o DPkg::Lock::Timeout=600 install -y --no-install-recommends --no-upgrade --no-remove "$@" 2>&1
}

# --no-upgrade does not cover dependencies: the newest libc6-dev requires the newest libc6. With these preferences, apt
# keeps each installed package, and takes new ones from the same version of its source package.
apt_install_without_upgrades() {
  local preferences status=0
  preferences=$(mktemp)
  {
    [[ ! -f /etc/apt/preferences ]] || cat /etc/apt/preferences
    dpkg-query -W -f '${db:Status-Abbrev}${source:Package} ${Version}\n' | sort -u |
      awk '$1 == "ii" { printf "\nPackage: src:%s\nPin: version %s\nPin-Priority: 990\n", $2, $3 }'
  } >"$preferences"
  apt_install -o Dir::Etc::preferences="$preferences" "$@" || status=$?
  rm "$preferences"
  return "$status"
}

install_packages() {
  local missing log upgrades
  mapfile -t missing < <(missing_packages)
  [[ ${#missing[@]} == 0 ]] && return
  command -v apt-get >/dev/null || die "cannot install packages without apt-get; missing: ${missing[*]}"
  say "setup: installing ${missing[*]}"
  as_root true # sudo may ask for a password, or be missing
  apt_install_without_upgrades "${missing[@]}" >/dev/null && return
  # The package lists of a new machine are missing or old. A repository that fails may be one that we do not need.
  log=$(as_root apt-get -q -o DPkg::Lock::Timeout=600 update 2>&1) || warn "apt-get update failed:"$'\n'"$log"
  log=$(apt_install_without_upgrades "${missing[@]}") && return
  upgrades=$(apt_install --simulate "${missing[@]}" | awk '$1 == "Inst" && $3 ~ /^\[/ { printf " %s", $2 }') || true
  if [[ -n $upgrades ]]; then
    warn "the missing packages require newer versions of installed ones; upgrading$upgrades"
    log=$(apt_install "${missing[@]}") && return
  fi
  die "cannot install ${missing[*]}:"$'\n'"$log"
}

install_packages
mkdir -p "$EDGESWARM_CACHE"
[[ -n $needs_native_sources$needs_all_sources ]] || exit 0
exec 9>"$EDGESWARM_CACHE/setup.lock"
flock 9
source "$ES_ROOT/toolchains/dev/compilers.bash"
fetch_cmake
[[ -z $needs_native_sources ]] || compilers+=("$(uname -m)")
for preset in "${compilers[@]}"; do fetch_gcc "$preset"; done
if [[ -n $needs_all_sources ]]; then fetch_third_party; else fetch_third_party native_entries; fi
link_third_party
[[ -z $needs_native_sources ]] || link_standard_library
