# shellcheck shell=bash
# Sourced by the scripts that name the code of others in what we ship. Each function takes a Debian architecture, and prints
# lines like those of third_party_components: "NAME SOURCE-PACKAGE SOURCE-VERSION SUITE USE".
source "$ES_ROOT/toolchains/dev/debian.bash"
shopt -s inherit_errexit # an incomplete list must not look like a complete one

# The static libraries that come with this machine's compiler.
compiler_components() {
  local compiler library package origin suite
  compiler=$(sed -n 's/^set(CMAKE_CXX_COMPILER \(.*\))$/\1/p' "$ES_ROOT/toolchains/$(preset_of "$1").cmake")
  suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
  for library in libstdc++ libgcc; do
    package=$(dpkg-query --search "$(realpath "$("$compiler" -print-file-name="$library.a")")")
    # The source package of a cross compiler has only build scripts, and names the real one in Built-Using.
    origin=$(dpkg-query --show -f '${Built-Using}, ${source:Package} (= ${source:Version})' "${package%%: *}")
    [[ $origin =~ (gcc-[0-9]+)\ \(=\ ([^\)]+)\) ]] || die "cannot find the source package of $library for $compiler"
    say "$library ${BASH_REMATCH[1]} ${BASH_REMATCH[2]} ${suite:-sid} compiler"
  done
}

# What edgeswarm and crun contain.
product_components() {
  third_party_components | awk -v own="-$1\$" '$5 != "tests" && $5 != "client" && (sub(own, "", $1) || $1 !~ /-(amd64|arm64|armhf)$/)'
  compiler_components "$1"
}

# Debian's packages in the card image; nothing if they have not been downloaded.
image_components() {
  local system
  # shellcheck disable=SC2046 # a list of words
  system=$(debian_system_directory "$board_suite" "$1" $(words_of "$ES_ROOT/config/image/packages.list" "$1"))
  [[ ! -d $system ]] || awk -v suite="$board_suite" '{ print $1, $3, $4, suite, "image" }' "$system/versions"
}
