#include "tests/scenario/cluster_scenario.h"

#include <array>
#include <cstdio>
#include <memory>

#include "core/base/text.h"
#include "core/orchestrator/peaks.h"
#include "tests/scenario/cluster_spec.h"
#include "tests/scenario/cluster_values.h"

namespace es::scenario {

using orchestrator::Command;

Verdict run_cluster_file(const std::string& path) {
  const auto scenario = std::make_shared<ClusterScenario>();
  return run_file(path, [scenario](Line& line) { return scenario->run(line); });
}

Status ClusterScenario::run(Line& line) {
  struct Handler {
    std::string_view command;
    Status (ClusterScenario::*handle)(Line&);
  };
  constexpr std::array kHandlers = {
      Handler{"managers", &ClusterScenario::managers},
      Handler{"node", &ClusterScenario::node},
      Handler{"service", &ClusterScenario::service},
      Handler{"update", &ClusterScenario::update},
      Handler{"network", &ClusterScenario::network},
      Handler{"remove-network", &ClusterScenario::remove_network},
      Handler{"scale", &ClusterScenario::scale},
      Handler{"rollback", &ClusterScenario::rollback},
      Handler{"remove", &ClusterScenario::remove},
      Handler{"force-update", &ClusterScenario::force_update},
      Handler{"set", &ClusterScenario::set},
      Handler{"remove-node", &ClusterScenario::remove_node},
      Handler{"cluster", &ClusterScenario::cluster},
      Handler{"ask", &ClusterScenario::ask},
      Handler{"join-token", &ClusterScenario::join_token},
      Handler{"join", &ClusterScenario::join},
      Handler{"message", &ClusterScenario::message},
      Handler{"runtime", &ClusterScenario::runtime},
      Handler{"image", &ClusterScenario::image},
      Handler{"sender", &ClusterScenario::sender},
      Handler{"volume", &ClusterScenario::volume},
      Handler{"device", &ClusterScenario::device},
      Handler{"abandon", &ClusterScenario::abandon},
      Handler{"rebalance", &ClusterScenario::rebalance},
      Handler{"run-job", &ClusterScenario::run_job},
      Handler{"compose", &ClusterScenario::compose},
      Handler{"stack", &ClusterScenario::stack},
      Handler{"shutdown", &ClusterScenario::shutdown},
      Handler{"unplug", &ClusterScenario::unplug},
      Handler{"down", &ClusterScenario::down},
      Handler{"up", &ClusterScenario::up},
      Handler{"reboot", &ClusterScenario::reboot},
      Handler{"cut", &ClusterScenario::cut},
      Handler{"slow", &ClusterScenario::slow},
      Handler{"queue", &ClusterScenario::queue},
      Handler{"watch", &ClusterScenario::watch},
      Handler{"black-hole", &ClusterScenario::black_hole},
      Handler{"heal", &ClusterScenario::heal},
      Handler{"readdress", &ClusterScenario::readdress},
      Handler{"clock", &ClusterScenario::clock},
      Handler{"gossip-blocked", &ClusterScenario::gossip_blocked},
      Handler{"data-path", &ClusterScenario::data_path},
      Handler{"host-changed", &ClusterScenario::host_changed},
      Handler{"foreign-host", &ClusterScenario::foreign_host},
      Handler{"lan-link", &ClusterScenario::lan_link},
      Handler{"check-paths", &ClusterScenario::check_paths},
      Handler{"restart", &ClusterScenario::restart},
      Handler{"kill-daemon", &ClusterScenario::restart},
      Handler{"disk", &ClusterScenario::disk},
      Handler{"card", &ClusterScenario::card},
      Handler{"unfence", &ClusterScenario::unfence_board},
      Handler{"hostname", &ClusterScenario::rename_board},
      Handler{"copy", &ClusterScenario::copy},
      Handler{"force-new-cluster", &ClusterScenario::force_new_cluster},
      Handler{"channel", &ClusterScenario::channel},
      Handler{"publish", &ClusterScenario::publish},
      Handler{"server", &ClusterScenario::server},
      Handler{"update-now", &ClusterScenario::update_now},
      Handler{"uplink", &ClusterScenario::uplink},
      Handler{"upgrade", &ClusterScenario::upgrade},
      Handler{"announce-reboot", &ClusterScenario::announce_reboot},
      Handler{"node-reboot", &ClusterScenario::node_reboot},
      Handler{"backup", &ClusterScenario::backup},
      Handler{"restore", &ClusterScenario::restore},
      Handler{"kill", &ClusterScenario::kill},
      Handler{"leader-down", &ClusterScenario::leader_down},
      Handler{"manager-up", &ClusterScenario::manager_up},
      Handler{"run", &ClusterScenario::run_time},
      Handler{"mark", &ClusterScenario::mark},
      Handler{"show-placement", &ClusterScenario::show_placement},
      Handler{"peaks", &ClusterScenario::record_peaks},
      Handler{"expect", &ClusterScenario::expect},
      Handler{"expect-sound", &ClusterScenario::expect_sound},
  };
  for (const Handler& handler : kHandlers) {
    if (handler.command == line.command()) return (this->*handler.handle)(line);
  }
  return invalid("there is no command '" + line.command() + "'");
}

Result<bool> ClusterScenario::take_refusal(Line& line) {
  ES_TRY(const auto expected, line.option("expect"));
  if (expected && *expected != "refused")
    return invalid("'expect=" + *expected + "' is not 'expect=refused'");
  return expected.has_value();
}

Status ClusterScenario::check_outcome(bool refusal, const Status& outcome) {
  if (refusal)
    return outcome.ok() ? invalid("expected it to be refused, saw it accepted") : Status();
  return outcome.ok() ? Status()
                      : invalid("expected it to be accepted, saw: " + outcome.error().message);
}

Status ClusterScenario::submit_command(Line& line, const std::function<Result<Command>()>& make) {
  ES_TRY(const bool refusal, take_refusal(line));
  ES_CHECK(line.finish());
  // An invalid line is an error in the scenario, not a refusal by the cluster. But kPrecondition is
  // a refusal: the command line would refuse the command, too.
  const Result<Command> first = make();
  if (!first.ok() && first.error().code != Errc::kPrecondition) return first.error();
  if (asked_ != nullptr && refusal)
    return invalid("'ask' does not wait for the result; check it with 'expect answers'");
  if (asked_ != nullptr && first.ok()) {
    world_.ask(*asked_, *first);
    return {};
  }
  return check_outcome(refusal, first.ok() ? world_.command(make) : Status(first.error()));
}

Status ClusterScenario::managers(Line& line) {
  ES_TRY(const std::string text, line.word("how many"));
  ES_TRY(const uint64_t count, parse_number(text));
  ES_TRY(const auto tasks, line.option("tasks"));
  ES_TRY(const bool run_tasks, parse_switch(tasks.value_or("no"), "yes", "no"));
  ES_CHECK(line.finish());
  return world_.set_managers(count,
                             run_tasks ? Resources{4'000'000'000, 1 << 30, 0, {}} : Resources());
}

Status ClusterScenario::node(Line& line) {
  ES_TRY(const std::string name, line.word("a name"));
  ES_TRY(const NodeDescription description, take_description(line));
  NodeSpec spec;
  ES_CHECK(take_node_options(line, spec));
  ES_TRY(const auto ip, line.option("ip"));
  ES_TRY(const auto state, line.option("state"));
  if (state && *state != "down" && *state != "ready")
    return invalid("'state=" + *state + "' is neither down nor ready");
  ES_TRY(const std::string secret, take_token(line, spec.role));
  ES_TRY(const bool refusal, take_refusal(line));
  ES_CHECK(line.finish());
  return check_join_outcome(refusal, world_.add_node(name, description, spec, ip.value_or(""),
                                                     state.value_or("ready") == "ready", secret));
}

Status ClusterScenario::service(Line& line) {
  ServiceSpec spec;
  ES_TRY(spec.name, line.word("a name"));
  spec.task.own().container.image = "v1";
  spec.mode.replicated = ReplicatedMode{1};
  ES_CHECK(take_service_options(line, spec));
  return submit_command(line, [&]() -> Result<Command> {
    ServiceSpec found = spec;
    ES_CHECK(world_.find_networks(found));
    return Command(orchestrator::CreateService{std::move(found)});
  });
}

Status ClusterScenario::change_service(Line& line, const std::string& name,
                                       const std::function<Status(ServiceSpec&)>& edit) {
  // Try the options once to check the line. Then each attempt parses them again.
  ES_TRY(const state::Ref<Service> known, world_.service(name));
  ServiceSpec tried = known->spec;
  const Line as_given = line;
  if (const Status edited = edit(tried); !edited.ok() && edited.error().code != Errc::kPrecondition)
    return edited;
  return submit_command(line, [&, as_given]() -> Result<Command> {
    ES_TRY(const state::Ref<Service> current, world_.service(name));
    ServiceSpec spec = current->spec;
    line = as_given;
    ES_CHECK(edit(spec));
    ES_CHECK(world_.find_networks(spec));
    return Command(
        orchestrator::UpdateService{current->id, current->meta.version, std::move(spec)});
  });
}

Status ClusterScenario::update(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  return change_service(line, name,
                        [&](ServiceSpec& spec) { return take_service_options(line, spec); });
}

Status ClusterScenario::scale(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  ES_TRY(const std::string text, line.word("a number of replicas"));
  ES_TRY(const uint64_t replicas, parse_number(text));
  return change_service(line, name, [replicas](ServiceSpec& spec) -> Status {
    if (spec.mode.replicated_job) {
      spec.mode.replicated_job->total_completions = replicas;
      return {};
    }
    if (!spec.mode.replicated)
      return Error{Errc::kPrecondition,
                   "scale can only be used with replicated or replicated-job mode"};
    spec.mode.replicated->replicas = replicas;
    return {};
  });
}

Status ClusterScenario::force_update(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  return change_service(line, name, [](ServiceSpec& spec) -> Status {
    ++spec.task.own().force_update;
    return {};
  });
}

Status ClusterScenario::rollback(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  return submit_command(line, [&]() -> Result<Command> {
    ES_TRY(const state::Ref<Service> current, world_.service(name));
    return Command(orchestrator::UpdateService{current->id, current->meta.version, {}, true});
  });
}

Status ClusterScenario::remove(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  return submit_command(line, [&]() -> Result<Command> {
    ES_TRY(const state::Ref<Service> current, world_.service(name));
    return Command(orchestrator::RemoveService{current->id});
  });
}

Status ClusterScenario::set(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(const state::Ref<Node> known, world_.node(name));
  const Line as_given = line;
  NodeSpec tried = known->spec;
  ES_CHECK(take_node_options(line, tried));
  return submit_command(line, [&, as_given]() -> Result<Command> {
    ES_TRY(const state::Ref<Node> current, world_.node(name));
    NodeSpec spec = current->spec;
    Line options = as_given;
    ES_CHECK(take_node_options(options, spec));
    return Command(orchestrator::UpdateNode{current->id, current->meta.version, std::move(spec)});
  });
}

Status ClusterScenario::remove_node(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  const auto flag = line.optional_word();
  if (flag && *flag != "force") return invalid("'" + *flag + "' is not 'force'");
  return submit_command(line, [&]() -> Result<Command> {
    ES_TRY(const state::Ref<Node> current, world_.node(name));
    return Command(orchestrator::RemoveNode{current->id, flag.has_value()});
  });
}

Status ClusterScenario::cluster(Line& line) {
  ES_TRY(const auto history, line.option("history"));
  const auto labels = line.options_below("label.");
  if (!history && labels.empty()) return invalid("'cluster' needs history= or label.KEY=");
  ES_TRY(const uint64_t kept, parse_number(history.value_or("0")));
  return submit_command(line, [&, kept]() -> Result<Command> {
    ES_TRY(const state::Tables* known, world_.tables());
    ClusterSpec spec = known->cluster()->spec;
    if (history) spec.task_history = static_cast<int64_t>(kept);
    for (const auto& [key, value] : labels) spec.labels[key] = value;
    return Command(
        orchestrator::UpdateCluster{known->cluster()->meta.version, std::move(spec), {}});
  });
}

Status ClusterScenario::volume(Line& line) {
  ES_TRY(const std::string verb, line.word("create, rm, move, promote or update"));
  ES_TRY(const std::string name, line.word("a volume"));
  ES_TRY(const auto node, line.option("node"));
  if (verb == "move" || verb == "promote" || verb == "update") {
    ES_TRY(const auto value, line.option(verb == "move" ? "to" : "mirror"));
    ES_TRY(const auto failover, line.option("failover"));
    return submit_command(line, [&]() -> Result<Command> {
      if (verb == "promote") return Command(orchestrator::PromoteVolume{name, node.value_or("")});
      if (verb == "move")
        return Command(orchestrator::MoveVolume{name, value.value_or(""), node.value_or("")});
      if (failover) return Command(orchestrator::UpdateVolume{name, {{kFailoverLabel, *failover}}});
      return Command(orchestrator::UpdateVolume{name, {{kMirrorLabel, value.value_or("")}}});
    });
  }
  if (verb == "accept-loss" || verb == "restore" || verb == "discard") {
    ES_TRY(const auto from, line.option("from"));
    Labels replacements;
    if (from) {
      const auto names = split_nonempty(name, ',');
      const auto sources = split_nonempty(*from, ',');
      if (names.size() != sources.size()) return invalid("from= needs a source for each volume");
      for (size_t i = 0; i < names.size(); ++i) replacements[std::string(names[i])] = sources[i];
    }
    return submit_command(line, [&]() -> Result<Command> {
      return Command(orchestrator::UpdateVolume{
          name, {}, false, false, verb == "accept-loss", replacements, verb == "discard"});
    });
  }
  if (!node) return invalid("'volume' needs node=");
  ES_TRY(const auto original_name, line.option("copy-of"));
  Volume created{name, {}, {}};
  if (original_name) created.set_aside = SetAside{SetAsideReason::kRestored, *original_name};
  ES_TRY(sim::Board * board, world_.board(*node));
  ES_CHECK(line.finish());
  BoardDescription state;
  state.lacks_room = name == "low";
  if (verb == "disk" && (state.lacks_room || from_string(name, state.disk_fault)))
    board->report_board(state);
  else if (verb == "newer-mirror")
    board->mirrors().set_newer(name);
  else if (verb == "proven-damage" || verb == "other-damage")
    board->mirrors().set_owner_damaged(name, verb == "proven-damage");
  else if (verb == "write")
    board->mirrors().write(name);
  else if (verb == "create")
    board->runtime().create_volume(created);
  else if (verb == "rm")
    board->runtime().remove_volume(name);
  else if (verb == "no-space" || verb == "space")
    board->mirrors().set_full(verb == "no-space");
  else if (verb == "unfence")
    board->handle(node::LeaseWaived{name});
  else
    return invalid(
        "'" + verb +
        "' is none of create, rm, move, promote, update, failover-off, no-space and space");
  return {};
}

Status ClusterScenario::device(Line& line) {
  ES_TRY(const std::string verb, line.word("add or rm"));
  ES_TRY(const std::string path, line.word("a device"));
  ES_TRY(const auto node, line.option("node"));
  if (!node) return invalid("'device' needs node=");
  ES_TRY(sim::Board * board, world_.board(*node));
  if (verb == "add")
    board->change_devices().plug(path, line.options("alias"));
  else if (verb == "rm")
    board->change_devices().remove(path);
  else
    return invalid("'" + verb + "' is neither add nor rm");
  return line.finish();
}

Status ClusterScenario::abandon(Line& line) {
  ES_TRY(const std::string name, line.word("a volume"));
  ES_TRY(const auto node, line.option("node"));
  return submit_command(line, [&]() -> Result<Command> {
    return Command(orchestrator::AbandonVolume{name, node.value_or("")});
  });
}

Status ClusterScenario::rebalance(Line& line) {
  const auto name = line.optional_word();
  return submit_command(line, [&]() -> Result<Command> {
    if (!name) return Command(orchestrator::RebalanceService{});
    ES_TRY(const state::Ref<Service> current, world_.service(*name));
    return Command(orchestrator::RebalanceService{current->id});
  });
}

Status ClusterScenario::run_job(Line& line) {
  ES_TRY(const std::string name, line.word("a job"));
  return submit_command(line, [&]() -> Result<Command> {
    ES_TRY(const state::Ref<Service> current, world_.service(name));
    return Command(orchestrator::RunJob{current->id});
  });
}

// Sends the inner command to one daemon, or to several in turn, and does not wait.
Status ClusterScenario::ask(Line& line) {
  ES_TRY(const auto at, line.option("at"));
  ES_TRY(const auto times, line.option("times"));
  ES_TRY(const uint64_t count, parse_number(times.value_or("1")));
  ES_TRY(const Line inner, line.inner());
  if (inner.command() == "ask") return invalid("'ask' cannot be nested");
  const std::vector<std::string> names = split(at.value_or("manager/1"), ',');
  for (uint64_t i = 0; i < count; ++i) {
    ES_TRY(asked_, world_.board(names[i % names.size()]));
    Line one = times ? inner.numbered(i + 1) : inner;
    const Status sent = run(one);
    asked_ = nullptr;
    ES_CHECK(sent);
  }
  return {};
}

Status ClusterScenario::runtime(Line& line) {
  ES_TRY(const auto image, line.option("image"));
  if (!image) return invalid("'runtime' needs image=");
  sim::Behaviour behaviour;
  ES_TRY(const auto starts, line.option("starts"));
  if (starts && *starts == "never") {
    behaviour.starts_after.reset();
  } else if (starts) {
    ES_TRY(behaviour.starts_after, parse_duration(*starts));
  }
  ES_CHECK(take_outcome(line, behaviour));
  ES_TRY(const auto stops, line.option("stops"));
  if (stops) {
    ES_TRY(behaviour.stops_after, parse_duration(*stops));
  }
  ES_TRY(const auto rejects, line.option("rejects"));
  behaviour.rejects = rejects.value_or("");
  behaviour.is_unreachable = rejects == "unreachable";
  ES_TRY(const auto every, line.option("every"));
  if (every) {
    ES_TRY(behaviour.every, parse_number(*every));
    if (behaviour.every == 0) return invalid("'every=0' would be no task at all");
  }
  ES_CHECK(line.finish());
  world_.script().by_image[*image] = behaviour;
  world_.script().prepared[*image] = 0;
  return {};
}

Status ClusterScenario::kill(Line& line) {
  ES_TRY(const std::string which, line.word("a task, as web.1 or its id"));
  ES_TRY(const auto text, line.option("code"));
  ES_TRY(const uint64_t code, parse_number(text.value_or("137")));
  ES_CHECK(line.finish());
  if (const auto id = TaskId::parse(which))
    return world_.kill_container(*id, static_cast<int64_t>(code));
  ES_TRY(const auto tasks, world_.tasks_of_slot(which));
  for (const state::Ref<Task>& task : tasks) {
    if (task->status.state == TaskState::kRunning)
      return world_.kill_container(task->id, static_cast<int64_t>(code));
  }
  return invalid("nothing runs in " + which);
}

Status ClusterScenario::leader_down(Line& line) {
  ES_CHECK(line.finish());
  return world_.take_leader_down();
}

Status ClusterScenario::manager_up(Line& line) {
  ES_CHECK(line.finish());
  world_.bring_managers_up();
  return {};
}

Status ClusterScenario::run_time(Line& line) {
  ES_TRY(const std::string text, line.word("a duration"));
  ES_TRY(const Duration time, parse_duration(text));
  ES_CHECK(line.finish());
  world_.run(time);
  return {};
}

Status ClusterScenario::show_placement(Line& line) {
  ES_CHECK(line.finish());
  ES_TRY(const state::Tables* const tables, world_.tables());
  std::string text = "placement";
  for (const auto& [id, task] : tables->rows<Task>()) {
    if (task->desired_state != TaskState::kRunning || !is_serving(task->status)) continue;
    text += " " + task->service_name + "." + std::to_string(task->slot) + "," +
            world_.node_name(task->node_id) + "," + task->spec->container.image;
  }
  std::puts(text.c_str());
  return {};
}

Status ClusterScenario::record_peaks(Line& line) {
  ES_TRY(const state::Tables* const tables, world_.tables());
  orchestrator::RecordPeaks command;
  for (const auto& [id, service] : tables->rows<Service>()) {
    ES_TRY(const auto size, line.option(service->spec.name));
    if (!size) continue;
    ES_TRY(const int64_t bytes, parse_size(*size));
    command.peaks.push_back({id, bytes, 0, orchestrator::build_of(*service->spec.task)});
  }
  ES_CHECK(line.finish());
  return check_outcome(false, world_.command([&]() -> Result<orchestrator::Command> {
    return orchestrator::Command(command);
  }));
}

Status ClusterScenario::mark(Line& line) {
  ES_CHECK(line.finish());
  world_.mark();
  return {};
}

}  // namespace es::scenario
