# usage: [ES_SOURCE_URL=URL] ./dev guide
#
# Build the guide, its reference and the examples as a searchable web site in build/guide, with MkDocs. Other links lead to URL, such as
# https://github.com/OWNER/NAME/blob/main, or else to this checkout. To see it, run `python3 -m http.server -d build/guide`.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/packages.bash
case ${1:-} in
  '') ;;
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  *) die "invalid arguments '$*'; guide takes none" ;;
esac

fetch_mkdocs || die "cannot fetch MkDocs from conda-forge; install micromamba, and check the network"
"$EDGESWARM_CACHE/mkdocs/bin/mkdocs" build --strict
