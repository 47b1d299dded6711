#pragma once
// Converts the key `build` of a service to the arguments of `docker build` and `podman build`.

#include <string>
#include <vector>

#include "services/client/compose/project.h"

namespace es::client::compose {

struct BuildArguments {
  std::vector<std::string>
      words;              // the flags, and then the context; without the tag and the platform
  std::string input;      // for standard input
  Variables environment;  // the variables that hold its secrets

  bool operator==(const BuildArguments&) const = default;
};

// Errors: kInvalid, also for a key that would be ignored.
Result<BuildArguments> build_arguments(const Project& project, const Value& build);

// Returns an entry of a key extra_hosts as "name:ip", the one form that all engines accept. `text`
// may also be "name=ip", and have an IPv6 address in brackets.
std::string host_entry(std::string text);

// Returns what the keys build.platforms or platform name, such as "linux/arm64"; empty if neither is set.
std::vector<std::string> platforms_of_service(const Value& service);

// Returns true if a context is no directory of this machine.
inline bool is_remote_context(const std::string& context) {
  return context.find("://") != context.npos || context.starts_with("git@");
}

}  // namespace es::client::compose
