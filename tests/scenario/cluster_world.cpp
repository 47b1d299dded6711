#include "tests/scenario/cluster_world.h"

#include <algorithm>
#include <charconv>

#include "core/identity/join_token.h"
#include "core/orchestrator/slot.h"
#include "tests/scenario/line.h"
#include "tests/sim/release_workload.h"

namespace es::scenario {

namespace {

constexpr Duration kObserveInterval = milliseconds(50);
// Virtual time for a cluster to form, a node to join or a leader to be elected. Far above what each
// of them takes, so that only a stuck cluster reaches it.
constexpr Duration kWaitTimeout = minutes(2);
constexpr int kMaxAttempts = 20;  // of one command

sim::ClusterOptions options() {
  sim::ClusterOptions made;
  made.seed = 1;
  return made;
}

}  // namespace

ClusterWorld::ClusterWorld() : cluster_(options()) {}

Status ClusterWorld::set_managers(uint64_t count, const Resources& resources) {
  if (managers_started_) return invalid("'managers' must be the first command");
  if (count != 1 && count != 3 && count != 5) return invalid("there can be 1, 3 or 5 managers");
  manager_count_ = count;
  manager_resources_ = resources;
  return {};
}

Status ClusterWorld::start_managers() {
  if (managers_started_) return {};
  managers_started_ = true;
  for (uint64_t i = 1; i <= manager_count_; ++i) {
    // A manager that offers no resources runs no tasks, and does not count as a node.
    NodeDescription description;
    description.resources = manager_resources_;
    description.platform = {"arm64", "linux", ""};
    cluster_.add("manager/" + std::to_string(i), description, NodeRole::kManager);
  }
  const bool formed = cluster_.run_until(kWaitTimeout, [&] {
    sim::Board* leader = cluster_.leader();
    return leader && leader->node()->replica()->raft().config().voters.size() == manager_count_;
  });
  for (uint64_t i = 0; formed && i < manager_count_; ++i) {
    const sim::Board& board = cluster_.board(i);
    first_certificates_.emplace(&board, *board.signer().identity());
  }
  return formed ? Status() : Error{Errc::kTimeout, "the managers do not form a cluster"};
}

bool ClusterWorld::is_ready(const std::string& name) {
  const auto found = node(name);
  return found.ok() && node_state((*found)->id) == NodeState::kReady;
}

Status ClusterWorld::add_node(const std::string& name, const NodeDescription& description,
                              const NodeSpec& spec, std::string ip, bool comes_up,
                              const std::string& secret) {
  ES_CHECK(start_managers());
  if (sim::Board* before = cluster_.find(name)) {
    if (node(name).ok()) return invalid("there is a node '" + name + "' already");
    power_off(*before);
  }
  // Place no tasks there before the node has its labels.
  const NodeAvailability at_first =
      spec.labels.empty() ? spec.availability : NodeAvailability::kDrain;
  sim::Board& added = cluster_.add(name, description, spec.role, at_first, std::move(ip), secret);
  ES_CHECK(await_joined(added, [&] { return comes_up ? is_ready(name) : added.is_up(); }));
  if (!comes_up) {
    cluster_.power_off(added);
    const auto seen = [&] {
      const auto found = node(name);
      return found.ok() && node_state((*found)->id) == NodeState::kDown;
    };
    if (!cluster_.run_until(kWaitTimeout, seen))
      return Error{Errc::kTimeout, "node '" + name + "' is not seen as down"};
  }
  if (spec.labels.empty()) return {};
  return command([&]() -> Result<orchestrator::Command> {
    ES_TRY(const state::Ref<Node> known, node(name));
    NodeSpec labelled = known->spec;
    labelled.labels = spec.labels;
    labelled.availability = spec.availability;
    return orchestrator::Command(
        orchestrator::UpdateNode{known->id, known->meta.version, labelled});
  });
}

Status ClusterWorld::await_joined(sim::Board& board, const std::function<bool()>& joined) {
  const bool ended =
      cluster_.run_until(kWaitTimeout, [&] { return joined() || !board.join_refusal().empty(); });
  if (!board.join_refusal().empty()) {
    board.give_up_joining();
    last_refusal_ = board.join_refusal();
    return Error{Errc::kUnauthorized, last_refusal_};
  }
  if (!ended) return Error{Errc::kTimeout, "node '" + board.name() + "' does not join"};
  first_certificates_[&board] = *board.signer().identity();
  return {};
}

Status ClusterWorld::join(const std::string& name, const std::string& secret) {
  ES_TRY(sim::Board * found, board(name));
  if (found->is_member()) return invalid("'" + name + "' is a member already");
  const sim::Board* leader = cluster_.leader();
  if (!leader) return invalid("nobody leads");
  found->join(leader->index(), secret, NodeAvailability::kActive);
  return await_joined(
      *found, [&] { return found->is_up() && node_state(found->id()) == NodeState::kReady; });
}

Result<std::string> ClusterWorld::join_secret(NodeRole role) {
  ES_TRY(const state::Tables* known, tables());
  const JoinSecrets& secrets = known->cluster()->join_secrets;
  return role == NodeRole::kManager ? secrets.manager : secrets.worker;
}

std::string ClusterWorld::draw_secret() {
  return cluster_.board(0).signer().draw_secret(identity::kSecretBytes);
}

Result<PeerIdentity> ClusterWorld::first_certificate(const sim::Board& board) const {
  const auto known = first_certificates_.find(&board);
  if (known == first_certificates_.end()) return invalid("'" + board.name() + "' never joined");
  return known->second;
}

Result<sim::Board*> ClusterWorld::board(const std::string& name) {
  ES_CHECK(start_managers());
  sim::Board* found = cluster_.find(name);
  if (!found) return invalid("there is no node '" + name + "'");
  return found;
}

Result<const state::Tables*> ClusterWorld::tables() {
  ES_CHECK(start_managers());
  if (const state::Tables* found = cluster_.tables()) return found;
  if (!last_tables_) return invalid("no manager is up");
  return &*last_tables_;
}

Result<state::Ref<Node>> ClusterWorld::node(const std::string& name) {
  ES_TRY(const state::Tables* known, tables());
  for (const auto& [id, one] : known->rows<Node>()) {
    if (one->description.hostname == name) return one;
  }
  return invalid("the cluster knows no node '" + name + "'");
}

Result<state::Ref<Service>> ClusterWorld::service(const std::string& name) {
  ES_TRY(const state::Tables* known, tables());
  state::Ref<Service> found = known->service_by_name(name);
  if (!found) return invalid("there is no service '" + name + "'");
  last_seen_services_[name] = found;
  return found;
}

Result<state::Ref<Service>> ClusterWorld::service_or_removed(const std::string& name) {
  const auto present = service(name);
  const auto before = last_seen_services_.find(name);
  return present.ok() || before == last_seen_services_.end() ? present : before->second;
}

NodeState ClusterWorld::node_state(NodeId id) {
  sim::Board* leader = cluster_.leader();
  return leader ? leader->node()->liveness(id) : NodeState::kUnknown;
}

std::string ClusterWorld::node_name(NodeId id) {
  const auto known = tables();
  if (!known.ok() || id.empty()) return "no node";
  const auto found = (*known)->node(id);
  return found ? found->description.hostname : "a removed node";
}

Status ClusterWorld::command(const std::function<Result<orchestrator::Command>()>& make) {
  ES_CHECK(start_managers());
  for (int attempt = 1;; ++attempt) {
    ES_TRY(orchestrator::Command made, make());
    const auto result = cluster_.command(std::move(made));
    observe();
    if (result.ok()) return {};
    // Try again, as the CLI does, if the object changed or the leader was lost.
    const Errc code = result.error().code;
    const bool again =
        code == Errc::kOutOfSequence || code == Errc::kUnavailable || code == Errc::kTimeout;
    last_refusal_ = result.error().message;
    if (!again || attempt == kMaxAttempts) return result.error();
    run(milliseconds(200));
  }
}

void ClusterWorld::ask(sim::Board& board, orchestrator::Command command) {
  const bool makes = std::holds_alternative<orchestrator::CreateService>(command);
  ++results_.open;
  board.command(std::move(command),
                [this, makes](const Result<orchestrator::CommandResult>& result) {
                  --results_.open;
                  if (result.ok()) {
                    ++results_.ok;
                    const auto id = makes ? ServiceId::parse(result->id) : std::nullopt;
                    if (id) results_.created.push_back(*id);
                  } else {
                    ++results_.refused;
                    last_refusal_ = result.error().message;
                  }
                });
}

uint64_t ClusterWorld::lost_services() {
  const auto known = tables();
  if (!known.ok()) return results_.created.size();
  const auto is_lost = [&](ServiceId id) { return !(*known)->service(id); };
  return static_cast<uint64_t>(
      std::count_if(results_.created.begin(), results_.created.end(), is_lost));
}

void ClusterWorld::power_off(sim::Board& board, uint64_t kept) {
  if (const state::Tables* known = cluster_.tables()) last_tables_ = *known;
  board.disk().crash(kept);
  cluster_.power_off(board);
}

void ClusterWorld::run(Duration time) {
  if (const Status started = start_managers(); !started.ok() && violation_.empty())
    violation_ = started.error().message;
  while (time.ns > 0) {
    const Duration step = std::min(time, kObserveInterval);
    cluster_.run(step);
    time = time - step;
    observe();
  }
}

void ClusterWorld::observe() {
  const state::Tables* known = cluster_.tables();
  if (!known) return;
  for (const auto& [id, task] : known->rows<Task>()) service_of_.emplace(id, task->service_name);
  if (cluster_.leader()) check_slots(*known);
  for (const auto& [id, one] : known->rows<Service>()) {
    if (!one->spec.labels.contains(kStackLabel)) continue;
    const uint64_t count = sim::serving_images(cluster_, one->spec.name).size();
    auto& [fewest, most] = serving_.try_emplace(one->spec.name, count, count).first->second;
    fewest = std::min(fewest, count);
    most = std::max(most, count);
  }
}

// With stop-first updates a slot has one running task at a time. Tasks on unreachable nodes do not
// count, because the leader cannot know whether they run.
void ClusterWorld::check_slots(const state::Tables& known) {
  if (!violation_.empty()) return;
  for (const auto& [id, one] : known.rows<Service>()) {
    if (sim::may_start_first(one->spec)) continue;
    for (const orchestrator::Slot& slot :
         orchestrator::slots_of(*one, known.tasks_of_service(id))) {
      const auto owners =
          std::count_if(slot.tasks.begin(), slot.tasks.end(), [&](const state::Ref<Task>& task) {
            return task->status.state == TaskState::kRunning &&
                   !sim::is_taking_over(known, *task) &&
                   task->desired_state <= TaskState::kComplete &&
                   node_state(task->node_id) == NodeState::kReady;
          });
      if (owners > 1)
        violation_ =
            "slot " + std::to_string(slot.key.number) + " of " + one->spec.name + " runs twice";
    }
  }
}

std::string ClusterWorld::violation() {
  return violation_.empty() ? cluster_.violation() : violation_;
}

void ClusterWorld::power_on(sim::Board& board) { cluster_.start(board); }

void ClusterWorld::cut(const sim::Board& a, const sim::Board& b) {
  cluster_.world().network.cut(a.index(), b.index());
  cluster_.world().network.cut(b.index(), a.index());
}

void ClusterWorld::slow(const sim::Board& board, uint64_t bytes_per_second) {
  for (size_t other = 0; other < cluster_.size(); ++other) {
    if (other == board.index()) continue;
    cluster_.world().network.clog(board.index(), other, bytes_per_second);
    cluster_.world().network.clog(other, board.index(), bytes_per_second);
  }
}

void ClusterWorld::fill_queue(const sim::Board& board, bool is_outgoing, Duration length) {
  for (size_t other = 0; other < cluster_.size(); ++other) {
    if (other == board.index()) continue;
    cluster_.world().network.fill_queue(is_outgoing ? board.index() : other,
                                        is_outgoing ? other : board.index(), length);
  }
}

void ClusterWorld::limit_packets(const sim::Board& board, size_t max_bytes) {
  for (size_t other = 0; other < cluster_.size(); ++other) {
    if (other == board.index()) continue;
    cluster_.world().network.limit_packets(board.index(), other, max_bytes);
    cluster_.world().network.limit_packets(other, board.index(), max_bytes);
  }
}

Status ClusterWorld::take_leader_down() {
  ES_CHECK(start_managers());
  cluster_.run_until(kWaitTimeout, [&] { return cluster_.leader() != nullptr; });
  sim::Board* leader = cluster_.leader();
  if (!leader) return invalid("nobody leads");
  stopped_leaders_.push_back(leader);
  power_off(*leader);
  return {};
}

void ClusterWorld::bring_managers_up() {
  for (sim::Board* stopped : std::exchange(stopped_leaders_, {})) cluster_.start(*stopped);
}

Status ClusterWorld::kill_container(TaskId task, int64_t code) {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.board(i).runtime().kill(task, code)) return {};
  }
  return invalid("task " + task.to_string() + " has no running container");
}

