#pragma once
// The version of this program, and the commit that it was built from.

namespace es::version {

// "1.2.3" for a release. Other commits add their time, as in "1.2.3~20261225215753" before that
// release, and with '+' after it. toolchains/cmake/commit.cmake writes the definitions.
extern const char* const kVersion;
extern const char* const kReleaseUrl;  // where releases are published; empty in other builds

// Both are empty if the sources have not come from git. The time is that of the commit, not
// of the build, so that equal sources give equal programs.
extern const char* const kGitCommit;   // "7924c3c", or "7924c3c-dirty" with uncommitted changes
extern const char* const kCommitTime;  // RFC 3339

// In the program's file, these texts precede the version and the time. So `edgeswarm bundle create`
// can read them in the program for another processor.
#define ES_VERSION_MARK "edgeswarm program version: "
#define ES_COMMIT_TIME_MARK "edgeswarm commit time: "

}  // namespace es::version
