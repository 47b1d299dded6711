# usage: ./dev setup [PACKAGE]...
#
# Install missing Debian packages (also each PACKAGE), and download the third-party sources in toolchains/third_party.list to
# ${EDGESWARM_CACHE:-~/.cache/edgeswarm}. A second run does nothing.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
esac

packages=(
  gcc g++ g++-aarch64-linux-gnu g++-arm-linux-gnueabihf clang-19 libclang-rt-19-dev clang-format-19 clang-tidy-19
  cmake ninja-build ccache make tcl dpkg-dev python3 git
  crun runc iproute2 nftables busybox-static qemu-user-static jq tmux zstd xz-utils bzip2 psmisc procps curl ca-certificates
  mount python3-docker python3-pytest flake8 shellcheck "$@"
)

# dpkg-query exits with 1 if it does not know a package, but still prints the others.
missing_packages() {
  local known
  known=$({ dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' "${packages[@]}" 2>/dev/null || true; } | sed -n 's/^ii *//p')
  printf '%s\n' "${packages[@]}" | grep -vxF -f <(printf '%s\n' "$known") || true
}

apt_install() {
  as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get -q -o DPkg::Lock::Timeout=600 install -y --no-install-recommends "$@"
}

install_packages() {
  local missing
  mapfile -t missing < <(missing_packages)
  [[ ${#missing[@]} == 0 ]] && return
  command -v apt-get >/dev/null || die "cannot install packages without apt-get; missing: ${missing[*]}"
  say "setup: installing ${missing[*]}"
  # The package lists of a new machine are missing or old. Most machines need no update.
  if ! apt_install "${missing[@]}"; then
    as_root apt-get -q -o DPkg::Lock::Timeout=600 update
    apt_install "${missing[@]}"
  fi
}

install_packages
mkdir -p "$EDGESWARM_CACHE"
exec 9>"$EDGESWARM_CACHE/setup.lock"
flock 9
source "$ES_ROOT/toolchains/dev/third_party.bash"
fetch_third_party
link_third_party
