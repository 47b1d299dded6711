// The commands of the cluster grammar for a channel whose bundles the boards' own updaters fetch.

#include "tests/scenario/cluster_scenario.h"
#include "tests/scenario/cluster_spec.h"

namespace es::scenario {

namespace {

Result<sim::LinkState> take_link_state(Line& line) {
  using enum sim::LinkState;
  ES_TRY(const std::string word, line.word("up, down, slow or hangs"));
  const std::map<std::string, sim::LinkState> states{
      {"up", kUp}, {"down", kDown}, {"slow", kSlow}, {"hangs", kHangs}};
  if (!states.contains(word)) return invalid("'" + word + "' is none of up, down, slow and hangs");
  return states.at(word);
}

Result<sim::Program> bundled_program(const std::string& conduct, uint64_t sequence) {
  sim::Program program{.version = "v" + std::to_string(sequence), .number = sequence};
  if (conduct == "crashes")
    program.conduct = sim::Program::Conduct::kCrashes;
  else if (conduct == "lacks-channel")
    program.can_use_channel = false;
  else if (conduct != "works")
    return invalid("'" + conduct + "' is none of works, crashes and lacks-channel");
  return program;
}

}  // namespace

Result<sim::UpdaterWorld*> ClusterScenario::updater_world() {
  if (!updaters_) return invalid("this needs a 'publish' before it");
  return &updaters_->world();
}

Status ClusterScenario::publish(Line& line) {
  ES_TRY(const std::string series, line.word("a series"));
  ES_TRY(const std::string number, line.word("a sequence"));
  ES_TRY(const uint64_t sequence, parse_number(number));
  sim::PublishedBundle bundle{bundle_numbered(sequence), line.options("url")};
  ES_TRY(const auto key_list, line.option("key-list"));
  ES_TRY(bundle.id.key_list, parse_number(key_list.value_or("0")));
  ES_TRY(const auto window, line.option("window"));
  bundle.window = window.value_or("");
  for (const std::string& conduct : line.options("program")) {
    ES_TRY(bundle.program, bundled_program(conduct, sequence));
  }
  if (files_.contains(series)) bundle.stack = files_.at(series);
  const auto file = std::make_shared<sim::PublishedBundle>(std::move(bundle));
  ES_CHECK(world_.tables());
  if (!updaters_) updaters_.emplace(sim::UpdaterWorld{world_.cluster(), series});
  sim::UpdaterWorld& world = updaters_->world();
  if (world.series != series) return invalid("a scenario can publish only one series");
  ES_TRY(const auto stick, line.option("stick"));
  ES_TRY(const auto servers, line.option("at"));
  if (stick) {
    ES_TRY(const sim::Board* const board, world_.board(*stick));
    world.servers.sticks[board->index()] = file;
  }
  for (const std::string& url : split(servers.value_or(stick ? "" : sim::kCardsServer), ','))
    world.servers.by_url[url].file = {file};
  return line.finish();
}

Status ClusterScenario::server(Line& line) {
  ES_TRY(sim::UpdaterWorld* const world, updater_world());
  ES_TRY(const std::string url, line.word("a server"));
  ES_TRY(world->servers.by_url[url].state, take_link_state(line));
  return line.finish();
}

Status ClusterScenario::update_now(Line& line) {
  ES_CHECK(updater_world());
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(const sim::Board* const board, world_.board(name));
  updaters_->of(*board).begin_run(updater::Trigger::kTimer);
  return line.finish();
}

Status ClusterScenario::uplink(Line& line) {
  ES_TRY(sim::UpdaterWorld* const world, updater_world());
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(const sim::Board* const board, world_.board(name));
  ES_TRY(world->servers.uplinks[board->index()], take_link_state(line));
  return line.finish();
}

}  // namespace es::scenario
