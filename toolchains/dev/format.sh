# usage: ./dev format [--check] [FILE]...
#
# Format FILEs with clang-format (default: all code in core, platform, services and tests). With --check, only report
# files that are not formatted.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
arguments=(-i)
case ${1:-} in
  -h | --help) help_and_exit "${BASH_SOURCE[0]}" ;;
  --check) arguments=(--dry-run --Werror); shift ;;
esac
if [[ $# == 0 ]]; then
  mapfile -d '' files < <(find core platform services tests \( -name '*.h' -o -name '*.cpp' \) -print0)
  set -- "${files[@]}"
fi
for file; do # clang-format would take any text for C++, and ruin it
  [[ $file == *.h || $file == *.cpp || $file == *.c ]] || die "$file is not C or C++; nothing was formatted"
done
command -v clang-format-22 >/dev/null || ./dev setup clang-format-22
printf '%s\0' "$@" | xargs -0 -n 20 -P "$ES_JOBS" clang-format-22 "${arguments[@]}"
