# cmake -DSOURCE=FOLDER -DOUT=FILE -P commit.cmake: writes the commit of the sources to a C++ file.
# The file is not touched if it contains this commit already. Without git or a repository, the texts
# are empty.

function(ask_git out)
  execute_process(COMMAND ${CMAKE_COMMAND} -E env GIT_OPTIONAL_LOCKS=0 git -C ${SOURCE} ${ARGN}
                  OUTPUT_VARIABLE answer OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  set(${out} "${answer}" PARENT_SCOPE)
endfunction()

ask_git(commit log -1 --format=%h --abbrev=7)
ask_git(time log -1 --format=%cI)
ask_git(changes status --porcelain --untracked-files=no)
if(changes)
  string(APPEND commit "-dirty")
endif()
file(CONFIGURE OUTPUT ${OUT} @ONLY CONTENT [[
#include "services/daemon/version.h"

namespace es::daemon {

const char* const kGitCommit = "@commit@";
constexpr char kMarkedTime[] = ES_COMMIT_TIME_MARK "@time@";
const char* const kCommitTime = kMarkedTime + sizeof ES_COMMIT_TIME_MARK - 1;

}  // namespace es::daemon
]])
