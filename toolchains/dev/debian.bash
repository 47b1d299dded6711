# Sourced by the scripts that make packages, card images and virtual boards. Makes systems for other processors from
# Debian's packages, without root: it only unpacks them, because their installation scripts would run ARM programs.
source "$ES_ROOT/toolchains/dev/third_party.bash"

debian_cache=$EDGESWARM_CACHE/debian
# shellcheck disable=SC2034 # for the scripts that source this one
system_tools=(cpio e2fsprogs kmod squashfs-tools)
# shellcheck disable=SC2034
card_tools=(device-tree-compiler dosfstools fdisk mtools u-boot-tools)
# Files get the time of the commit, so that two builds of it are equal.
export TZ=UTC LC_ALL=C SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$ES_ROOT" log -1 --format=%ct 2>/dev/null || date +%s)}
board_suite=trixie
# shellcheck disable=SC2016 # fields of dpkg-deb
versions_format='${Package}\t${Version}\t${source:Package}\t${source:Version}\t${Built-Using} ${Static-Built-Using}\n'

preset_of() { # Debian architecture
  case $1 in
    arm64) say aarch64 ;;
    armhf) say armv7 ;;
    amd64) say x86_64 ;;
  esac
}

# Prints the words of a list without its comments. `@ARCH WORD...` counts only for that architecture.
words_of() { # file, architecture
  sed -e 's/#.*//' -e "s/^@${2:-} //" -e '/^@/d' "$1" | xargs -n1
}

# Downloads packages and their dependencies to the current directory. Arguments: suite, architecture, package...
download_with_dependencies() {
  local suite=$1 architecture=$2 private_apt=$PWD/apt main security
  shift 2
  read -r main security < <(debian_mirrors)
  write_private_apt_configuration "$architecture" <<SOURCES
deb [$debian_keyring] $main $suite main non-free-firmware
${security:+deb [$debian_keyring] $security $suite-security main non-free-firmware}
SOURCES
  private_apt_get update
  private_apt_get --download-only --no-install-recommends --yes install "$@" || return
  mv "$private_apt"/cache/archives/*.deb .
}

# Downloads source packages of the boards' suite to the current directory, and keeps the files that it has already. apt
# checks them against the archive's signature. Arguments: source=version...
download_sources() {
  local private_apt=$PWD/apt main security log package missing=()
  read -r main security < <(debian_mirrors)
  write_private_apt_configuration amd64 <<SOURCES
deb-src [$debian_keyring] $main $board_suite main non-free-firmware
${security:+deb-src [$debian_keyring] $security $board_suite-security main non-free-firmware}
SOURCES
  log=$(private_apt_get --error-on=any update 2>&1) || die "cannot read Debian's package indexes; check the network:"$'\n'"$log"
  for package; do
    private_apt_get source --only-source --download-only "$package" &>/dev/null || missing+=("$package")
  done
  rm -r "$private_apt"
  [[ ${#missing[@]} == 0 ]] || die "cannot download the sources of ${missing[*]}; check the network and the free space," \
    "or take versions that the mirror has dropped from snapshot.debian.org"
}

# Prints where debian_system keeps a system, whether it exists or not. The arguments are the same.
debian_system_directory() { say "$debian_cache/$1-$2-$(b2sum --length=32 <<<"$* $versions_format" | cut -c1-8)"; }

# Prints the path of a directory in the cache with these packages and their dependencies in root/, and their versions in
# `versions`. Arguments: suite, architecture, package...
debian_system() (
  set -e # bash clears this in $(...)
  directory=$(debian_system_directory "$@")
  mkdir -p "$debian_cache"
  exec 9>"$debian_cache/$1-$2.lock"
  flock 9
  if [[ ! -d $directory ]]; then
    warn "downloading and unpacking Debian $1 for $2"
    umask 022
    rm -rf "$directory.new"
    mkdir -p "$directory.new/root"
    cd "$directory.new"
    download_with_dependencies "$@" >&2 || exit # `set -e` has no effect if a caller tests the status
    for package in *.deb; do
      dpkg-deb --fsys-tarfile "$package" | tar -x --preserve-permissions --no-same-owner --keep-directory-symlink -C root || exit
      dpkg-deb --show --showformat="$versions_format" "$package" >>versions
    done
    rm -rf apt ./*.deb
    [[ ! -d root/lib/modules ]] || depmod -b root "$(kernel_release root)"
    mv "$directory.new" "$directory"
  fi
  say "$directory"
)

# The system of the card image. Its kernel is also that of the guests in tests/qemu.
board_system() { # architecture
  # shellcheck disable=SC2046 # a list of words
  debian_system "$board_suite" "$1" $(words_of "$ES_ROOT/config/image/packages.list" "$1")
}

kernel_release() { basename "$1"/lib/modules/*; } # root directory

# Writes an initramfs with busybox, the script INIT, and modules with their dependencies. /modules/order lists them in the
# order in which to load them. Arguments: file, root directory of a system, INIT, module...
make_initramfs() {
  local output=$1 root=$2 init=$3 directory module name
  shift 3
  directory=$(mktemp -d)
  mkdir "$directory"/{dev,modules,proc,root}
  cp "$root/bin/busybox" "$directory/"
  install "$init" "$directory/init"
  modprobe --config /dev/null -d "$root" -S "$(kernel_release "$root")" --show-depends --all "$@" |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
    name=$(basename "$module" .xz)
    xz --decompress --force --stdout "$module" >"$directory/modules/$name" # boards are slow at this
    say "$name" >>"$directory/modules/order"
  done
  chmod -R u=rwX,go=rX "$directory"
  find "$directory" -exec touch --date="@$SOURCE_DATE_EPOCH" {} +
  (cd "$directory" && find . | sort | cpio --quiet --create --format=newc --owner=0:0 --reproducible) >"$output"
  rm -rf "$directory"
}

make_card_initramfs() { # file, root directory of a system
  # shellcheck disable=SC2046 # a list of words
  make_initramfs "$1" "$2" "$ES_ROOT/toolchains/image/initramfs-init" $(words_of "$ES_ROOT/config/image/initramfs.list")
}

# Writes a .tar.gz that takes no order, times or owners from this machine.
make_tarball() { # file, directory
  tar --create --gzip --file="$1" --directory="${2%/*}" --sort=name --mtime="@$SOURCE_DATE_EPOCH" \
    --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX "${2##*/}"
}

# Writes a script in U-Boot's format, which has checksums.
make_boot_script() { # file, source, architecture
  # After a syntax error, U-Boot's parser may never return, and then no other slot is tried.
  bash -n "$2" || exit
  sed -e '/^#/d' -e "s/@ARCHITECTURE@/$3/" "$2" >"$1.text"
  mkimage -A "${3%hf}" -T script -C none -d "$1.text" "$1" >/dev/null
  rm "$1.text"
}

# Writes a read-only file system in which root owns every file. LZ4 is the quickest to make and to read.
make_squashfs() { # file, directory
  mksquashfs "$2" "$1" -noappend -all-root -no-xattrs -comp lz4 -quiet -no-progress
}
