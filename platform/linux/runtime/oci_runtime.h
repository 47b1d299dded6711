#pragma once
// OciRuntime: the program that creates containers, crun or runc, and its command line.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::runtime {

struct OciRuntime {
  enum class Kind { kCrun, kRunc };
  Kind kind = Kind::kCrun;
  std::string path;  // absolute
};

constexpr std::string_view name_of(OciRuntime::Kind kind) {
  return kind == OciRuntime::Kind::kRunc ? "runc" : "crun";
}

constexpr const char* kPackagedCrun = "/usr/lib/edgeswarm/crun";

// Returns the place of the crun that belongs to the edgeswarm at the absolute path `program`: that
// of the package, or else beside it. There may be no such file.
inline std::string crun_path_for(const std::string& program) {
  const std::string directory = program.substr(0, program.rfind('/'));
  return directory == "/usr/bin" ? kPackagedCrun : directory + "/crun";
}

// Uses `configured` if it is not empty; otherwise, the crun that came with this program (in its
// package, or beside it); otherwise, crun or runc in the usual directories. Errors: kNotFound, with
// the package to install; kInvalid if `configured` is not absolute.
Result<OciRuntime> find_oci_runtime(const std::string& configured);

// Returns a program that can enter a container, which an earlier daemon may have created with
// another OCI runtime: crun and runc cannot read each other's state. That is the program at
// `recorded_path` (may be empty), else `current` or an installed one of the right kind. If there is
// none, returns the one that is missing, so that the error names it. `state_path`: the OCI runtime's
// directory for the container.
OciRuntime find_creator(const OciRuntime& current, const std::string& recorded_path,
                        const std::string& state_path);

// The command line that creates and starts a container and then ends. All paths are absolute,
// because crun resolves a relative pid file from the bundle. If the container has a terminal, the
// OCI runtime sends it to <bundle>/console.
std::vector<std::string> run_command(const OciRuntime& oci_runtime,
                                     const std::string& state_directory, const std::string& bundle,
                                     const std::string& name, bool has_terminal);

// The command line that starts another process in a container and then ends.
std::vector<std::string> exec_command(const OciRuntime& oci_runtime,
                                      const std::string& state_directory,
                                      const std::string& process_file, const std::string& pid_file,
                                      const std::string& name);

// Runs the OCI runtime with --version, and returns the version, such as "1.8.1"; "" if there is
// none. Blocks until the OCI runtime has ended.
std::string query_version(const OciRuntime& oci_runtime);
// Returns the version in the output of `--version`, whose first line is like "crun version 1.8.1";
// "" if there is none.
std::string parse_version(std::string_view output);

// Extracts the error message from the output of an OCI runtime that failed. runc puts it into a log
// line; crun writes only the message.
std::string parse_runtime_error(std::string_view output);

}  // namespace es::runtime
