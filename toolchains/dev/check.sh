# usage: ./dev check
#
# Check the include rules, the sizes of files and functions, banned constructs, the format of the code, unused functions,
# and that each header compiles alone. Lint the scripts with flake8 and shellcheck.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
esac
exec ./dev test check
