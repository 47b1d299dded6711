#pragma once
// Command: a row in the table of commands. Call: one invocation of a command.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "services/client/console/console.h"
#include "services/client/console/exit_code.h"
#include "services/client/engine/endpoint.h"

namespace es::client::cli {

struct Call;
struct Onboard;

struct Command {
  std::string_view name;     // "node ls"
  std::string_view alias;    // other names, comma-separated
  std::string_view usage;    // the arguments: "[OPTIONS] NODE [NODE...]"
  std::string_view summary;  // one line
  // Returns the exit code. If it returns an error, the caller prints one line, and exits with
  // exit_code_of() it.
  Result<int> (*run)(Call& call);
  bool is_client = true;  // it sends requests to the daemon, so it has flags such as -H

  std::string group() const { return std::string(name.substr(0, name.find(' '))); }  // "node"
};

struct FlagHelp {
  std::string names;    // "q,quiet"
  std::string metavar;  // placeholder for the value; empty for a flag without one
  std::string text;
};

// What --help, completion and the manual pages show of a command.
struct Description {
  std::vector<FlagHelp> flags;
  std::vector<std::string> examples;
};

struct Call {
  const Command& command;
  std::vector<std::string> arguments;  // after the command's name
  Console& console;
  std::string endpoint;                // of the daemon; see client/endpoint.h
  const Command* daemon = nullptr;     // the only command outside the table
  Description* description = nullptr;  // if set, the command fills it in instead of running
  // The context from which Syntax::parse() is to select the endpoint; "" is the user's current one.
  // Not set if the endpoint is final.
  std::optional<std::string> context = {};
  // The context with several boards whose manager the endpoint is; empty if there is none.
  std::string failover_context = {};
  const Onboard* onboard = nullptr;  // null in the program for laptops
};

}  // namespace es::client::cli
