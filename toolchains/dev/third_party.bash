# shellcheck shell=bash
# Sourced by setup: downloads the packages in toolchains/third_party.list, each to
# $EDGESWARM_CACHE/third_party/<name>-<version>.
#
# It uses a private apt configuration with this machine's mirrors. The machine's own lists and
# architectures do not change, because adding armhf to them breaks `apt-get update` on some mirrors.
# apt checks the archive's signature, and toolchains/third_party.sha256 has the hash of every pinned file.
#
# Mirrors drop a version when the next one appears. Setup then takes the current version, unless ES_REQUIRE_PINS=1.
# The source archive of a release has the pinned files, so it needs no mirror.

third_party_root=$EDGESWARM_CACHE/third_party
private_apt=$EDGESWARM_CACHE/apt
debian_keyring=signed-by=/usr/share/keyrings/debian-archive-keyring.gpg

# Prints "name kind suite use package=version kept..." lines.
third_party_entries() { grep -v -e '^#' -e '^$' "$ES_ROOT/toolchains/third_party.list"; }

# Prints those that a build for this machine needs if it is not a product.
native_entries() {
  third_party_entries | awk -v own=":$(dpkg --print-architecture)=" '$4 ~ /^(linked|tests)$/ && ($5 !~ /:[a-z0-9]+=/ || $5 ~ own)'
}

# zlib, 1:1.3-1 -> zlib-1.3-1. CMake computes the same name.
third_party_directory() { printf '%s/%s-%s' "$third_party_root" "$1" "${2#*:}"; } # name, version

# Where the source archive of a release has the files of a pin, relative to its root.
archived_pin() { say "third_party/pinned/$(basename "$(third_party_directory "$1" "${2#*=}")")"; } # name, package=version

