# shellcheck shell=bash
# Sourced by the scripts that name the code of others in what we ship. The functions *_components take a Debian architecture,
# and print lines like those of third_party_components: "NAME SOURCE-PACKAGE SOURCE-VERSION SUITE USE".
source "$ES_ROOT/toolchains/dev/compilers.bash"
shopt -s inherit_errexit # an incomplete list must not look like a complete one

# The static libraries that come with the compiler. The source package of a cross compiler has only build scripts, and names the
# real one in Built-Using.
compiler_components() {
  local library origin
  for library in libstdc++ libgcc; do
    origin=$(awk -F '\t' -v name="$library-$gcc_version-dev" 'index($1, name) == 1 { print $5 ", " $3 " (= " $4 ")" }' \
      "$(gcc_directory "$(preset_of "$1")")/versions")
    [[ $origin =~ (gcc-[0-9]+)\ \(=\ ([^\)]+)\) ]] || die "cannot find the source package of $library; run ./dev setup"
    say "$library ${BASH_REMATCH[1]} ${BASH_REMATCH[2]} $gcc_suite compiler"
  done
}

# Prints those lines of third_party_components that are in edgeswarm or crun.
product_pins() { # architecture
  third_party_components | awk -v own="-$1\$" '$5 != "tests" && $5 != "client" && ($1 ~ own || $1 !~ /-(amd64|arm64|armhf)$/)'
}

# What edgeswarm and crun contain.
product_components() {
  product_pins "$1" | sed "s/-$1 / /"
  compiler_components "$1"
}

# Prints the list of the card image's packages in versions_format; nothing if they have not been downloaded.
image_versions() { # architecture
  local system
  # shellcheck disable=SC2046 # a list of words
  system=$(debian_system_directory "$board_suite" "$1" $(words_of "$ES_ROOT/config/image/packages.list" "$1"))
  [[ ! -d $system ]] || cat "$system/versions"
}

# Debian's packages in the card image.
image_components() { image_versions "$1" | awk -v suite="$board_suite" '{ print $1, $3, $4, suite, "image" }'; }

# What these contain of other source packages. For example, the source package of a signed kernel has only signatures.
image_built_using_components() {
  image_versions "$1" | tr -d '(=),' |
    awk -v suite="$board_suite" '{ for (i = 5; i < NF; i += 2) print $1, $i, $(i + 1), suite, "image" }'
}
