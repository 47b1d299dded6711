# shellcheck shell=bash
# Sourced by setup: provides GCC 16 and CMake 4.4, which no release of Debian has yet. Neither is installed on the machine.
source "$ES_ROOT/toolchains/dev/debian.bash"

gcc_suite=forky
gcc_version=16

triplet_of() { # preset of a product
  if [[ $1 == armv7 ]]; then say arm-linux-gnueabihf; else say "$1-linux-gnu"; fi
}

# The compiler of a product, as debian_system has unpacked it. toolchains/gcc.cmake computes the same path.
gcc_directory() { say "$EDGESWARM_CACHE/gcc-$gcc_version/$(triplet_of "$1")"; } # preset of a product

# The programs of that suite need a newer C library than this machine has, so a script starts each with the one that was unpacked with
# it. patchelf 0.18, which Debian 13 has, cannot do this: it gives cc1 overlapping segments, and cc1 then crashes.
use_own_libraries() { # root directory of a system
  local libraries loader programs program
  libraries=$1/usr/lib/$(uname -m)-linux-gnu
  loader=$(realpath "$libraries"/ld-linux-*.so.?)
  mapfile -t programs < <(find "$1/usr/bin" "$1/usr/libexec" -type f -executable ! -name '*.so' ! -name '*.elf')
  for program in "${programs[@]}"; do
    cmp -s -n 4 "$program" /bin/sh || continue # The first bytes tell an ELF file from a script.
    mv "$program" "$program.elf"
    # GCC finds its other programs by its argv[0].
    # shellcheck disable=SC2016 # the script expands these
    printf '#!/bin/bash\nexec %q --library-path %q --argv0 "$0" %q "$@"\n' "$loader" "$libraries" "$program.elf" >"$program"
    chmod 755 "$program"
  done
}

fetch_gcc() { # preset of a product
  local directory triplet system
  directory=$(gcc_directory "$1") triplet=$(triplet_of "$1")
  [[ ! -d $directory ]] || return 0
  system=$(debian_system "$gcc_suite" "$(dpkg --print-architecture)" "g++-$gcc_version-${triplet/_/-}") ||
    die "cannot fetch GCC $gcc_version from Debian $gcc_suite; check the network, and that debian-archive-keyring is up to date"
  use_own_libraries "$system/root"
  # GCC looks for the assembler and the linker under these names, and would otherwise take those of this machine.
  mkdir -p "$system/tools" "${directory%/*}"
  ln -sf "../root/usr/bin/$triplet-as" "$system/tools/as"
  ln -sf "../root/usr/bin/$triplet-ld" "$system/tools/ld"
  ln -sfn usr/lib "$system/root/lib" # The linker scripts of the C library still use these paths.
  ln -sfn usr/lib64 "$system/root/lib64"
  ln -sfn "$system" "$directory"
}

# clang uses the standard library of the products, so that both accept the same code. compile_flags.txt names this link.
link_standard_library() {
  ln -sfn "$(gcc_directory "$(uname -m)")/root/usr" "$ES_ROOT/build/third_party/gcc"
}

# Puts programs into $EDGESWARM_CACHE/NAME/bin. The container has no micromamba, so there they come from their makers on PyPI. Only
# these programs are linked, because an environment of conda has others, such as openssl, which would hide the system's.
fetch_build_tool() { # name, version, package on PyPI, directory of the programs in that package, programs besides NAME...
  local directory=$EDGESWARM_CACHE/$1 inside=$4 program
  [[ ! -x $directory/bin/$1 ]] || return 0
  rm -rf "$directory"
  if command -v micromamba >/dev/null; then
    inside=bin
    micromamba create -q -y -p "$directory/package" -c conda-forge "$1=$2" || return
  else
    /usr/bin/python3 -m pip --version &>/dev/null || "$ES_ROOT/dev" setup python3-pip || return
    /usr/bin/python3 -m pip install --quiet --root-user-action ignore --only-binary :all: --target "$directory/package" "$3==$2.*" || return
  fi
  mkdir "$directory/bin"
  for program in "${@:5}" "$1"; do ln -s "../package/$inside/$program" "$directory/bin/"; done
}

required_cmake() { sed -n 's/^cmake_minimum_required(VERSION \(.*\))$/\1/p' "$ES_ROOT/CMakeLists.txt"; }
download_cmake() { fetch_build_tool cmake "$(required_cmake)" cmake cmake/data/bin ctest; }
download_zig() { fetch_build_tool zig 0.15.2 ziglang ziglang; }

# common.sh puts this CMake first in PATH.
fetch_cmake() {
  local required installed
  required=$(required_cmake)
  installed=$(cmake --version 2>/dev/null | awk 'NR == 1 { print $3 }') || true
  ! dpkg --compare-versions "$installed" ge "$required" || return 0
  rm -rf "$EDGESWARM_CACHE/cmake"
  say "setup: fetching CMake $required"
  download_cmake || die "cannot fetch CMake from conda-forge or PyPI; check the network, or install CMake $required"
}