# The file that says what a pin has resolved to: "version source-package source-version suite". It is written last, so
# the entry is complete if it exists. CMake reads it, too.
resolution_file() { printf '%s.resolved' "$(third_party_directory "$1" "${2#*=}")"; } # name, package=version

# Prints "name source-package source-version suite use" for each entry, with the version that is in use.
third_party_components() {
  local name use pin file source version suite
  while read -r name _ _ use pin _; do
    file=$(resolution_file "$name" "$pin")
    [[ -f $file ]] || die "$name has not been downloaded; run ./dev setup"
    read -r _ source version suite <"$file"
    say "$name $source $version $suite $use"
  done < <(third_party_entries)
}

# The base addresses of Debian's main and security archives in this machine's apt configuration. Prints an empty line if there are none.
debian_mirrors() {
  local mirrors
  mirrors=$(listed_mirrors)
  if [[ -z ${mirrors// /} ]]; then # apt knows its mirrors only after an update
    as_root apt-get -q=2 update >&2 || true
    mirrors=$(listed_mirrors)
  fi
  printf '%s\n' "$mirrors"
}

listed_mirrors() {
  local release
  # shellcheck source=/dev/null
  release=$(. /etc/os-release && printf '%s' "${VERSION_CODENAME:-bookworm}")
  # shellcheck disable=SC2016 # apt expands these
  apt-get indextargets --format '$(RELEASE) $(REPO_URI)' 'Created-By: Packages' |
    awk -v main="$release" -v security="$release-security" '
      $1 == main && !m { m = $2 }
      $1 == security && !s { s = $2 }
      END { print m, s }'
}

# Reads a sources.list from standard input. Arguments: the main architecture, others...
write_private_apt_configuration() {
  mkdir -p "$private_apt"/{lists/partial,cache/archives/partial,parts,state}
  touch "$private_apt/state/status"
  cat >"$private_apt/sources.list"
  [[ $(listed_mirrors) == [a-z]* ]] || die "the apt configuration of this machine contains no Debian mirror"
  cat >"$private_apt/apt.conf" <<CONF
Dir::State "$private_apt/state";
Dir::State::status "$private_apt/state/status";
Dir::State::Lists "$private_apt/lists";
Dir::Cache "$private_apt/cache";
Dir::Etc::sourcelist "$private_apt/sources.list";
Dir::Etc::sourceparts "$private_apt/parts";
Dir::Etc::preferences "$private_apt/parts/none";
Dir::Etc::preferencesparts "$private_apt/parts";
APT::Architecture "$1";
APT::Architectures { $(printf '"%s"; ' "$@")};
APT::Sandbox::User "root";
Acquire::Languages "none";
Acquire::Retries "3";
CONF
}

# Container images switch apt's cache off. Each call would then read all lists again.
private_apt_get() { APT_CONFIG=$private_apt/apt.conf apt-get -q=2 -o Dir::Cache::pkgcache=pkgcache.bin "$@"; }
private_apt_cache() { APT_CONFIG=$private_apt/apt.conf apt-cache -o Dir::Cache::pkgcache=pkgcache.bin "$@"; }

# Prints a sources.list for the entries on standard input, and no more, because each index has some 10 MB.
third_party_sources() {
  local main security kind suite type
  read -r main security < <(debian_mirrors)
  while read -r _ kind suite _; do
    type="deb-src [$debian_keyring]"
    [[ $kind != deb ]] || type="deb [$debian_keyring]"
    say "$type $main trixie main"
    [[ -z $security ]] || say "$type $security trixie-security main"
    [[ $suite == trixie ]] || say "$type $main $suite main"
  done | sort -u
}

# Any error counts: without its index, a pin would seem to be gone.
update_third_party_indexes() { # entry...
  local log architecture architectures=(amd64)
  for architecture in arm64 armhf; do
    [[ $* != *":$architecture="* ]] || architectures+=("$architecture")
  done
  printf '%s\n' "$@" | third_party_sources | write_private_apt_configuration "${architectures[@]}"
  log=$(private_apt_get --error-on=any update 2>&1) && return
  # Some mirrors have no sid, and its keys change sooner than those of a release.
  if grep -q ' sid ' "$private_apt/sources.list"; then
    sed -i '/ sid /d' "$private_apt/sources.list"
    private_apt_get --error-on=any update >/dev/null 2>&1 && warn "cannot use Debian sid:"$'\n'"$log" && return
  fi
  die "cannot read Debian's package indexes; check the network, and that debian-archive-keyring is up to date:"$'\n'"$log"
}

# Prints "version suite" for each version that may be used, the newest first. A release keeps its interfaces, but sid
# moves on: it counts only while it has the major version of the pin.
available_versions() { # kind suite package=version
  local kind=$1 suite=$2 package=${3%%=*} pinned=${3#*=} index=Sources name version origin other place found=()
  [[ $kind != deb ]] || index=Packages
  while IFS='|' read -r name version origin; do
    name=${name// /} version=${version// /}
    [[ ${name%:*} == "${package%:*}" && $origin == *" $index" ]] || continue
    if [[ $origin == *' sid/'* ]]; then
      [[ $suite == sid && ${version%%.*} == "${pinned%%.*}" ]] || continue
      origin=sid
    else
      origin=trixie
    fi
    place=0 # an insertion sort, because only dpkg knows the order of versions
    for other in "${found[@]}"; do
      dpkg --compare-versions "${other% *}" lt "$version" || place=$((place + 1))
    done
    found=("${found[@]:0:place}" "$version $origin" "${found[@]:place}")
  done < <(private_apt_cache madison "$package")
  printf '%s\n' "${found[@]}"
}

# Downloads to the current directory, which it empties first. Returns 1 if the mirror no longer has a file. Other errors
# may be temporary, and are no reason to take another version.
download_package() { # kind package=version
  local log command
  case $1 in
    deb) command=(download) ;;
    dsc) command=(source --only-source --download-only) ;;
    orig) command=(source --only-source --download-only --tar-only) ;;
  esac
  rm -f ./*
  log=$(private_apt_get "${command[@]}" "$2" 2>&1) && return
  [[ $log == *' 404 '* ]] || die "cannot download $2; check the network and run ./dev setup again:"$'\n'"$log"
  return 1
}

# Checks that toolchains/third_party.sha256 contains each file of the current directory, with its hash.
verify_downloads() {
  local file expected actual unknown=
  for file in *; do
    [[ $file != *.asc ]] || continue # upstream's signatures are not used
    expected=$(awk -v name="$file" '$2 == name { print $1 }' "$ES_ROOT/toolchains/third_party.sha256")
    actual=$(sha256sum "$file" | cut -d' ' -f1)
    [[ -n $expected ]] || unknown+=$'\n'"$actual  $file"
    [[ ${expected:-$actual} == "$actual" ]] || die "$file has hash $actual, but toolchains/third_party.sha256 requires $expected"
  done
  [[ -z $unknown ]] || die "add these lines to toolchains/third_party.sha256 if you have changed the pin:$unknown"
}

# Downloads the pinned version to the current directory, or else the newest that the mirror has. Prints "version suite".
download_pin_or_current() { # kind suite package=version
  local kind=$1 pin=$3 package=${3%%=*} pinned=${3#*=} versions version suite
  versions=$(available_versions "$@")
  if [[ $'\n'$versions == *$'\n'"$pinned "* ]] && download_package "$kind" "$pin"; then
    verify_downloads
    say "$pinned $2"
    return
  fi
  [[ ${ES_REQUIRE_PINS:-} != 1 ]] ||
    die "$pin is not on the mirror, and ES_REQUIRE_PINS=1 allows no other version; update toolchains/third_party.list"
  while read -r version suite; do
    if [[ -n $version && $version != "$pinned" ]] && download_package "$kind" "$package=$version"; then
      warn "$pin is not on the mirror; using $version from $suite, verified by the archive's signature"
      say "$version $suite"
      return
    fi
  done <<<"$versions"
  die "the mirror has no usable version of $package; try another mirror, or update toolchains/third_party.list"
}

# SQLite recommends to compile the amalgamation; Debian has only the sources from which it is made. Its generators run
# once, so they are not worth optimizing.
make_sqlite_amalgamation() {
  (cd "$1" && ./configure CFLAGS=-O0 --disable-tcl --disable-readline && make sqlite3.c) >"$1/amalgamation.log" 2>&1 ||
    die "cannot create the SQLite amalgamation:"$'\n'"$(tail -n 20 "$1/amalgamation.log")"
}

unpack_package() { # kind directory; the downloads are in the current directory
  case $1 in
    dsc) dpkg-source -q --no-check --no-copy -x ./*.dsc "$2" >/dev/null ;;
    orig) mkdir "$2" && tar -xf ./*.orig.tar.* -C "$2" --strip-components=1 ;;
    deb) dpkg -x ./*.deb "$2" ;;
  esac
}

fetch_one() ( # entry
  read -r name kind suite _ pin kept <<<"$1"
  scratch=$(mktemp -d "$EDGESWARM_CACHE/fetch.XXXXXX")
  trap 'rm -rf "$scratch"' EXIT
  mkdir "$scratch/download" "$scratch/kept"
  cd "$scratch/download" || exit
  archived=$ES_ROOT/$(archived_pin "$name" "$pin")
  if [[ -d $archived ]]; then
    cp "$archived"/* .
    verify_downloads
    version=${pin#*=}
  else
    download_pin_or_current "$kind" "$suite" "$pin" >"$scratch/version"
    read -r version suite <"$scratch/version"
  fi
  source="${pin%%=*} $version"
  # shellcheck disable=SC2016 # dpkg-deb expands these
  [[ $kind != deb ]] || source=$(dpkg-deb --show --showformat '${source:Package} ${source:Version}' ./*.deb)
  directory=$(third_party_directory "$name" "$version")
  if [[ ! -d $directory ]]; then # another pin may have resolved to this version
    unpack_package "$kind" "$scratch/all"
    [[ $name != sqlite ]] || make_sqlite_amalgamation "$scratch/all"
    cd "$scratch/all" || exit
    # shellcheck disable=SC2086 # a list of patterns
    mv $kept "$scratch/kept/"
    mv "$scratch/kept" "$directory"
  fi
  say "$version $source $suite" >"$scratch/resolved"
  mv "$scratch/resolved" "$(resolution_file "$name" "$pin")"
)

is_fetched() { # name package=version
  local file version
  file=$(resolution_file "$1" "$2")
  [[ -f $file ]] && read -r version _ <"$file" && [[ -d $(third_party_directory "$1" "$version") ]] &&
    [[ ${ES_REQUIRE_PINS:-} != 1 || $version == "${2#*=}" ]]
}

fetch_third_party() { # the function that prints the entries; by default, all
  local entry name pin wanted=() remote=()
  while read -r entry; do
    read -r name _ _ _ pin _ <<<"$entry"
    is_fetched "$name" "$pin" && continue
    wanted+=("$entry")
    [[ -d $ES_ROOT/$(archived_pin "$name" "$pin") ]] || remote+=("$entry")
  done < <("${1:-third_party_entries}")
  [[ ${#wanted[@]} == 0 ]] && return
  mkdir -p "$third_party_root"
  say "setup: fetching ${#wanted[@]} third-party packages"
  [[ ${#remote[@]} == 0 ]] || update_third_party_indexes "${remote[@]}"
  for entry in "${wanted[@]}"; do
    fetch_one "$entry"
  done
  rm -rf "$private_apt"
}

# Gives each library a path without its version and architecture, so that clangd finds its headers (compile_flags.txt).
link_third_party() {
  local name pin version
  mkdir -p "$ES_ROOT/build/third_party"
  while read -r name _ _ _ pin _; do
    read -r version _ <"$(resolution_file "$name" "$pin")"
    ln -sfn "$(third_party_directory "$name" "$version")" "$ES_ROOT/build/third_party/${name%-*}"
  done < <(native_entries)
}
