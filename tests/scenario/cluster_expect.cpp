#include <algorithm>
#include <array>
#include <functional>
#include <set>

#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/release_view.h"
#include "core/orchestrator/slot.h"
#include "core/state/reservations.h"
#include "tests/scenario/cluster_scenario.h"
#include "tests/scenario/cluster_values.h"

namespace es::scenario {

namespace {

// Replaces the random suffix of a node's name with "ID".
std::string with_plain_suffix(const std::string& name, NodeId node) {
  const std::string suffix = "-" + node.to_string().substr(0, 4);
  return name.ends_with(suffix) ? name.substr(0, name.size() - suffix.size()) + "-ID" : name;
}

using state::Ref;
using Tasks = std::vector<Ref<Task>>;

bool is_wanted(const Task& task) { return task.desired_state <= TaskState::kComplete; }

bool runs(const Task& task) {
  return task.status.state == TaskState::kRunning && !is_interrupted(task.status) &&
         is_wanted(task);
}

uint64_t count(const Tasks& tasks, const std::function<bool(const Task&)>& matches) {
  return static_cast<uint64_t>(std::count_if(
      tasks.begin(), tasks.end(), [&](const Ref<Task>& task) { return matches(*task); }));
}

// Lists the tasks with their states and errors, for failure messages.
std::string listing(ClusterWorld& world, const Tasks& tasks) {
  constexpr size_t kMaxListed = 12;
  std::string text;
  for (size_t i = 0; i < tasks.size() && i < kMaxListed; ++i) {
    const Task& task = *tasks[i];
    text += (i == 0 ? "" : ", ") + task.service_name + "." + std::to_string(task.slot) + " " +
            std::string(to_string(task.status.state)) + "/" +
            std::string(to_string(task.desired_state)) + " on " + world.node_name(task.node_id);
    if (!task.status.err.empty()) text += " (" + task.status.err + ")";
  }
  if (tasks.size() > kMaxListed)
    text += ", and " + std::to_string(tasks.size() - kMaxListed) + " more";
  return tasks.empty() ? "no tasks" : text;
}

// Returns 0 for a removed node.
Result<uint64_t> running_on(ClusterWorld& world, const std::string& name, const Tasks& tasks) {
  const auto node = world.node(name);
  if (!node.ok()) {
    ES_CHECK(world.board(name));
    return 0;
  }
  return count(tasks,
               [id = (*node)->id](const Task& task) { return runs(task) && task.node_id == id; });
}

Status compare(const std::string& what, const std::string& expected, const std::string& seen) {
  if (expected == seen) return {};
  return invalid("expected " + what + "=" + expected + ", saw " + what + "=" + seen);
}

Status with_listing(Status status, ClusterWorld& world, const Tasks& tasks) {
  if (status.ok()) return status;
  return invalid(status.error().message + " [" + listing(world, tasks) + "]");
}

// Takes KEY=NUMBER out of the line, if it is there, and compares it.
Status expect_number(Line& line, const std::string& key, uint64_t seen) {
  ES_TRY(const auto text, line.option(key));
  if (!text) return {};
  ES_TRY(const uint64_t expected, parse_number(*text));
  return compare(key, std::to_string(expected), std::to_string(seen));
}

Status expect_name(Line& line, const std::string& key, const std::string& seen) {
  ES_TRY(const auto expected, line.option(key));
  return expected ? compare(key, *expected, seen) : Status();
}

// Accepts any part of the sentence. An empty text only matches an empty sentence.
Status expect_sentence(Line& line, const std::string& key, const std::string& seen) {
  ES_TRY(const auto expected, line.option(key));
  const bool matches =
      !expected || (expected->empty() ? seen.empty() : seen.find(*expected) != std::string::npos);
  return matches ? Status() : compare(key, *expected, seen);
}

template <NamedEnum E>
Status expect_enum(Line& line, const std::string& key, E seen) {
  ES_TRY(const auto text, line.option(key));
  if (!text) return {};
  E expected{};
  if (!from_string(*text, expected))
    return invalid("'" + key + "=" + *text + "' is not one of its values");
  return compare(key, *text, std::string(to_string(seen)));
}

std::string addresses_of(const Service& service) {
  std::vector<std::string> texts;
  for (const NetworkAddress& one : service.endpoint.vips) texts.push_back(ipv4_text(one.address));
  return list_text(texts);
}

std::string ports_text(const std::vector<PublishedPort>& ports) {
  std::vector<std::string> texts;
  for (const PublishedPort& port : ports) texts.push_back(std::to_string(port.published));
  return list_text(texts);
}

std::string update_name(const Service& service) {
  const bool none = !service.update_status || service.update_status->state == UpdateState::kNone;
  return none ? "none" : std::string(to_string(service.update_status->state));
}

}  // namespace

Status ClusterScenario::expect(Line& line) {
  struct Handler {
    std::string_view what;
    Status (ClusterScenario::*handle)(Line&);
  };
  constexpr std::array kHandlers = {
      Handler{"service", &ClusterScenario::expect_service},
      Handler{"release", &ClusterScenario::expect_release},
      Handler{"placement", &ClusterScenario::expect_placement},
      Handler{"spread", &ClusterScenario::expect_spread},
      Handler{"slots", &ClusterScenario::expect_slots},
      Handler{"task", &ClusterScenario::expect_task},
      Handler{"node", &ClusterScenario::expect_node},
      Handler{"network", &ClusterScenario::expect_network},
      Handler{"volume", &ClusterScenario::expect_volume},
      Handler{"image", &ClusterScenario::expect_image},
      Handler{"history", &ClusterScenario::expect_history},
      Handler{"moved", &ClusterScenario::expect_moved},
      Handler{"answers", &ClusterScenario::expect_answers},
      Handler{"board", &ClusterScenario::expect_board},
      Handler{"floating", &ClusterScenario::expect_floating},
      Handler{"reboot", &ClusterScenario::expect_reboot},
      Handler{"channel", &ClusterScenario::expect_channel},
      Handler{"upgrade", &ClusterScenario::expect_upgrade},
  };
  ES_TRY(const std::string what, line.word("what to look at"));
  for (const Handler& handler : kHandlers) {
    if (handler.what == what) return (this->*handler.handle)(line);
  }
  return invalid("'expect' does not know '" + what + "'");
}

Status ClusterScenario::expect_service(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  ES_TRY(const Ref<Service> service, world_.service_or_removed(name));
  const Tasks tasks = (*world_.tables())->tasks_of_service(service->id);
  const auto in_state = [&](TaskState state) {
    return count(tasks, [state](const Task& task) { return task.status.state == state; });
  };
  const auto check = [&]() -> Status {
    ES_CHECK(expect_number(line, "running", count(tasks, runs)));
    // Count slots, not tasks: during a start-first update two tasks in a slot should run.
    std::set<orchestrator::SlotKey> wanted;
    for (const Ref<Task>& task : tasks) {
      if (is_wanted(*task)) wanted.insert(orchestrator::slot_of(*service, *task));
    }
    ES_CHECK(expect_number(line, "desired", wanted.size()));
    ES_CHECK(expect_number(line, "pending", count(tasks, [](const Task& task) {
                             return task.status.state <= TaskState::kPending && is_wanted(task);
                           })));
    ES_CHECK(expect_number(line, "failed", in_state(TaskState::kFailed)));
    ES_CHECK(expect_number(line, "complete", in_state(TaskState::kComplete)));
    ES_CHECK(expect_number(line, "iteration",
                           service->job_status ? service->job_status->iteration.index : 0));
    ES_CHECK(expect_name(line, "update", update_name(*service)));
    const auto [fewest, most] = world_.serving_since_mark(name);
    ES_CHECK(expect_number(line, "fewest", fewest));
    ES_CHECK(expect_number(line, "most", most));
    ES_CHECK(expect_name(line, "addresses", addresses_of(*service)));
    ES_CHECK(expect_name(line, "ports", ports_text(service->endpoint.ports)));
    for (const auto& [image, text] : line.options_below("image.")) {
      ES_TRY(const uint64_t expected, parse_number(text));
      const uint64_t seen = count(tasks, [&image](const Task& task) {
        return runs(task) && task.spec->container.image == image;
      });
      ES_CHECK(compare("image." + image, std::to_string(expected), std::to_string(seen)));
    }
    return line.finish();
  };
  return with_listing(check(), world_, tasks);
}

Status ClusterScenario::expect_release(Line& line) {
  ES_TRY(const std::string stack, line.word("a stack"));
  ES_TRY(const state::Tables* tables, world_.tables());
  const state::Draft draft(*tables);
  const Releases releases = state::releases_of(draft, stack);
  StackRelease release = releases.empty() ? StackRelease() : *releases.back();
  const auto number = line.optional_word();
  for (const auto& one : releases) {
    if (number == std::to_string(one->number)) release = *one;
  }
  state::Liveness liveness;
  for (const auto& node : draft.nodes()) liveness.set(node->id, world_.node_state(node->id));
  std::set<std::string> services;
  for (const auto& one : orchestrator::services_of(draft, stack)) services.insert(one->spec.name);
  const auto check = [&]() -> Status {
    if (number) ES_CHECK(compare("number", *number, std::to_string(release.number)));
    ES_CHECK(expect_number(line, "number", release.number));
    ES_CHECK(expect_sentence(line, "cause", release.cause));
    ES_CHECK(expect_enum(line, "phase", release.phase));
    ES_CHECK(expect_enum(line, "trial", release.trial.state));
    for (const auto& [name, reason] : line.options_below("reason.")) {
      const auto index =
          std::ranges::find(release.services, name, &ServiceSpec::name) - release.services.begin();
      if (index == std::ssize(release.services))
        return invalid("the release has no service " + name);
      ES_CHECK(compare("reason." + name, reason,
                       std::string(to_string(release.plans.begin()[index].change))));
    }
    ES_CHECK(expect_sentence(line, "forward", release.forward_cause));
    ES_CHECK(expect_number(line, "restores", release.restored_number));
    ES_CHECK(expect_name(line, "kept", list_text(release.kept)));
    ES_CHECK(
        expect_name(line, "services", list_text(std::vector(services.begin(), services.end()))));
    ES_CHECK(expect_sentence(line, "waits",
                             orchestrator::ReleaseView(draft, liveness, release).wait_reason()));
    return line.finish();
  };
  return with_listing(check(), world_, draft.tasks());
}

Status ClusterScenario::expect_placement(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  ES_TRY(const Ref<Service> service, world_.service_or_removed(name));
  const Tasks tasks = (*world_.tables())->tasks_of_service(service->id);
  const auto check = [&]() -> Status {
    for (const auto& [node, text] : line.options_below("")) {
      ES_TRY(const uint64_t expected, parse_number(text));
      ES_TRY(const uint64_t seen, running_on(world_, node, tasks));
      ES_CHECK(compare(node, std::to_string(expected), std::to_string(seen)));
    }
    return line.finish();
  };
  return with_listing(check(), world_, tasks);
}

Status ClusterScenario::expect_spread(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  ES_TRY(const Ref<Service> service, world_.service_or_removed(name));
  const Tasks tasks = (*world_.tables())->tasks_of_service(service->id);
  ES_TRY(const auto nodes, line.option("nodes"));
  if (!nodes) return invalid("'expect spread' needs nodes=");
  ES_TRY(const auto min_text, line.option("min"));
  ES_TRY(const auto max_text, line.option("max"));
  const auto check = [&]() -> Status {
    uint64_t total = 0;
    for (const std::string& node_name : split(*nodes, ',')) {
      ES_TRY(const uint64_t seen, running_on(world_, node_name, tasks));
      total += seen;
      const std::string saw = ", saw " + std::to_string(seen) + " on " + node_name;
      if (min_text) {
        ES_TRY(const uint64_t min, parse_number(*min_text));
        if (seen < min) return invalid("expected at least " + *min_text + saw);
      }
      if (max_text) {
        ES_TRY(const uint64_t max, parse_number(*max_text));
        if (seen > max) return invalid("expected at most " + *max_text + saw);
      }
    }
    ES_CHECK(expect_number(line, "total", total));
    return line.finish();
  };
  return with_listing(check(), world_, tasks);
}

Status ClusterScenario::expect_slots(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  const std::string text = line.optional_word().value_or("");
  ES_CHECK(line.finish());
  ES_TRY(const std::vector<uint64_t> listed, parse_numbers(text));
  ES_TRY(const Ref<Service> service, world_.service_or_removed(name));
  const Tasks tasks = (*world_.tables())->tasks_of_service(service->id);
  std::set<uint64_t> slots;
  for (const Ref<Task>& task : tasks) {
    if (task->desired_state == orchestrator::working_state(*service)) slots.insert(task->slot);
  }
  if (slots == std::set<uint64_t>(listed.begin(), listed.end())) return {};
  const std::string seen = list_text(std::vector<uint64_t>(slots.begin(), slots.end()));
  return with_listing(invalid("expected slots " + text + ", saw " + seen), world_, tasks);
}

Status ClusterScenario::expect_task(Line& line) {
  ES_TRY(const std::string slot_name, line.word("a task, as web.1 or web@n1"));
  ES_TRY(const Tasks tasks, world_.tasks_of_slot(slot_name));
  if (tasks.empty()) return invalid("there is no task in " + slot_name);
  const Task& task = *tasks.front();
  std::vector<std::string> addresses;
  for (const NetworkAddress& one : task.addresses) addresses.push_back(ipv4_text(one.address));
  const auto check = [&]() -> Status {
    ES_CHECK(expect_name(line, "addresses", list_text(addresses)));
    ES_CHECK(expect_name(line, "ports", ports_text(task.host_ports)));
    ES_CHECK(expect_enum(line, "state", task.status.state));
    ES_CHECK(expect_enum(line, "desired", task.desired_state));
    ES_CHECK(expect_name(line, "node", world_.node_name(task.node_id)));
    ES_CHECK(expect_sentence(line, "error", task.status.err));
    ES_CHECK(expect_sentence(line, "message", task.status.message));
    ES_CHECK(expect_number(line, "restarts", task.attempt + task.status.restarts.local_count));
    return line.finish();
  };
  return with_listing(check(), world_, tasks);
}

Status ClusterScenario::expect_node(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(const Ref<Node> node, world_.node(name));
  ES_CHECK(expect_enum(line, "state", world_.node_state(node->id)));
  ES_CHECK(expect_enum(line, "availability", node->spec.availability));
  ES_CHECK(expect_enum(line, "role", node->spec.role));
  const PathReport& paths = node->description.paths;
  ES_CHECK(expect_number(line, "failed_paths", paths.failed.size() + (paths.is_lan_dead ? 1 : 0)));
  const Resources taken = (*world_.tables())->usage_of(node->id).reserved;
  ES_TRY(const auto cpus, line.option("reserved.cpus"));
  if (cpus) {
    ES_TRY(const int64_t expected, parse_decimal(*cpus, 1'000'000'000));
    if (expected != taken.cpu_nano)
      return compare("reserved.cpus", *cpus, std::to_string(taken.cpu_nano) + " nano");
  }
  ES_TRY(const auto memory, line.option("reserved.memory"));
  if (memory) {
    ES_TRY(const int64_t expected, parse_size(*memory));
    if (expected != taken.memory_bytes)
      return compare("reserved.memory", *memory, std::to_string(taken.memory_bytes) + " bytes");
  }
  return line.finish();
}

Status ClusterScenario::expect_network(Line& line) {
  ES_TRY(const std::string name, line.word("a network"));
  ES_TRY(const Ref<Network> network, world_.network(name));
  const auto& addresses = (*world_.tables())->addresses();
  const auto used = addresses.find(network->id);
  ES_CHECK(expect_name(line, "subnet", network->subnet.to_string()));
  ES_CHECK(expect_number(line, "used", used == addresses.end() ? 0 : used->second.size()));
  return line.finish();
}

Status ClusterScenario::expect_volume(Line& line) {
  ES_TRY(const std::string name, line.word("a volume"));
  ES_TRY(const state::Tables* tables, world_.tables());
  std::vector<std::string> nodes;
  std::vector<std::string> mirrors;
  std::string phase = "none";
  std::string opened = "none";
  std::string failover = "none";
  std::string error;
  for (const Ref<VolumeCopy>& copy : tables->copies_named(name)) {
    if (copy->state != CopyState::kBound) continue;
    nodes.push_back(with_plain_suffix(copy->hostname, copy->node_id));
    for (const VolumeMirror& mirror : copy->mirrors) {
      if (mirror.is_complete && !mirror.is_discarded && tables->node(mirror.node_id))
        mirrors.push_back(tables->node(mirror.node_id)->description.hostname);
    }
    if (copy->move) phase = to_string(copy->move->phase);
    error = copy->move_error + copy->failover.obstacle;
    failover = to_string(copy->failover.state);
    if (const auto board = world_.board(copy->hostname);
        board.ok() && (*board)->runtime().volumes().contains(name))
      opened = label_value((*board)->runtime().volumes().at(name).labels, sim::kOpenedLabel);
  }
  std::ranges::sort(nodes);
  std::ranges::sort(mirrors);
  ES_CHECK(expect_name(line, "mirrors", list_text(mirrors)));
  ES_CHECK(expect_name(line, "move", phase));
  ES_CHECK(expect_name(line, "failover", failover));
  ES_CHECK(expect_name(line, "opened", opened));
  ES_CHECK(expect_sentence(line, "error", error));
  ES_CHECK(expect_name(line, "bound", list_text(nodes)));
  return line.finish();
}

Status ClusterScenario::expect_history(Line& line) {
  ES_TRY(const std::string slot_name, line.word("a slot, as web.1 or web@n1"));
  ES_TRY(const std::string text, line.word("a number of tasks"));
  ES_TRY(const uint64_t expected, parse_number(text));
  ES_CHECK(line.finish());
  ES_TRY(const Tasks tasks, world_.tasks_of_slot(slot_name));
  return with_listing(compare("history", std::to_string(expected), std::to_string(tasks.size())),
                      world_, tasks);
}

Status ClusterScenario::expect_moved(Line& line) {
  ES_TRY(const std::string name, line.word("a service"));
  ES_TRY(const std::string text, line.word("a number of containers"));
  ES_TRY(const uint64_t expected, parse_number(text));
  ES_CHECK(line.finish());
  return compare("moved", std::to_string(expected),
                 std::to_string(world_.started_since_mark(name)));
}

Status ClusterScenario::expect_answers(Line& line) {
  const ClusterWorld::Results& results = world_.results();
  ES_CHECK(expect_number(line, "ok", results.ok));
  ES_CHECK(expect_number(line, "refused", results.refused));
  ES_CHECK(expect_number(line, "open", results.open));
  ES_CHECK(expect_number(line, "lost", world_.lost_services()));
  ES_CHECK(expect_sentence(line, "error", world_.last_refusal()));
  return line.finish();
}

namespace {

// From this board's own tables, sorted by name.
std::vector<std::string> service_names(const node::LocalNode* node) {
  std::vector<std::string> names;
  if (node == nullptr || node->tables() == nullptr) return names;
  for (const auto& [id, service] : node->tables()->rows<Service>())
    names.push_back(service->spec.name);
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace

Status ClusterScenario::expect_floating(Line& line) {
  ES_TRY(const std::string ip, line.word("an address"));
  std::vector<std::string> holders;
  for (const sim::LanPort* port : world_.segment().ports) {
    if (port->has(parse_ipv4(ip).value_or(0))) holders.push_back(world_.board_name(port->board()));
  }
  ES_CHECK(expect_name(line, "holders", list_text(holders)));
  std::vector<std::string> sources;
  for (const sim::LanPort* port : world_.segment().ports) {
    if (!port->source_service().empty()) sources.push_back(world_.board_name(port->board()));
  }
  ES_CHECK(expect_name(line, "sources", list_text(sources)));
  ES_TRY(const auto observer, line.option("at"));
  if (!observer) return line.finish();
  ES_TRY(const sim::Board* board, world_.board(*observer));
  if (!board->is_up()) return invalid("the daemon of " + *observer + " does not run");
  const Instant now = world_.segment().schedule.now();
  ES_CHECK(expect_sentence(line, "error", board->node()->address_election().status(now).error));
  return line.finish();
}

Status ClusterScenario::expect_board(Line& line) {
  ES_TRY(const std::string name, line.word("a board"));
  ES_TRY(const sim::Board* board, world_.board(name));
  const node::LocalNode* node = board->node();
  const auto yes = [](bool is_so) { return is_so ? "yes" : "no"; };
  const std::string condition =
      node == nullptr ? "" : node->fence_reason().value_or(node->disk_error().value_or(""));
  ES_CHECK(expect_name(line, "up", yes(node != nullptr)));
  ES_CHECK(expect_name(line, "leads", yes(node != nullptr && node->leads())));
  ES_CHECK(expect_name(line, "manages", yes(node != nullptr && node->tables() != nullptr)));
  const bool has_raft = node != nullptr && node->replica() != nullptr;
  ES_CHECK(expect_name(line, "quiescent", yes(has_raft && node->replica()->raft().is_quiescent())));
  ES_CHECK(expect_number(line, "containers", board->runtime().running().size()));
  ES_CHECK(expect_sentence(line, "trouble", condition));
  ES_CHECK(expect_number(line, "raft_id", node == nullptr ? 0 : node->membership().raft_id));
  ES_CHECK(
      expect_name(line, "name", with_plain_suffix(world_.node_name(board->id()), board->id())));
  std::vector<std::string> volumes;  // without the random end of a name
  for (const auto& [volume, settings] : board->runtime().volumes()) {
    volumes.push_back(settings.set_aside ? volume.substr(0, volume.rfind('-')) : volume);
  }
  ES_CHECK(expect_name(line, "volumes", list_text(volumes)));
  ES_CHECK(expect_number(line, "mirrors", board->mirrors().count()));
  ES_CHECK(expect_number(line, "backends", board->runtime().count_backends()));
  ES_CHECK(expect_name(line, "tunnel", board->runtime().network_state().empty() ? "no" : "yes"));
  ES_CHECK(expect_number(line, "boots", board->description().boot.id));
  ES_CHECK(expect_number(line, "signed", board->signer().signed_count()));
  ES_CHECK(expect_number(line, "alive", node == nullptr ? 0 : node->gossip().live_members()));
  ES_CHECK(expect_name(line, "keys", list_text(world_.gossip_keys(*board))));
  ES_CHECK(expect_name(line, "services", list_text(service_names(node))));
  ES_CHECK(expect_name(line, "version", world_.cluster().upgrades().program_of(*board).version));
  return line.finish();
}

Status ClusterScenario::expect_reboot(Line& line) {
  ES_TRY(const state::Tables* known, world_.tables());
  const RollingReboot& rolling = known->cluster()->reboot;
  ES_CHECK(expect_name(line, "phase", std::string(to_string(rolling.phase))));
  ES_CHECK(expect_sentence(line, "error", rolling.error));
  return line.finish();
}

Status ClusterScenario::expect_channel(Line& line) {
  ES_TRY(const std::string name, line.word("a series"));
  ES_TRY(const state::Tables* tables, world_.tables());
  const Channel row = channel_named(tables->cluster()->channels, name);
  const auto text_of = [](const BundleId& one) {
    return one.empty() ? "none" : std::to_string(one.sequence);
  };
  ES_CHECK(expect_name(line, "running", text_of(row.running)));
  ES_CHECK(expect_name(line, "last", text_of(row.last)));
  ES_CHECK(expect_name(line, "claim", text_of(row.claim ? row.claim->bundle : BundleId())));
  ES_CHECK(expect_name(line, "outcome", std::string(to_string(row.outcome))));
  ES_CHECK(expect_name(line, "interruptions", std::to_string(row.interruption_count)));
  ES_CHECK(expect_name(line, "problems", std::to_string(row.problems.size())));
  ES_CHECK(expect_name(line, "rollbacks", std::to_string(row.check.rollback_count)));
  ES_CHECK(expect_name(line, "urls", list_text(row.settings.urls)));
  ES_CHECK(expect_sentence(line, "cause", row.cause));
  return line.finish();
}

Status ClusterScenario::expect_upgrade(Line& line) {
  ES_TRY(const state::Tables* known, world_.tables());
  const Cluster& cluster = *known->cluster();
  ES_CHECK(expect_name(line, "state", std::string(to_string(cluster.upgrade.state))));
  ES_CHECK(expect_sentence(line, "error", cluster.upgrade.error));
  ES_CHECK(expect_name(line, "superseded", cluster.upgrade.is_superseded ? "yes" : "no"));
  ES_CHECK(expect_name(line, "level", cluster.feature_level > kFeatureLevel ? "next" : "same"));
  return line.finish();
}

Status ClusterScenario::expect_sound(Line& line) {
  ES_CHECK(line.finish());
  const bool has_broken_promise = updaters_ && !updaters_->world().violation.empty();
  const std::string violation =
      has_broken_promise ? updaters_->world().violation : world_.violation();
  return violation.empty() ? Status()
                           : invalid("expected all invariants to hold, saw: " + violation);
}

}  // namespace es::scenario
