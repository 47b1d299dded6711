#pragma once
// Report: the inputs and findings of one run of `edgeswarm doctor`. It works without a daemon, and
// then checks what a daemon would need. Without --fix, checks change nothing.

#include <functional>
#include <string>
#include <vector>

#include "core/ports/board.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/config/settings.h"
#include "services/shared/json/json.h"

namespace es::client {

constexpr const char* kPathCheckTarget = "/edgeswarm/v1/data-paths";

enum class Severity : uint8_t {
  kOk,
  kNote,  // possibly fine, or not checked
  kError,
  kFixed,  // the check has repaired it
};

struct Finding {
  const char* topic;
  Severity severity;
  std::string message;                            // for an error: the cause and the remedy
  std::function<Result<std::string>()> fix = {};  // returns a description of what it did
  std::vector<std::string> commands = {};         // printed below the message, each on one line
};

struct Report {
  EngineClient engine;
  config::Settings settings = {};
  Json info = {};  // the daemon's /info; null if it does not respond
  ports::HostInfo host_info = {};
  BoardDescription board = {};
  BoardReadings readings = {};
  bool is_root = false;
  bool fixes = false;  // --fix
  std::vector<Finding> findings = {};

  void add_note(const char* topic, std::string message);
  // Adds `error` as a kError finding or, if it is empty, `ok_message` as a kOk finding.
  void add_result(const char* topic, std::string error, std::string ok_message);
  // Adds a kError finding for each of `errors` or, if there is none, `ok_message` as a kOk finding.
  void add_results(const char* topic, const std::vector<std::string>& errors,
                   std::string ok_message);
  // Returns true for root. Otherwise, adds a note that `topic` was not checked.
  bool require_root(const char* topic);
  // Prints and removes the findings; with `fixes`, it applies their fixes first. Returns false if an
  // error remains.
  bool print(const Console& console);
};

}  // namespace es::client
