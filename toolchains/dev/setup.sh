# usage: ./dev setup [PACKAGE]...
#
# Install missing Debian packages (also each PACKAGE), and download the third-party sources in toolchains/third_party.list to
# ${EDGESWARM_CACHE:-~/.cache/edgeswarm}. A second run does nothing.
#
# Installed packages are upgraded only if a missing one cannot be installed otherwise. If a pinned source is no longer on
# the mirror, setup takes the current version and says so; with ES_REQUIRE_PINS=1, it fails instead.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
esac

packages=(
  gcc g++ g++-aarch64-linux-gnu g++-arm-linux-gnueabihf clang-19 libclang-rt-19-dev clang-format-19 clang-tidy-19
  lld-19 cmake ninja-build ccache make tcl dpkg-dev python3 git
  crun runc iproute2 nftables busybox-static qemu-user-static jq tmux zstd xz-utils bzip2 psmisc procps curl ca-certificates
  mount systemd python3-docker bind9-dnsutils python3-pytest flake8 shellcheck "$@"
)

# dpkg-query exits with 1 if it does not know a package, but still prints the others.
missing_packages() {
  local known
  known=$({ dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' "${packages[@]}" 2>/dev/null || true; } | sed -n 's/^ii *//p')
  printf '%s\n' "${packages[@]}" | grep -vxF -f <(printf '%s\n' "$known") || true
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
exec 9>"$EDGESWARM_CACHE/setup.lock"
flock 9
source "$ES_ROOT/toolchains/dev/third_party.bash"
fetch_third_party
link_third_party
