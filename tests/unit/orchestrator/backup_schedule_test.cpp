// When a scheduled backup is due, tried again and overdue, and what its commands accept.

#include <doctest.h>

#include <functional>

#include "core/orchestrator/commands/command.h"
#include "core/wire/codec.h"

namespace es::orchestrator {
namespace {

constexpr WallTime kBackupMidnight{seconds(1'798'761'600).ns};  // 2027-01-01

struct BackupRig {
  BackupRig() {
    Cluster cluster;
    cluster.id = ClusterId{{1, 1}};
    draft.put(cluster);
    node.id = command.spec->node = NodeId{{2, 2}};
    node.feature_level = kFeatureLevel;
    draft.put(node);
  }

  Status run(const Command& one, Duration after_midnight = {}) {
    size_t state_bytes = 0;
    ES_CHECK(execute(one, draft, {liveness, kBackupMidnight + after_midnight, prng, state_bytes}));
    return {};
  }
  void record(Duration after_midnight, const std::string& error = {}) {
    const BackupRun ended{.duration = minutes(10), .error = error};
    REQUIRE(run(RecordBackup{schedule().revision, ended}, after_midnight).ok());
  }
  BackupSchedule schedule() const { return *draft.cluster()->backup; }
  // Both times are since the midnight.
  Duration next_attempt(Duration now) const {
    return *schedule().next_attempt_at(kBackupMidnight + now) - kBackupMidnight;
  }

  state::Tables tables;
  state::Draft draft{tables};
  state::Liveness liveness;
  Prng prng{1};
  Node node;
  SetBackupSchedule command{BackupSpec{.schedule = "0 3 * * *", .directory = "/media/usb"},
                            "twelve bytes"};
};

TEST_CASE("backup schedule: what is refused") {
  struct Case {
    const char* message;
    std::function<void(SetBackupSchedule&)> edit;
  };
  const Case cases[] = {
      {"needs times", [](auto& set) { set.spec->schedule = "manual"; }},
      {"Mars", [](auto& set) { set.spec->time_zone = "Mars/Olympus"; }},
      {"absolute", [](auto& set) { set.spec->directory = "usb"; }},
      {"one line", [](auto& set) { set.spec->directory = std::string("/a\0b", 4); }},
      {"to keep", [](auto& set) { set.spec->keep = 0; }},
      {"to keep", [](auto& set) { set.spec->keep = kMaxKeptBackups + 1; }},
      {"with --no-volumes",
       [](auto& set) {
         set.spec->has_volumes = false;
         set.spec->has_bind_volumes = true;
       }},
      {"passphrase", [](auto& set) { set.passphrase.pop_back(); }},
      {"passphrase", [](auto& set) { set.passphrase.resize(1'025); }},
      {"not found", [](auto& set) { set.spec->node = {}; }},
      {"no backups are scheduled", [](auto& set) { set.spec.reset(); }}};
  for (const Case& one : cases) {
    CAPTURE(one.message);
    BackupRig rig;
    one.edit(rig.command);
    const Status set = rig.run(rig.command);
    REQUIRE_FALSE(set.ok());
    CHECK(set.error().message.find(one.message) != std::string::npos);
    CHECK_FALSE(rig.draft.cluster()->backup);
  }
}

TEST_CASE("backup schedule: during a restore, it can only be removed") {
  BackupRig rig;
  REQUIRE(rig.run(rig.command).ok());
  Cluster cluster = *rig.draft.cluster();
  cluster.is_restoring = true;
  rig.draft.put(cluster);
  CHECK_FALSE(rig.run(rig.command).ok());
  CHECK_FALSE(rig.run(RequestBackup{}).ok());
  CHECK(rig.run(SetBackupSchedule{}).ok());
}

TEST_CASE("backup schedule: due times and wrong clocks") {
  BackupRig rig;
  REQUIRE(rig.run(rig.command).ok());
  CHECK(rig.next_attempt(minutes(1)) == minutes(1));
  CHECK(rig.schedule().next_attempt_at(WallTime{1}) == WallTime{1});
  rig.record(hours(4));
  struct Case {
    const char* name;
    Duration now;
    Duration attempt;
    bool is_overdue;
  };
  const Case cases[] = {{"the next day", hours(5), hours(27), false},
                        {"it may still run", hours(28) + minutes(20), hours(27), false},
                        {"it should have ended", hours(28) + minutes(21), hours(27), true},
                        {"many times were missed", hours(500), hours(27), true},
                        {"the clock went back a little", hours(2), hours(27), false},
                        {"the clock went back far", hours(-500), hours(-500), false}};
  for (const Case& one : cases) {
    CAPTURE(one.name);
    CHECK(rig.next_attempt(one.now) == one.attempt);
    CHECK(rig.schedule().overdue_by(kBackupMidnight + one.now).has_value() == one.is_overdue);
  }
  CHECK_FALSE(rig.schedule().next_attempt_at(WallTime{1}));
  rig.record(hours(500));
  CHECK(rig.next_attempt(hours(500)) == hours(21 * 24 + 3));
}

TEST_CASE("backup schedule: three retries for each due time") {
  BackupRig rig;
  REQUIRE(rig.run(rig.command).ok());
  rig.record({});
  for (const Duration due : {hours(3), hours(27)}) {
    Duration now = due;
    for (const Duration backoff : {minutes(1), minutes(15), hours(2)}) {
      rig.record(now, "no disk");
      CHECK(rig.next_attempt(now) == now + backoff);
      now = now + backoff;
    }
    rig.record(now, "no disk");
    CHECK(rig.next_attempt(now) == due + hours(24));
  }
  CHECK(rig.schedule().last_success->ended_at == kBackupMidnight);
}

TEST_CASE("backup schedule: a run counts once, and only for the schedule with which it began") {
  BackupRig rig;
  REQUIRE(rig.run(rig.command).ok());
  const RecordBackup stale{rig.schedule().revision, {}};
  REQUIRE(rig.run(RequestBackup{}).ok());
  CHECK(rig.schedule().revision == stale.revision);  // the run that is under way serves both
  REQUIRE(rig.run(rig.command).ok());
  REQUIRE(rig.run(stale).ok());
  CHECK(rig.schedule().is_requested);
  CHECK_FALSE(rig.schedule().last_run);
  REQUIRE(rig.run(SetBackupSchedule{}).ok());
  REQUIRE(rig.run(stale).ok());
  CHECK_FALSE(rig.draft.cluster()->backup);
}

}  // namespace
}  // namespace es::orchestrator
