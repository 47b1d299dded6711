# usage: ./dev audit
#
# Compare everything that is linked in or shipped with the source packages in Debian's stable, stable-security and sid: the
# entries of toolchains/third_party.list, the libraries of the compilers, and the packages of each card image that
# `./dev image` has downloaded. In the table, = is the version in use, < an older one, and - none; ! marks
# what must be updated.
#
# The exit status is 1 if stable or stable-security has a newer version, if sid has a newer version of what we take from sid, or
# if these suites no longer have the package. It is also 1 if the support of a package is about to end (toolchains/support.list),
# if the table of time zones is not from the pinned tzdata, or if sid has a crun that nobody has assessed.
# It is 2 if an index cannot be fetched.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/components.bash
case ${1:-} in
  '') ;;
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  *) die "invalid arguments '$*'; audit takes none" ;;
esac

# toolchains/README.md says for each security fix up to this version whether the pinned crun needs it.
assessed_crun=1.28
# Not code names: after Debian's next release, the audit must ask for a move to it.
suites=(stable stable-security sid)
declare -A newest # "SUITE SOURCE-PACKAGE" -> version
declare -A support_ends # suite or source package -> date
declare -A outdated=() # origin -> lines

cannot_compare() {
  warn "$*; nothing was compared"
  exit 2
}

is_newer() { [[ $1 != "$2" ]] && dpkg --compare-versions "$1" gt "$2"; }

# Prints "SOURCE-PACKAGE VERSION SUITE ORIGIN" once for all architectures.
list_components() {
  local architecture
  {
    for architecture in amd64 arm64 armhf; do product_components $architecture; done
    for architecture in arm64 armhf; do image_components $architecture; done
  } | awk '{ print $2, $3, $4, ($5 == "image" || $5 == "compiler" ? $5 : "pin") }' | sort -u
}

fetch_indexes() {
  local main security
  read -r main security < <(debian_mirrors)
  [[ -n $security ]] || cannot_compare "the apt configuration of this machine lacks Debian's main or security archive"
  write_private_apt_configuration amd64 <<SOURCES
deb-src [$debian_keyring] $main stable main non-free-firmware
deb-src [$debian_keyring] $security stable-security main non-free-firmware
deb-src [$debian_keyring] $main sid main non-free-firmware
SOURCES
  # Without the option, apt only warns if a mirror does not respond.
  private_apt_get --error-on=any update >&2 || cannot_compare "cannot fetch Debian's indexes"
}

