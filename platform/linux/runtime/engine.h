#pragma once
// Engine: the program that creates containers, crun or runc, and its command line.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::runtime {

struct Engine {
  enum class Kind { kCrun, kRunc };
  Kind kind = Kind::kCrun;
  std::string path;  // absolute
};

constexpr std::string_view name_of(Engine::Kind kind) {
  return kind == Engine::Kind::kRunc ? "runc" : "crun";
}

// Uses `configured` if it is not empty; otherwise, the crun that came with this program (in its
// package, or beside it); otherwise, crun or runc in the usual directories. Errors: kNotFound, with
// the package to install; kInvalid if `configured` is not absolute.
Result<Engine> find_engine(const std::string& configured);

// The command line that creates and starts a container and then ends. All paths are absolute,
// because crun resolves a relative pid file from the bundle. If the container has a terminal, the
// engine sends it to <bundle>/console.
std::vector<std::string> run_command(const Engine& engine, const std::string& state_directory,
                                     const std::string& bundle, const std::string& name,
                                     bool has_terminal);

// The command line that starts another process in a container and then ends.
std::vector<std::string> exec_command(const Engine& engine, const std::string& state_directory,
                                      const std::string& process_file, const std::string& pid_file,
                                      const std::string& name);

// Runs `engine --version` and returns the version, such as "1.8.1"; "" if there is none. Blocks
// until the engine has ended.
std::string ask_version(const Engine& engine);
// Finds the version in this output: "crun version 1.8.1", and more lines.
std::string version_in(std::string_view output);

// Converts the output of an engine that failed to one sentence. runc's sentence is in its log line;
// crun writes only the sentence.
std::string engine_reason(std::string_view output);

}  // namespace es::runtime
