#pragma once
// Examination: one run of `edgeswarm doctor`. It works without a daemon, and then checks what a
// daemon would need. Checks change nothing; a finding may offer a fix.

#include <functional>
#include <string>
#include <vector>

#include "core/ports/board.h"
#include "services/cli/client/engine.h"
#include "services/cli/settings/settings.h"
#include "services/json/json.h"

namespace es::cli {

enum class Verdict : uint8_t {
  kGood,
  kNote,  // it may be right, or it could not be checked
  kWrong,
};

struct Finding {
  const char* topic;
  Verdict verdict;
  std::string sentence;                           // if something is wrong: what, and how to fix it
  std::function<Result<std::string>()> fix = {};  // returns what it has done
};

struct Examination {
  Engine engine;
  Settings settings = {};
  Json info = {};  // the daemon's; null if it does not answer
  ports::BoardFacts facts = {};
  BoardDescription board = {};
  BoardReadings readings = {};
  bool is_root = false;
  std::vector<Finding> findings = {};

  void note(const char* topic, std::string sentence);
  // Finds `trouble` wrong; if it is empty, finds `good`.
  void judge(const char* topic, std::string trouble, std::string good);
  // The same for any number of troubles.
  void judge_all(const char* topic, const std::vector<std::string>& troubles, std::string good);
  // Returns false, with a note, unless this is root.
  bool can_check(const char* topic);
};

// Each adds its findings.
void check_system(Examination& exam);   // boot line, cgroups, kernel, runtime, clock, power, heat
void check_storage(Examination& exam);  // disk, card, time to sync
void check_network(Examination& exam);  // ports, firewall, addresses, managers, other nodes

// The boot line of a Raspberry Pi with the memory controller on. `file`: its cmdline.txt.
std::string with_memory_controller(std::string_view file);

}  // namespace es::cli