Result<std::vector<state::Ref<Task>>> ClusterWorld::tasks_of_slot(const std::string& slot_name) {
  const size_t at = slot_name.find_last_of(".@");
  if (at == std::string::npos)
    return invalid("'" + slot_name + "' is neither SERVICE.SLOT nor SERVICE@NODE");
  ES_TRY(const state::Ref<Service> owner, service_or_removed(slot_name.substr(0, at)));
  std::vector<state::Ref<Task>> found = (*tables())->tasks_of_service(owner->id);
  if (slot_name[at] == '@') {
    ES_TRY(const state::Ref<Node> where, node(slot_name.substr(at + 1)));
    std::erase_if(found, [&](const state::Ref<Task>& task) { return task->node_id != where->id; });
  } else {
    ES_TRY(const uint64_t slot, parse_number(slot_name.substr(at + 1)));
    std::erase_if(found, [&](const state::Ref<Task>& task) { return task->slot != slot; });
  }
  std::sort(found.begin(), found.end(), [](const state::Ref<Task>& a, const state::Ref<Task>& b) {
    return orchestrator::is_older(*b, *a);
  });
  return found;
}

std::vector<uint64_t> ClusterWorld::gossip_keys(const sim::Board& board) {
  std::vector<uint64_t> numbers;
  if (!board.node()) return numbers;
  for (const std::string& key : board.node()->membership().gossip_keys) {
    const auto found = std::find(known_keys_.begin(), known_keys_.end(), key);
    numbers.push_back(static_cast<uint64_t>(found - known_keys_.begin()) + 1);
    if (found == known_keys_.end()) known_keys_.push_back(key);
  }
  return numbers;
}

void ClusterWorld::mark() {
  serving_.clear();
  mark_ = script().started.size();
}

uint64_t ClusterWorld::started_since_mark(const std::string& name) {
  const auto& started = script().started;
  return static_cast<uint64_t>(std::count_if(started.begin() + static_cast<std::ptrdiff_t>(mark_),
                                             started.end(), [&](TaskId id) {
                                               const auto it = service_of_.find(id);
                                               return it != service_of_.end() && it->second == name;
                                             }));
}

}  // namespace es::scenario