# Prints "SOURCE-PACKAGE VERSION" for each version of our components in a suite. Extra-Source-Only marks one that the archive
# keeps only for the Built-Using of another package.
versions_in() { # suite
  /usr/lib/apt/apt-helper cat-file "$private_apt"/lists/*_dists_"$1"_*_Sources* |
    grep -E '^(Package:|Version:|Extra-Source-Only:|$)' |
    awk 'NR == FNR { wanted[$1]; next }
         NF { field[$1] = $2; next }
         field["Package:"] in wanted && field["Extra-Source-Only:"] != "yes" { print field["Package:"], field["Version:"] }
         { delete field }' <(say "$components") -
}

read_index() { # suite
  local versions source version
  versions=$(versions_in "$1") || cannot_compare "cannot read the index of $1"
  while read -r source version; do
    if is_newer "$version" "${newest[$1 $source]:-}"; then newest[$1 $source]=$version; fi
  done <<<"$versions"
  # The date shows a mirror that lags behind.
  awk -v suite="$1" '$1 == "Codename:" { name = $2 } $1 == "Date:" { date = $3 " " $4 " " $5 }
                     END { printf "%-16s %s, index of %s\n", suite, name, date }' "$private_apt"/lists/*_dists_"$1"_*Release
}

print_row() { # five cells
  local widths=(19 20 12 12 13) cell line='' column=0
  for cell in "$@"; do
    local width=${widths[column++]}
    ((${#cell} <= width)) || cell=${cell:0:width-2}..
    printf -v line '%s%-*s ' "$line" "$width" "$cell"
  done
  say "${line%"${line##*[! ]}"}"
}

remedy_for() { # origin
  case $1 in
    pin) say 'Update toolchains/third_party.list, as toolchains/README.md describes:' ;;
    support) say 'Move to a version that is supported, and update toolchains/support.list:' ;;
    crun) say 'Ship that version, or assess its fixes in toolchains/README.md and raise assessed_crun:' ;;
    data) say 'Run toolchains/time_zone_names.py >core/model/time_zone_names.h:' ;;
    compiler) say 'Take GCC from an up-to-date Debian stable (toolchains/dev/compilers.bash):' ;;
    image)
      say "Run ./dev image --update --arch ARCH. If stable is no longer $board_suite, first"
      say 'change board_suite in toolchains/dev/debian.bash:'
      ;;
  esac
}

compare() { # source package, version, suite, origin
  local source=$1 used=$2 suite version cells=() best=$2 finding='' maintained=false
  for suite in "${suites[@]}"; do
    version=${newest[$suite $source]:-}
    if [[ -z $version ]]; then
      cells+=(-)
    elif is_newer "$version" "$used"; then
      cells+=("$version")
    elif is_newer "$used" "$version"; then
      cells+=('<')
    else
      cells+=('=')
    fi
    [[ -z $version || $3 != "$gcc_suite" ]] || maintained=true # That suite gets its packages from sid.
    [[ -n $version && ($suite != sid || $3 == sid) ]] || continue
    maintained=true
    if is_newer "$version" "$best"; then best=$version finding="$suite has $version"; fi
  done
  $maintained || finding="Debian has removed or renamed it"
  [[ -z $finding ]] || outdated[$4]+="  $source: $finding"$'\n'
  print_row "${finding:+!}$source" "$used" "${cells[@]}"
}

check_support() { # source package, version, suite
  local name pattern date end='' owner=$1
  while read -r name pattern date; do
    # shellcheck disable=SC2053 # a pattern
    if [[ ($name == "$1" || $name == "$3") && $2 == $pattern ]]; then end=$date owner=$name; fi
  done <toolchains/support.list
  support_ends[$owner]=${end:-unknown}
}

./dev setup >&2
components=$(list_components)
private_apt=$(mktemp -d)
trap 'rm -rf "$private_apt"' EXIT
fetch_indexes
for suite in "${suites[@]}"; do read_index "$suite"; done

declare -A titles=([pin]=PINNED [compiler]=COMPILER [image]='CARD IMAGE')
for origin in pin compiler image; do
  say
  if rows=$(grep " $origin\$" <<<"$components"); then
    print_row "${titles[$origin]}" 'IN USE' STABLE SECURITY SID
    while read -ra row; do compare "${row[@]}"; done <<<"$rows"
  else
    say "${titles[$origin]}: not compared, because none has been made on this machine."
  fi
done

say
while read -ra row; do check_support "${row[@]}"; done <<<"$components"
for name in $(printf '%s\n' "${!support_ends[@]}" | sort); do
  end=${support_ends[$name]}
  say "End of support for $name: $end"
  [[ $end != unknown && $end > $(date -d "${ES_AUDIT_DATE:-now} + 60 days" +%F) ]] || outdated[support]+="  $name: $end"$'\n'
done
sid_crun=${newest[sid crun]:-0}
! is_newer "${sid_crun%-*}" "$assessed_crun" || outdated[crun]="  crun: sid has $sid_crun"$'\n'
zones=$(awk '$1 == "tzdata" && $4 == "pin" { sub(/-.*/, "", $2); print $2 }' <<<"$components")
grep -q "database $zones," core/model/time_zone_names.h || outdated[data]="  the table is not from $zones"$'\n'

say
for origin in "${!outdated[@]}"; do
  remedy_for "$origin"
  printf '%s' "${outdated[$origin]}" | uniq | fold --spaces --width=80
done
((${#outdated[@]} == 0)) || exit 1
say "All of these are up to date."
