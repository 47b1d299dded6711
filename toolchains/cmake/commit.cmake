# cmake -DSOURCE=DIRECTORY -DOUT=FILE -P commit.cmake: writes the version, the commit and the release key of the sources to a C++ file.
# The file is not touched if it contains them already. docs/internals/releasing.md explains the versions and $ES_RELEASE_URL.

function(run_git out)
  execute_process(COMMAND ${CMAKE_COMMAND} -E env GIT_OPTIONAL_LOCKS=0 git -C ${SOURCE} ${ARGN} OUTPUT_VARIABLE output ERROR_QUIET)
  set(${out} "${output}" PARENT_SCOPE)
endfunction()

# Without its extension, this file would hide the header <version> on a file system that ignores case.
file(STRINGS ${SOURCE}/VERSION.txt version)

# In an archive, git has replaced the format in this file with a description of the commit (.gitattributes).
file(READ ${SOURCE}/toolchains/cmake/commit.txt description)
# Without the first condition, git would describe a repository around unpacked sources.
if(EXISTS ${SOURCE}/.git AND description MATCHES "^.Format:([^$]+)")
  run_git(description log -1 --no-show-signature "--format=${CMAKE_MATCH_1}")
  run_git(changes status --porcelain --untracked-files=no)
endif()

if(description MATCHES "^([0-9a-f]+) ([^ ]+) ([0-9]+) ([^-\n]*)(-?)")
  string(SUBSTRING ${CMAKE_MATCH_1} 0 7 commit)
  set(time ${CMAKE_MATCH_2})
  set(ENV{SOURCE_DATE_EPOCH} ${CMAKE_MATCH_3}) # TIMESTAMP formats this time instead of the current one.
  set(last_tag "${CMAKE_MATCH_4}")
  set(is_after_tag "${CMAKE_MATCH_5}")
  string(TIMESTAMP digits %Y%m%d%H%M%S UTC)
  # For dpkg, 1.2.3~TIME is older than 1.2.3, and 1.2.3+TIME is newer.
  if(NOT last_tag STREQUAL "v${version}")
    string(APPEND version "~${digits}")
  elseif(is_after_tag OR changes)
    string(APPEND version "+${digits}")
  endif()
  if(changes)
    string(APPEND commit "-dirty")
  endif()
endif()
set(release_url "$ENV{ES_RELEASE_URL}")

set(key_file ${SOURCE}/toolchains/release/key.pub)
if(EXISTS ${key_file})
  file(READ ${key_file} key_line)
  if(NOT key_line MATCHES "^(ssh-ed25519 [A-Za-z0-9+/]+)( [^\n]*)?\n*$")
    message(FATAL_ERROR "${key_file} is not one public key; use the file *.pub of `ssh-keygen -t ed25519`")
  endif()
  set(release_key ${CMAKE_MATCH_1})
endif()

file(CONFIGURE OUTPUT ${OUT} @ONLY CONTENT [[
#include "services/shared/version/release_key.h"
#include "services/shared/version/version.h"

namespace es::version {

constexpr char kMarkedVersion[] = ES_VERSION_MARK "@version@";
const char* const kVersion = kMarkedVersion + sizeof ES_VERSION_MARK - 1;
const char* const kReleaseUrl = "@release_url@";
#define ES_KEY_MARK "edgeswarm release key: "
constexpr char kMarkedKey[128] = ES_KEY_MARK "@release_key@";
const char* const volatile kReleaseKey = kMarkedKey + sizeof ES_KEY_MARK - 1;
const char* const kGitCommit = "@commit@";
constexpr char kMarkedTime[] = ES_COMMIT_TIME_MARK "@time@";
const char* const kCommitTime = kMarkedTime + sizeof ES_COMMIT_TIME_MARK - 1;

}  // namespace es::version
]])
