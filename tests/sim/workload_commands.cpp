// The commands that a client of the workload sends.

#include <iterator>
#include <utility>

#include "core/model/dependency.h"
#include "core/model/job_schedule.h"
#include "tests/sim/workload.h"

namespace es::sim {

namespace {

linearizability::Outcome outcome_of(linearizability::Kind kind, const Error& error) {
  switch (error.code) {
    // After these errors nothing has changed. The checker only uses reasons about the existence of
    // an object.
    case Errc::kConflict:
      return kind == linearizability::Kind::kCreate ? linearizability::Outcome::kExists
                                                    : linearizability::Outcome::kFailed;
    case Errc::kNotFound:
      return linearizability::Outcome::kMissing;
    case Errc::kInvalid:
    case Errc::kOutOfSequence:
    case Errc::kPrecondition:
    case Errc::kUnauthorized:
    case Errc::kUnsupported:
    case Errc::kLimit:
      return linearizability::Outcome::kFailed;
    // After these errors the client does not know whether the write happened.
    case Errc::kUnavailable:
    case Errc::kCorrupt:
    case Errc::kIo:
    case Errc::kTimeout:
      return linearizability::Outcome::kUnknown;
  }
  return linearizability::Outcome::kUnknown;
}

template <class T>
bool is_older(const state::Ref<T>& object, Version version) {
  return object && object->meta.version <= version;
}

// Whether the object is as it was before the command, so that the tables cannot hold its result.
bool is_unchanged(const orchestrator::Command& command, const state::Tables& tables) {
  if (const auto* service = std::get_if<orchestrator::UpdateService>(&command)) {
    return is_older(tables.service(service->id), service->version);
  }
  if (const auto* node = std::get_if<orchestrator::UpdateNode>(&command)) {
    return is_older(tables.node(node->id), node->version);
  }
  const auto* cluster = std::get_if<orchestrator::UpdateCluster>(&command);
  return cluster != nullptr && is_older(tables.cluster(), cluster->version);
}

// Keeps only the fields that is_unchanged() reads.
orchestrator::Command without_spec(const orchestrator::Command& command) {
  if (const auto* service = std::get_if<orchestrator::UpdateService>(&command)) {
    return orchestrator::UpdateService{service->id, service->version, {}, false};
  }
  if (const auto* node = std::get_if<orchestrator::UpdateNode>(&command)) {
    return orchestrator::UpdateNode{node->id, node->version, {}};
  }
  const auto* cluster = std::get_if<orchestrator::UpdateCluster>(&command);
  if (cluster == nullptr) return orchestrator::RemoveService{};
  return orchestrator::UpdateCluster{cluster->version, {}, {}};
}

template <class Map>
auto draw_from(Prng& prng, Map& map) {
  return std::next(map.begin(), static_cast<std::ptrdiff_t>(prng.below(map.size())));
}

}  // namespace

void Workload::submit(Board& manager, linearizability::Operation operation,
                      orchestrator::Command command, Done done) {
  operation.invoked_at = timestamp();
  const size_t index = history_.begin(operation);
  const linearizability::Kind kind = operation.kind;
  orchestrator::Command sent = without_spec(command);
  manager.command(std::move(command), [this, index, kind, &manager, sent = std::move(sent),
                                       done = std::move(done)](
                                          const Result<orchestrator::CommandResult>& result) {
    const linearizability::Outcome outcome =
        result.ok() ? linearizability::Outcome::kOk : outcome_of(kind, result.error());
    history_.complete(index, timestamp(), outcome);
    // A manager responds only after its own tables hold the write. So clients read their own writes
    // there even without a barrier.
    const state::Tables* tables = manager.is_up() ? manager.node()->tables() : nullptr;
    if (result.ok() && tables != nullptr && is_unchanged(sent, *tables) && violation_.empty()) {
      violation_ = manager.name() + " responded before its own tables held the write: " +
                   history_.text(history_.operations()[index]);
    }
    done();
  });
}

std::string Workload::assign_write_number(Labels& labels) {
  return labels["w"] = "w" + std::to_string(++last_write_);
}

void Workload::write(size_t client, Board& manager, Done done) {
  const uint64_t what = prng_.below(100);
  const size_t big = prng_.chance(1, 8) ? prng_.below(options_.max_big_bytes) : 0;
  if (prng_.chance(1, 16)) repair(manager);
  if (prng_.chance(1, 24)) move_stick();
  if (what < 30) return create_service(client, manager, big, std::move(done));
  if (what < 75) return change_service(client, manager, std::move(done));
  if (what < 90) return change_node(client, manager, std::move(done));
  change_cluster(client, manager, std::move(done));
}

ServiceSpec Workload::draw_spec(const std::string& name, size_t big_bytes) {
  ServiceSpec spec;
  spec.name = name;
  spec.task.own().container.image = prng_.chance(1, 6) ? "crash" : "steady";
  Resources& reservations = spec.task.own().resources.reservations;
  reservations.memory_bytes = static_cast<int64_t>(prng_.below(3)) * ((32 << 20) + 1);
  reservations.cpu_nano = static_cast<int64_t>(prng_.below(3)) * 100'000'000;
  if (prng_.chance(1, 20)) reservations.memory_bytes = 1'000 << 20;
  if (prng_.chance(1, 10)) reservations.generic["gpu"] = 1;
  spec.task.own().restart.delay = milliseconds(static_cast<int64_t>(prng_.below(3'000)));
  if (prng_.chance(1, 4)) spec.task.own().restart.max_attempts = 1 + prng_.below(3);
  if (prng_.chance(1, 6)) {
    spec.mode.global.emplace();
    reservations = {};
  } else if (prng_.chance(1, 8)) {
    spec.mode.replicated_job = ReplicatedJobMode{1 + prng_.below(3), 1 + prng_.below(4)};
    spec.task.own().container.image = "once";
    if (*spec.mode.replicated_job->total_completions % 2 == 0)
      spec.labels[kScheduleLabel] = "* * * * *";
  } else {
    spec.mode.replicated = ReplicatedMode{prng_.below(6)};
  }
  // Its own volume, one for each slot, one that services share, or a directory of the node
  const std::array<std::string, 4> sources{name + "-data", name + "-{{.Task.Slot}}", "shared",
                                           "/srv"};
  if (const uint64_t kind = prng_.below(2 * sources.size()); kind < sources.size()) {
    spec.task.own().container.mounts = {
        {kind == 3 ? MountType::kBind : MountType::kVolume, sources[kind], "/data"}};
    if (kind < 2 && prng_.chance(1, 2))
      spec.task.own().container.mounts[0].volume.labels = {{kMirrorLabel, "10s"},
                                                           {kFailoverLabel, "20s"}};
  }
  // By name, so that there is no cycle: the checker does not model that refusal.
  if (name == "s1" || name == "s3") spec.task.own().container.labels[kDependsOnLabel] = "s0";
  if (name == "s2" || name == "s4") spec.task.own().container.labels[kDevicesLabel] = kStick;
  if (name == "s5") spec.task.own().container.labels[kDevicesLabel] = kPins;
  if (big_bytes > 0) spec.task.own().container.env.push_back("BIG=" + std::string(big_bytes, 'b'));
  return spec;
}

void Workload::move_stick() {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.board(i).change_devices().remove(kStick);
  Board& board = cluster_.board(prng_.below(cluster_.size()));
  board.change_devices().plug("/dev/ttyUSB" + std::to_string(prng_.below(2)), {kStick});
}

// What an operator does before and after an outage. The checker models none of these commands.
void Workload::repair(Board& manager) {
  const auto& copies = manager.node()->tables()->rows<VolumeCopy>();
  if (copies.empty() || prng_.chance(1, 6))
    return manager.command(orchestrator::RebalanceService{}, [](const auto&) {});
  const VolumeCopy& copy = *draw_from(prng_, copies)->second;
  const std::string owner = prng_.chance(1, 2) ? "" : copy.hostname;
  const std::array<orchestrator::Command, 5> commands{
      orchestrator::AbandonVolume{copy.name, owner}, orchestrator::PromoteVolume{copy.name, owner},
      orchestrator::UpdateVolume{copy.name, {{kMirrorLabel, prng_.chance(1, 4) ? "off" : "10s"}}},
      orchestrator::MoveVolume{copy.name, cluster_.board(prng_.below(cluster_.size())).name(),
                               owner},
      orchestrator::MoveVolume{copy.name, cluster_.board(prng_.below(cluster_.size())).name(),
                               copy.hostname}};
  manager.command(commands[prng_.below(commands.size())], [](const auto&) {});
}

// The checker does not model networks, so these commands are not in the history.
void Workload::join_network(Board& manager, ServiceSpec& spec) {
  constexpr size_t kNetworks = 2;
  std::vector<NetworkId> networks;
  for (const auto& [id, network] : manager.node()->tables()->rows<es::Network>()) {
    if (!network->spec.ingress) networks.push_back(id);
  }
  if (networks.size() < kNetworks) {
    NetworkSpec wanted;
    wanted.name = "n" + std::to_string(prng_.below(kNetworks));
    manager.command(orchestrator::CreateNetwork{wanted}, [](const auto&) {});
  }
  for (const NetworkId id : networks) {
    if (prng_.chance(1, 3)) spec.task.own().networks.push_back({id.to_string(), {}});
  }
  // The cluster chooses the port, so that no service is refused because of it.
  if (prng_.chance(1, 4)) {
    spec.endpoint = EndpointSpec{{},
                                 {{{}, PortProtocol::kTcp, 80, 0, PublishMode::kIngress},
                                  {{}, PortProtocol::kTcp, 81, 0, PublishMode::kHost}}};
  }
}

void Workload::use_secrets(Board& manager, ServiceSpec& spec) {
  const auto& secrets = manager.node()->tables()->rows<StoredFile>();
  for (const auto& [id, secret] : secrets) {
    if (prng_.chance(1, 8))
      spec.task.own().container.secrets.push_back(
          {{secret->spec.name, {}, {}}, id, secret->spec.name});
  }
  if (secrets.size() >= 2) return;
  const FileSpec wanted{FileKind::kSecret, "k" + std::to_string(secrets.size()), {}, "hush"};
  manager.command(orchestrator::CreateFile{wanted}, [](const auto&) {});
}

void Workload::create_service(size_t client, Board& manager, size_t big_bytes, Done done) {
  const std::string name = "s" + std::to_string(prng_.below(2 * options_.max_services));
  // Big services test storage only, so they have no tasks.
  const bool burst = big_bytes > options_.max_big_bytes;
  ServiceSpec spec = draw_spec(burst ? "big" + std::to_string(client) : name, big_bytes);
  join_network(manager, spec);
  use_secrets(manager, spec);
  if (burst) {
    spec.mode = {};
    spec.mode.replicated = ReplicatedMode{0};
    spec.task.own().container.image = "steady";
  }
  linearizability::Operation operation =
      this->operation(client, linearizability::Kind::kCreate, "service/" + spec.name);
  const std::string write = assign_write_number(spec.labels);
  spec.labels["made"] = write;
  operation.created_by = operation.value = history_.token(write);
  digests_[write] = digest_of(spec);
  names_.insert(spec.name);
  submit(manager, operation, orchestrator::CreateService{std::move(spec)}, std::move(done));
}

void Workload::change_service(size_t client, Board& manager, Done done) {
  auto& services = clients_[client].services;
  if (services.empty()) return create_service(client, manager, 0, std::move(done));
  const auto& [name, seen] = *draw_from(prng_, services);
  const std::string object = "service/" + name;
  const uint64_t what = prng_.below(100);
  if (what < 25) {
    return submit(manager, operation(client, linearizability::Kind::kRemove, object, seen),
                  orchestrator::RemoveService{seen.id}, std::move(done));
  }
  linearizability::Operation operation =
      this->operation(client, linearizability::Kind::kUpdate, object, seen);
  orchestrator::UpdateService update{seen.id, seen.version, seen.spec, what < 35};
  if (update.rollback) {
    operation.kind = linearizability::Kind::kRollback;
    operation.value = seen.previous;  // not always the last value: that may never have worked
  } else {
    ServiceSpec& spec = update.spec;
    if (spec.mode.replicated && what < 75)
      spec.mode.replicated->replicas = prng_.below(6);
    else if (what < 90)
      ++spec.task.own().force_update;
    else
      spec.task.own().container.env = {"CHANGED=" +
                                       std::string(prng_.below(options_.max_big_bytes), 'c')};
    const std::string write = assign_write_number(spec.labels);
    operation.value = history_.token(write);
    digests_[write] = digest_of(spec);
  }
  submit(manager, operation, std::move(update), std::move(done));
}

void Workload::change_node(size_t client, Board& manager, Done done) {
  auto& nodes = clients_[client].nodes;
  if (nodes.empty()) return done();
  const auto& [id, known] = *draw_from(prng_, nodes);
  NodeSpec spec = known.second;
  const uint64_t what = prng_.below(10);
  if (what == 9 && options_.removes_nodes) return remove_node(client, manager, id, std::move(done));
  if (what < 5) {
    spec.labels["zone"] = "z" + std::to_string(prng_.below(3));
  } else if (what < 8 || !options_.changes_roles) {
    spec.availability = static_cast<NodeAvailability>(prng_.below(3));
  } else {
    spec.role = spec.role == NodeRole::kManager ? NodeRole::kWorker : NodeRole::kManager;
  }
  send_node(client, manager, id, known.first, std::move(spec), std::move(done));
}

void Workload::remove_node(size_t client, Board& manager, NodeId id, Done done) {
  submit(manager, operation(client, linearizability::Kind::kRemove, "node/" + id.to_string()),
         orchestrator::RemoveNode{id, true}, std::move(done));
}

void Workload::send_node(size_t client, Board& manager, NodeId id, const Seen& seen, NodeSpec spec,
                         Done done) {
  linearizability::Operation operation =
      this->operation(client, linearizability::Kind::kUpdate, "node/" + id.to_string(), seen);
  const std::string write = assign_write_number(spec.labels);
  operation.value = history_.token(write);
  digests_[write] = digest_of(spec);
  submit(manager, operation, orchestrator::UpdateNode{id, seen.version, std::move(spec)},
         std::move(done));
}

void Workload::change_cluster(size_t client, Board& manager, Done done) {
  const auto& known = clients_[client].cluster;
  if (!known) return done();
  es::Cluster after = known->second;
  orchestrator::UpdateCluster update{known->first.version, after.spec, {}};
  const uint64_t what = prng_.below(4);
  if (what == 0) update.spec.task_history = static_cast<int64_t>(1 + prng_.below(5));
  if (what == 1) update.fresh_secrets.worker = std::string(16, static_cast<char>(prng_.below(256)));
  if (what == 2)
    update.fresh_secrets.manager = std::string(16, static_cast<char>(prng_.below(256)));
  const std::string write = assign_write_number(update.spec.labels);
  after.spec = update.spec;
  if (what == 1) after.join_secrets.worker = update.fresh_secrets.worker;
  if (what == 2) after.join_secrets.manager = update.fresh_secrets.manager;
  linearizability::Operation operation =
      this->operation(client, linearizability::Kind::kUpdate, "cluster", known->first);
  operation.value = history_.token(write);
  digests_[write] = digest_of(after);
  submit(manager, operation, std::move(update), std::move(done));
}

}  // namespace es::sim
