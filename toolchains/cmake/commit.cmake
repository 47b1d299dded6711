# cmake -DSOURCE=DIRECTORY -DOUT=FILE -P commit.cmake: writes the version and the commit of the sources to a C++ file.
# The file is not touched if it contains them already. Without git or a repository, the version is 0.0.0, and the other
# texts are empty.

function(run_git out)
  set(output "")
  # Otherwise, git would describe a repository around unpacked sources.
  if(EXISTS ${SOURCE}/.git)
    execute_process(COMMAND ${CMAKE_COMMAND} -E env GIT_OPTIONAL_LOCKS=0 TZ=UTC git -C ${SOURCE} ${ARGN}
                    OUTPUT_VARIABLE output OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  endif()
  set(${out} "${output}" PARENT_SCOPE)
endfunction()

# X.Y.Z of the highest tag vX.Y.Z that the options of `git tag` select, or "".
function(highest_release out)
  run_git(tags tag --no-column --sort=-version:refname ${ARGN})
  set(${out} "" PARENT_SCOPE)
  if("\n${tags}\n" MATCHES "\nv([0-9]+\\.[0-9]+\\.[0-9]+)\n")
    set(${out} ${CMAKE_MATCH_1} PARENT_SCOPE)
  endif()
endfunction()

run_git(commit log -1 --format=%h --abbrev=7)
run_git(time log -1 --format=%cI)
run_git(changes status --porcelain --untracked-files=no)
if(changes)
  string(APPEND commit "-dirty")
endif()

highest_release(version --points-at HEAD)
if(changes OR version STREQUAL "")
  # For dpkg, 1.2.3+20261225215753 is an upgrade of 1.2.3 and of earlier commits, and older than the next release.
  highest_release(version --merged HEAD)
  if(version STREQUAL "")
    set(version 0.0.0)
  endif()
  run_git(suffix log -1 --format=+%cd --date=format-local:%Y%m%d%H%M%S)
  string(APPEND version "${suffix}")
endif()

file(CONFIGURE OUTPUT ${OUT} @ONLY CONTENT [[
#include "services/version/version.h"

namespace es::version {

const char* const kVersion = "@version@";
const char* const kGitCommit = "@commit@";
constexpr char kMarkedTime[] = ES_COMMIT_TIME_MARK "@time@";
const char* const kCommitTime = kMarkedTime + sizeof ES_COMMIT_TIME_MARK - 1;

}  // namespace es::version
]])
