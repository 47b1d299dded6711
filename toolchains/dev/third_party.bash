# Sourced by setup: downloads the sources in toolchains/third_party.list, each to
# $EDGESWARM_CACHE/third_party/<name>-<version>.
#
# It uses a private apt configuration with this machine's mirrors. The machine's own lists and
# architectures do not change, because adding armhf to them breaks `apt-get update` on some mirrors.
# apt checks the archive's signature, and toolchains/third_party.sha256 has the hash of every file.

third_party_root=$EDGESWARM_CACHE/third_party
private_apt=$EDGESWARM_CACHE/apt
debian_keyring=signed-by=/usr/share/keyrings/debian-archive-keyring.gpg

# Prints "name kind package=version kept..." lines.
third_party_entries() { grep -v -e '^#' -e '^$' "$ES_ROOT/toolchains/third_party.list"; }

# zlib, zlib=1:1.3-1 -> zlib-1.3-1. CMake computes the same name.
third_party_folder() {
  local version=${2#*=}
  printf '%s/%s-%s' "$third_party_root" "$1" "${version#*:}"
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
  release=$(. /etc/os-release && printf '%s' "${VERSION_CODENAME:-bookworm}")
  apt-get indextargets --format '$(RELEASE) $(REPO_URI)' 'Created-By: Packages' |
    awk -v main="$release" -v security="$release-security" '
      $1 == main && !m { m = $2 }
      $1 == security && !s { s = $2 }
      END { print m, s }'
}

third_party_sources() {
  local main security
  read -r main security < <(debian_mirrors)
  printf 'deb-src [%s] %s trixie main\n' "$debian_keyring" "$main"
  printf 'deb [%s] %s trixie main\n' "$debian_keyring" "$main"
  [[ -z $security ]] || printf 'deb-src [%s] %s trixie-security main\n' "$debian_keyring" "$security"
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
private_apt_get() {
  APT_CONFIG=$private_apt/apt.conf apt-get -q=2 -o Dir::Cache::pkgcache=pkgcache.bin "$@"
}

# Downloads to the current folder. For kind `orig`, the mirror has lost a file that we do not need,
# so apt fails. verify_downloads checks whether our file has arrived.
download_package() {
  local kind=$1 package=$2
  case $kind in
    deb) private_apt_get download "$package" ;;
    dsc) private_apt_get --only-source --download-only source "$package" ;;
    orig) private_apt_get --only-source --download-only source "$package" >apt.log 2>&1 || true ;;
  esac
}

# Checks that toolchains/third_party.sha256 contains each file with this hash.
verify_downloads() {
  local file expected actual
  for file in "$@"; do
    [[ -f $file ]] || die "cannot download $file$(printf '\n' && cat apt.log 2>/dev/null)"
    expected=$(awk -v name="${file##*/}" '$2 == name { print $1 }' "$ES_ROOT/toolchains/third_party.sha256")
    actual=$(sha256sum "$file" | cut -d' ' -f1)
    [[ -n $expected ]] || die "$file ($actual) is not in toolchains/third_party.sha256"
    [[ $expected == "$actual" ]] || die "$file has hash $actual, but toolchains/third_party.sha256 requires $expected"
  done
}

# SQLite recommends to compile the amalgamation; Debian has only the sources from which it is made.
make_sqlite_amalgamation() {
  (cd "$1" && ./configure --disable-tcl --disable-readline && make sqlite3.c) >"$1/amalgamation.log" 2>&1 ||
    die "cannot create the SQLite amalgamation; see $1/amalgamation.log"
}

unpack_package() { # kind folder; the downloads are in the current folder
  local kind=$1 folder=$2 file
  case $kind in
    dsc)
      verify_downloads ./*.dsc ./*.orig*.tar.[gbx]z* ./*.debian.tar.*
      dpkg-source -q --no-check -x ./*.dsc "$folder"
      ;;
    orig)
      verify_downloads ./*.orig.tar.?z
      mkdir "$folder"
      tar -xf ./*.orig.tar.?z -C "$folder" --strip-components=1
      ;;
    deb)
      for file in ./*.deb; do
        verify_downloads "$file"
        dpkg -x "$file" "$folder"
      done
      ;;
  esac
}

fetch_one() { # name kind package=version kept...
  local name=$1 kind=$2 package=$3 destination scratch
  shift 3
  destination=$(third_party_folder "$name" "$package")
  scratch=$(mktemp -d "$EDGESWARM_CACHE/fetch.XXXXXX")
  mkdir "$scratch/download" "$scratch/kept"
  # Not `( ... ) || ...`: the subshell would then continue after a failed command.
  set +e
  (
    set -e
    cd "$scratch/download"
    download_package "$kind" "$package"
    unpack_package "$kind" "$scratch/all"
    [[ $name != sqlite ]] || make_sqlite_amalgamation "$scratch/all"
    cd "$scratch/all"
    # Unquoted, because the list may contain patterns.
    # shellcheck disable=SC2048,SC2086
    mv $* "$scratch/kept/"
  )
  local status=$?
  set -e
  [[ $status == 0 ]] || die "cannot fetch $package; see the files in $scratch"
  mv "$scratch/kept" "$destination"
  rm -rf "$scratch"
}

fetch_third_party() {
  local name kind package kept entry job status=0 wanted=() jobs=()
  while read -r name kind package kept; do
    [[ -d $(third_party_folder "$name" "$package") ]] || wanted+=("$name $kind $package $kept")
  done < <(third_party_entries)
  [[ ${#wanted[@]} == 0 ]] && return
  mkdir -p "$third_party_root"
  say "setup: fetching ${#wanted[@]} third-party packages"
  third_party_sources | write_private_apt_configuration amd64 arm64 armhf
  private_apt_get update || warn "apt-get update reported errors; continuing anyway"
  for entry in "${wanted[@]}"; do
    set -f
    # shellcheck disable=SC2086 # the entry is a line of words
    set -- $entry
    set +f
    say "setup: $1 ($3)"
    fetch_one "$@" &
    jobs+=($!)
  done
  for job in "${jobs[@]}"; do wait "$job" || status=1; done
  [[ $status == 0 ]] || exit 1
  rm -rf "$private_apt"
}
