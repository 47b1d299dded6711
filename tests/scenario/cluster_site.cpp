// ClusterScenario: the commands that can lose a whole site: upgrade, backup and restore.

#include "tests/scenario/cluster_scenario.h"
#include "tests/scenario/cluster_spec.h"
#include "tests/scenario/cluster_values.h"

namespace es::scenario {

namespace {

Result<sim::Program> take_program(Line& line, std::string version) {
  sim::Program program{std::move(version)};
  ES_TRY(const auto level, line.option("level"));
  if (level && *level != "next") return invalid("'level=" + *level + "' is not 'level=next'");
  if (level) ++program.feature_level;
  const std::string conduct = line.optional_word().value_or("works");
  if (conduct == "crashes")
    program.conduct = sim::Program::Conduct::kCrashes;
  else if (conduct == "hangs")
    program.conduct = sim::Program::Conduct::kHangs;
  else if (conduct != "works")
    return invalid("'" + conduct + "' is none of works, crashes and hangs");
  return program;
}

}  // namespace

Status ClusterScenario::upgrade(Line& line) {
  ES_TRY(const std::string version, line.word("a version, or 'rollback'"));
  orchestrator::StartUpgrade command{"", "", true};
  if (version != "rollback") {
    ES_TRY(const sim::Program program, take_program(line, version));
    ES_CHECK(world_.tables());
    sim::Board* const leader = world_.cluster().leader();
    if (leader == nullptr) return invalid("nobody leads");
    command = world_.cluster().upgrades().upload(*leader, program);
  }
  return submit_command(line, [&] { return orchestrator::Command(command); });
}

BundleId ClusterScenario::bundle_numbered(uint64_t sequence) {
  const std::string number = std::to_string(sequence);
  return {sequence, "sha256:" + std::string(64 - number.size(), 'b') + number};
}

Status ClusterScenario::channel(Line& line) {
  UpdateChannel command;
  ES_TRY(command.name, line.word("a series"));
  ES_TRY(const std::string action, line.word("an action"));
  const auto actions = enum_names(ChannelAction());
  const auto known =
      std::ranges::find_if(actions, [&](const auto& one) { return one.name == action; });
  if (known == actions.end()) return invalid("'" + action + "' is no action of a channel");
  command.action = known->value;
  ES_TRY(const uint64_t sequence, parse_number(line.optional_word().value_or("0")));
  command.bundle = bundle_numbered(sequence);
  ES_CHECK(world_.tables());
  ES_TRY(const auto on, line.option("on"));
  ES_TRY(sim::Board * manager, world_.board(on.value_or("manager/1")));
  command.node = manager->id();
  for (const std::string& name : line.options("overdue")) {
    ES_TRY(sim::Board * holder, world_.board(name));
    command.overdue = holder->id();
  }
  ES_TRY(const auto cause, line.option("cause"));
  command.cause = cause.value_or("");
  ES_TRY(const auto again, line.option("again"));
  ES_TRY(command.reapplies, parse_switch(again.value_or("no"), "yes", "no"));
  if (command.action == ChannelAction::kUpgrade) {
    ES_TRY(sim::Program program, take_program(line, "v" + std::to_string(sequence)));
    command.upgrade.contents = program.bundle = command.bundle.digest;
    world_.cluster().upgrades().upload(*manager, program);
  }
  return submit_command(line, [&] { return orchestrator::Command(command); });
}

Status ClusterScenario::announce_reboot(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_CHECK(line.finish());
  UpgradeReport report = board->description().upgrade;
  report.state = UpgradeState::kRunning;
  report.is_rebooting = true;
  board->report_upgrade(report);
  return {};
}

Status ClusterScenario::node_reboot(Line& line) {
  using enum sim::Board::RebootConduct;
  ES_TRY(const auto stays_off, line.option("stays-off"));
  ES_TRY(const auto fails, line.option("fails"));
  ES_CHECK(world_.tables());
  orchestrator::RebootNodes command;
  while (const auto name = line.optional_word()) {
    ES_TRY(sim::Board * board, world_.board(*name));
    board->set_reboot_conduct(name == stays_off ? kStaysOff : name == fails ? kFails : kReturns);
    command.nodes.push_back(board->id());
  }
  return submit_command(line, [&] { return orchestrator::Command(command); });
}

Status ClusterScenario::backup(Line& line) {
  ES_CHECK(line.finish());
  ES_CHECK(world_.tables());
  ES_TRY(backup_, sim::take_backup(world_.cluster()));
  return {};
}

Status ClusterScenario::restore(Line& line) {
  ES_TRY(const std::string name, line.word("a new board"));
  ES_TRY(const NodeDescription description, take_description(line));
  ES_TRY(const auto wait, line.option("wait"));
  ES_TRY(const Duration timeout, parse_duration(wait.value_or("60s")));
  ES_TRY(const bool refusal, take_refusal(line));
  ES_CHECK(line.finish());
  if (!backup_) return invalid("'restore' needs a 'backup' before it");
  return check_outcome(refusal,
                       sim::restore_backup(world_.cluster(), *backup_, name, description, timeout));
}

}  // namespace es::scenario
