#pragma once
// DrawnStack: the file of a stack that a random owner edits. Its services have data, mirrors, steps,
// ports and dependencies, and they come, go and are renamed.

#include "core/base/prng.h"
#include "core/model/stack_release.h"
#include "tests/sim/scripted_runtime.h"

namespace es::sim {

constexpr const char* kDrawnStackName = "shop";

// An image is "PROGRAM:VERSION", and its containers have it in this variable. A renamed service keeps
// its program. Versions only grow, so the file never asks for an older one.
constexpr std::string_view kImageVariable = "IMAGE=";

constexpr const char* kBadSetting = "BEHAVES_AS=misconfigured";

class DrawnStack {
 public:
  // `script` gets the behaviour of each image, and must outlive this object.
  DrawnStack(Script& script, uint64_t seed);

  // Returns the file as it is; all its services work.
  StackRelease file() const;
  // Makes up to three edits, and returns the file. With `has_fault`, one service of the result does not
  // work, and the next file has its correction.
  StackRelease edit(bool has_fault);

  bool is_faulty(const ServiceSpec& spec) const;
  // Returns true if the service ends when it has done its work.
  static bool is_step(const ServiceSpec& spec) { return spec.name.starts_with("step"); }
  uint64_t newest_version() const { return counter_; }

 private:
  enum class Kind { kWeb, kDatabase, kAgent, kStep, kJob };
  struct Entry {
    Kind kind = Kind::kWeb;
    std::string name;
    std::string program;
    uint64_t version = 0;
    std::string setting;
    std::string volume;  // Empty: it has none. A step shares that of a database.
    bool is_mirrored = false;
    uint16_t port = 0;
    uint64_t replicas = 1;
    bool starts_first = false;
    FailureAction failure_action = FailureAction::kRollback;
    std::set<std::string> needs;  // The programs of entries before this one.

    bool is_step() const { return kind == Kind::kStep || kind == Kind::kJob; }
    std::string image() const { return program + ":" + std::to_string(version); }
  };

  Entry& pick() { return entries_[prng_.below(entries_.size())]; }
  void add();
  void give_name(Entry& entry);
  void upgrade(Entry& entry);
  void edit_one();
  ServiceSpec spec_of(const Entry& entry) const;

  Script& script_;
  Prng prng_;
  uint64_t counter_ = 0;        // It makes names and versions unique.
  std::vector<Entry> entries_;  // In start order; never empty.
  std::set<std::string> faulty_images_;
};

}  // namespace es::sim
