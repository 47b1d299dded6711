#pragma once
// The version of this program, and the commit that it was built from.

namespace es::version {

// "1.2.3" for the git tag v1.2.3; otherwise the last tag and the time of the commit, such as
// "1.2.3+20261225215753". toolchains/cmake/commit.cmake writes the definitions.
extern const char* const kVersion;

// Both are empty if the sources were not in a git repository. The time is that of the commit, not
// of the build, so that equal sources give equal programs.
extern const char* const kGitCommit;   // "7924c3c", or "7924c3c-dirty" with uncommitted changes
extern const char* const kCommitTime;  // RFC 3339

// In the program's file, this text precedes the time. So `edgeswarm bundle create` can read it in
// the program for another processor.
#define ES_COMMIT_TIME_MARK "edgeswarm commit time: "

}  // namespace es::version
