#include "tests/unit/api/fake_cluster.h"

namespace es::daemon::api {

struct FakeCluster::Stream
    : Registration<LogStream, std::map<uint64_t, std::function<void(wire::LogBatch)>>> {
  using Registration::Registration;
  void pause(bool) override {}
};

FakeCluster::FakeCluster() {
  state::Draft draft(tables_);
  Cluster cluster;
  cluster.id = ClusterId::draw(prng_);
  cluster.feature_level = kFeatureLevel;
  cluster.join_secrets = {std::string(16, 'w'), std::string(16, 'm')};
  draft.put(cluster);
  propose(draft);
  for (const char* name : {"es1", "es2", "es3"}) add_node(name, NodeRole::kManager);
  for (const char* name : {"es4", "es5"}) add_node(name, NodeRole::kWorker);
  LocalStatus& local = membership.local;
  local.state = SwarmState::kActive;
  local.node = node_named("es1");
  local.address = {"10.99.0.1", 2377};
  local.is_manager = true;
  local.leader = local.node;
  for (const char* name : {"es1", "es2", "es3"}) {
    const NodeId id = node_named(name);
    local.managers.push_back({id, 0, tables_.node(id)->address});
  }
  membership.after_init = local.node;
  membership.after_join = node_named("es4");
  host.described = tables_.node(local.node)->description;
  storage.fake_images.images.push_back(busybox_image());
}

NodeId FakeCluster::add_node(const std::string& hostname, NodeRole role) {
  Node node;
  node.id = NodeId::draw(prng_);
  node.spec.role = node.certificate_role = role;
  node.description.hostname = hostname;
  node.description.platform = {"amd64", "linux", ""};
  node.description.resources.cpu_nano = 4'000'000'000;
  node.description.resources.memory_bytes = int64_t{1} << 30;
  node.description.engine_version = "0.1.0";
  node.description.tunnel_key = hostname;
  node.feature_level = kFeatureLevel;
  node.address = {"10.99.0." + std::to_string(tables_.rows<Node>().size() + 1), 2377};
  if (role == NodeRole::kManager) node.manager = ManagerInfo{tables_.rows<Node>().size() + 1};
  state::Draft draft(tables_);
  draft.put(node);
  propose(draft);
  alive.set(node.id, NodeState::kReady);
  return node.id;
}

NodeId FakeCluster::node_named(const std::string& hostname) const {
  return tables_.nodes_named(hostname).at(0)->id;
}

void FakeCluster::propose(state::Draft& draft) {
  for (auto& actions : state::split(draft.take_actions())) {
    const state::Applied applied = tables_.apply(++index_, {{}, system.now(), std::move(actions)});
    ES_ASSERT(!applied.refused);
    for (const state::Event& event : applied.events) {
      loop_.on_event(event);
      scheduler_.on_event(event);
      watchers_.notify(event);
    }
  }
}

void FakeCluster::run_control_loop() {
  for (int rounds = 0; rounds < 3; ++rounds) {
    state::Draft draft(tables_);
    loop_.run(draft, alive, system.instant(), system.now());
    scheduler_.run(draft, alive, system.instant(), system.now());
    propose(draft);
  }
}

void FakeCluster::step_agents() {
  state::Draft draft(tables_);
  for (const auto& [id, task] : tables_.rows<Task>()) {
    if (task->status.state < TaskState::kAssigned || is_terminal(task->status.state)) continue;
    if (alive.of(task->node_id) != NodeState::kReady) continue;
    Task changed = *task;
    changed.status.timestamp = system.now();
    const auto failing = failing_images.find(task->spec->container.image);
    if (task->desired_state > TaskState::kComplete) {
      changed.status.state = TaskState::kShutdown;
    } else if (failing != failing_images.end()) {
      changed.status.state = TaskState::kFailed;
      changed.status.err = failing->second;
      changed.status.container = {"c0ffee", 0, 137, true};
    } else if (task->status.state < TaskState::kReady) {
      changed.status.state = TaskState::kReady;
    } else if (task->desired_state >= TaskState::kRunning) {
      changed.status.state = TaskState::kRunning;
      changed.status.message = "started";
      changed.status.container = {"c0ffee", 4711, 0, false};
    }
    draft.put(changed);
  }
  propose(draft);
}

void FakeCluster::tick() {
  system.advance(seconds(1));
  deliver();
  if (has_quorum) {
    step_agents();
    run_control_loop();
  }
  system.fire_timers();
  const auto streams = streams_;
  for (const auto& [number, on_batch] : streams) on_batch({log_tail, true, log_error});
}

std::string FakeCluster::join_token(NodeRole role) const {
  const JoinSecrets& secrets = tables_.cluster()->join_secrets;
  return "ESWTKN-1-" + (role == NodeRole::kManager ? secrets.manager : secrets.worker);
}

void FakeCluster::barrier(Done<void> done) {
  system.post([this, done] {
    if (has_quorum) return done({});
    done(
        unavailable("The swarm does not have a leader. It's possible that too few managers are "
                    "online. Make sure more than half of the managers are online."));
  });
}

void FakeCluster::submit(orchestrator::Command command, Done<orchestrator::CommandResult> done) {
  commands.push_back(command);
  system.post([this, command, done] {
    state::Draft draft(tables_);
    size_t state_bytes = 0;
    auto result = orchestrator::execute(command, draft, {alive, system.now(), prng_, state_bytes});
    propose(draft);
    run_control_loop();
    done(std::move(result));
  });
}

std::unique_ptr<Subscription> FakeCluster::watch(
    std::function<void(const Notification&)> on_notification) {
  return watchers_.add(std::move(on_notification));
}

std::unique_ptr<LogStream> FakeCluster::fetch_logs(NodeId, const wire::LogRequest& request,
                                                   std::function<void(wire::LogBatch)> on_batch) {
  log_requests.push_back(request);
  const bool ends_now = !request.follow;
  on_batch({log, ends_now, ends_now ? log_error : ""});
  if (!ends_now) streams_[++last_number_] = std::move(on_batch);
  return std::make_unique<Stream>(streams_, ends_now ? 0 : last_number_);
}

}  // namespace es::daemon::api
