#include "tests/sim/scripted_runtime.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/model/stack.h"
#include "core/state/reservations.h"

namespace es::sim {

namespace {

constexpr Duration kPrepareTime = milliseconds(5);
constexpr Duration kProbeTime = milliseconds(5);

ports::ContainerExited exit_event(int64_t code) {
  ports::ContainerExited exited;
  exited.exit_code = code;
  return exited;
}

bool is_running(const std::optional<ports::ContainerEvent>& last) {
  return last && std::holds_alternative<ports::ContainerStarted>(*last);
}

}  // namespace

std::optional<ports::Image> ScriptedImages::find(const std::string& reference) const {
  ports::Image image;
  image.id = reference;
  image.config.command = {"run"};
  const auto& scripts = runtime_.script().by_image;
  if (const auto script = scripts.find(reference); script != scripts.end())
    image.config.health_check = script->second.health_check;
  return image;
}

void ScriptedRuntime::prepare(TaskId task, const std::string& image,
                              std::function<void(Result<std::string>)> done) {
  const auto scripted = script_.by_image.find(image);
  Behaviour behaviour;
  if (scripted != script_.by_image.end()) {
    const uint64_t count = ++script_.prepared[image];
    if (count % scripted->second.every == 0) behaviour = scripted->second;
  }
  prepared_[task] = behaviour;
  schedule_.after(kPrepareTime, [done = std::move(done), behaviour] {
    if (behaviour.rejects.empty())
      done(std::string("/"));
    else
      done(behaviour.is_unreachable ? unavailable(behaviour.rejects) : invalid(behaviour.rejects));
  });
}

void ScriptedRuntime::start(ports::ContainerConfig config) {
  ContainerState& state = containers_[config.task];
  hold(state, false);
  state = {};
  state.behaviour = prepared_[config.task];
  for (const std::string& variable : config.env) {
    if (variable.starts_with("BEHAVES_AS="))
      state.behaviour = script_.by_image[variable.substr(variable.find('=') + 1)];
  }
  if (script_.on_start) script_.on_start(*this, config);
  state.health_check = config.health_check;
  state.checks_data = config.checks_data;
  state.run = next_run_++;
  state.reserved = config.resources.reservations;
  if (state.behaviour.exits_with != 0) state.slot = config.name.substr(0, config.name.rfind('.'));
  for (const Mount& one : config.mounts) mount(state, one, config.copy_user);
  state.fenced_at = kNever;
  fence(config.task, state);
  state.devices = config.settings.devices;
  if (!state.devices.empty()) open_devices(config.task, state);
  hold(state, true);
  if (!state.behaviour.starts_after) return;
  schedule_.after(*state.behaviour.starts_after,
                  [this, task = config.task, run = state.run] { started(task, run); });
}

// A container that is being stopped may have the path of a device that is gone.
void ScriptedRuntime::open_devices(TaskId task, ContainerState& state) {
  DeviceOpening opening{task, {}};
  for (const DeviceMapping& one : state.devices) {
    for (const auto& [id, other] : containers_) {
      for (const DeviceMapping& held : other.devices) {
        if (other.holds && held.host == one.host && one.host.starts_with("/dev/tty") &&
            !(one.is_shared && held.is_shared) &&
            !(other.is_stopping && held.container != one.container))
          opening.contested = one.host;
      }
    }
  }
  device_openings_.push_back(std::move(opening));
}

// The source of each bind mount is a directory.
void ScriptedRuntime::mount(ContainerState& state, const Mount& mount, const CopyUser& user) {
  if (mount.type == MountType::kBind && !mount.read_only) {
    state.storage = Storage::kStateful;
    if (mount.source.starts_with("/srv")) openings_.push_back({state.slot, {mount.source, {}, {}}});
  }
  if (!mount.is_volume()) return;
  create_volume({mount.source, mount.volume.labels, mount.volume.driver.options});
  Volume& volume = volumes_.at(mount.source);
  volume.labels[kOpenedLabel] =
      std::to_string(parse_count(volume.labels[kOpenedLabel]).value_or(0) + 1);
  script_.earlier_states.push_back(number_of(volume, kStateLabel));
  volume.labels[kStateLabel] = std::to_string(script_.earlier_states.size() - 1);
  if (const CopyRecord before = volume.record; !volume.labels.contains(kAnonymousLabel)) {
    volume.record = opened_by(before, user, 2 * script_.earlier_states.size());
    if (volume.record != before) report_volumes();
  }
  if (holds_state(volume) && !mount.read_only) state.storage = Storage::kStateful;
  if (!is_bindable(volume)) return;
  VolumeOpening opening{state.slot, volume};
  for (const auto& [task, other] : containers_) {
    if (!other.holds || !other.volumes.contains(volume.name)) continue;
    opening.has_stopping_user = opening.has_stopping_user || other.is_stopping;
    opening.has_user_in_slot =
        opening.has_user_in_slot || (!state.slot.empty() && other.slot == state.slot);
  }
  openings_.push_back(std::move(opening));
  state.volumes.insert(volume.name);
}

void ScriptedRuntime::create_volume(Volume volume) {
  if (volumes_.contains(volume.name)) return;
  volume.created_at = WallTime{++script_.volume_count};
  if (volume.record.lineage.data == 0)
    volume.record.lineage.data = record_number(2 * static_cast<uint64_t>(script_.volume_count));
  volumes_.emplace(volume.name, volume);
  report_volumes();
}

void ScriptedRuntime::put_volume(Volume volume) {
  const std::string name = volume.name;
  volumes_[name] = std::move(volume);
  report_volumes();
}

bool ScriptedRuntime::has_open(const std::string& volume, const std::string& slot) const {
  return std::ranges::any_of(containers_, [&](const auto& one) {
    return one.second.holds && one.second.volumes.contains(volume) &&
           (slot.empty() || one.second.slot == slot);
  });
}

Instant ScriptedRuntime::last_open(const std::string& volume) const {
  return has_open(volume)              ? schedule_.now()
         : closed_at_.contains(volume) ? closed_at_.at(volume)
                                       : Instant();
}

void ScriptedRuntime::fence_volumes(const ports::VolumeDeadlines& deadlines) {
  deadlines_ = deadlines;
  for (auto& [task, state] : containers_) fence(task, state);
}

// The fence needs no daemon. It is as late as it may be: a clock that is 10 % slow, its rounding, and a
// container that takes two seconds to die.
void ScriptedRuntime::fence(TaskId task, ContainerState& state) {
  constexpr Duration kLateness = kLeaseDuration / 10 + seconds(3);
  Instant at = kNever;
  for (const auto& [name, deadline] : deadlines_) {
    if (state.volumes.contains(name) || name == ports::shared_storage_name(task))
      at =
          earlier(at, deadline ? *deadline + (state.volumes.contains(name) ? kLateness : seconds(1))
                               : state.fenced_at);
  }
  if (std::exchange(state.fenced_at, at) == at || at == kNever) return;
  schedule_.after(std::max(at - schedule_.now(), Duration()), [this, task, at, run = state.run] {
    if (containers_.contains(task) && containers_.at(task).fenced_at == at) exited(task, run, 137);
  });
}

void ScriptedRuntime::remove_volume(const std::string& name) {
  if (volumes_.erase(name) > 0) report_volumes();
}

void ScriptedRuntime::set_volume_aside(const std::string& name, const std::string& new_name,
                                       const SetAside& why) {
  if (!volumes_.contains(name) || volumes_.contains(new_name)) return;
  Volume volume = std::move(volumes_.extract(name).mapped());
  volume.name = new_name;
  volume.labels.erase(kHandedOverLabel);
  volume.set_aside = why;
  volume.record = {};
  volumes_.emplace(new_name, std::move(volume));
  report_volumes();
}

void ScriptedRuntime::watch_volumes(std::function<void(std::vector<VolumeSummary>)> on_change) {
  on_volumes_ = std::move(on_change);
  report_volumes();
}

void ScriptedRuntime::report_volumes() {
  std::vector<VolumeSummary> all;
  for (const auto& [name, volume] : volumes_) {
    const auto move = VolumeMoveId::parse(label_value(volume.labels, kHandedOverLabel));
    all.push_back(summary_of(volume, move.value_or(VolumeMoveId())));
    all.back().stamp = number_of(volume, kStampLabel);
  }
  if (const auto on_change = on_volumes_) on_change(std::move(all));
}

void ScriptedRuntime::started(TaskId task, uint64_t run) {
  const auto found = containers_.find(task);
  if (found == containers_.end() || found->second.run != run || found->second.last) return;
  if (faults_.starts_hang) {
    found->second.held_back = true;
    return;
  }
  found->second.last = ports::ContainerStarted{static_cast<int64_t>(run),
                                               found->second.health_check, found->second.storage};
  found->second.started_at = schedule_.now();
  ++started_total_;
  script_.started.push_back(task);
  if (found->second.behaviour.exits_with) {
    schedule_.after(
        found->second.behaviour.exits_after,
        [this, task, run, code = *found->second.behaviour.exits_with] { exited(task, run, code); });
  }
  if (listener_) listener_(task, *found->second.last);
}

void ScriptedRuntime::probe(TaskId task, std::function<void(Probe)> done) {
  schedule_.after(kProbeTime, [this, task, done = std::move(done)] {
    bool passes = runs(task);
    if (passes) {
      const ContainerState& state = containers_.at(task);
      const Duration age = schedule_.now() - state.started_at;
      const auto& until = state.behaviour.healthy_until;
      passes = age >= state.behaviour.healthy_from && (!until || age < *until);
    }
    done({{}, {}, passes ? 0 : 1, {}});
  });
}

void ScriptedRuntime::exited(TaskId task, uint64_t run, int64_t code) {
  const auto found = containers_.find(task);
  if (found == containers_.end() || found->second.run != run) return;
  if (found->second.last && !is_running(found->second.last)) return;
  ports::ContainerExited exit = exit_event(code);
  exit.is_data_unchanged =
      found->second.checks_data &&
      (!found->second.behaviour.writes || found->second.storage != Storage::kStateful);
  exit.has_passed_deadline = code == 137 && found->second.fenced_at <= schedule_.now();
  found->second.last = exit;
  hold(found->second, false);
  if (faults_.exits_are_lost) {
    found->second.held_back = true;
    return;
  }
  if (listener_) listener_(task, exit);
}

// A container that has not started yet ends without ever running, like a real one that is killed
// between create and start.
void ScriptedRuntime::stop(TaskId task) {
  const auto found = containers_.find(task);
  if (found == containers_.end()) return;
  found->second.is_stopping = true;
  schedule_.after(found->second.behaviour.stops_after,
                  [this, task, run = found->second.run] { exited(task, run, 143); });
}

void ScriptedRuntime::kill(TaskId task) {
  if (!runs(task)) return;
  schedule_.after({}, [this, task, run = containers_.at(task).run] { exited(task, run, 137); });
}

bool ScriptedRuntime::kill(TaskId task, int64_t exit_code) {
  const auto found = containers_.find(task);
  if (found == containers_.end() || !is_running(found->second.last)) return false;
  exited(task, found->second.run, exit_code);
  return true;
}

Result<std::vector<ports::AdoptedContainer>> ScriptedRuntime::adopt() {
  marks_.clear();
  deadlines_.clear();
  network_state_.clear();  // the first update of the new daemon removes them
  std::vector<ports::AdoptedContainer> found;
  for (const auto& [task, state] : containers_) {
    // If the container is still starting, report it as running. An event with its outcome follows
    // later.
    found.push_back({task, state.last.value_or(ports::ContainerStarted{})});
  }
  return found;
}

void ScriptedRuntime::remove(TaskId task) {
  const auto found = containers_.find(task);
  if (found == containers_.end()) return;
  hold(found->second, false);
  containers_.erase(found);
}

void ScriptedRuntime::hold(ContainerState& state, bool holds) {
  if (state.holds == holds) return;
  state.holds = holds;
  for (const std::string& volume : state.volumes) closed_at_[volume] = schedule_.now();
  ++changes_;
  if (holds)
    state::add(reserved_, state.reserved);
  else
    state::subtract(reserved_, state.reserved);
}

void ScriptedRuntime::set_faults(Faults faults) {
  faults_ = faults;
  for (auto& [task, state] : containers_) {
    if (!state.held_back) continue;
    state.held_back = false;
    schedule_.after(milliseconds(1), [this, task, run = state.run] {
      const auto found = containers_.find(task);
      if (found == containers_.end() || found->second.run != run) return;
      if (!found->second.last)
        started(task, run);
      else if (listener_)
        listener_(task, *found->second.last);
    });
  }
}

void ScriptedRuntime::power_off() {
  for (auto& [task, state] : containers_) hold(state, false);
  containers_.clear();
  prepared_.clear();
  set_listener(nullptr);
}

std::set<TaskId> ScriptedRuntime::running() const {
  std::set<TaskId> tasks;
  for (const auto& [task, state] : containers_) {
    if (is_running(state.last)) tasks.insert(task);
  }
  return tasks;
}

void ScriptedRuntime::probe_paths(const std::vector<NodeId>& nodes, bool all_have_tunnels,
                                  std::function<void(ProbedPaths)> done) {
  NodeId self;
  const auto is_lost = [this](NodeId node) {
    return marks_.contains(node) && marks_.at(node).first;
  };
  const bool has_lost_node = std::ranges::any_of(nodes, is_lost);
  std::set<NodeId> with_tasks;
  for (const auto& [id, state] : network_state_) {
    if (all_have_tunnels && script_.paths.empty() && !has_lost_node) break;  // they do not matter
    const auto* peer = std::get_if<wire::PeerRecord>(&state);
    if (peer != nullptr && peer->is_self) self = peer->id;
    const auto* endpoint = std::get_if<wire::Endpoint>(&state);
    if (endpoint != nullptr && endpoint->may_get_traffic()) with_tasks.insert(endpoint->node);
  }
  Duration time = kProbeTime;
  const auto state_of = [&](NodeId other) {
    const auto fault = script_.paths.find({std::min(self, other), std::max(self, other)});
    if (is_lost(other) && !script_.is_connected(self, other)) return PathState::kDead;
    if (fault == script_.paths.end()) return PathState::kWorks;
    if (has_failed(fault->second)) time = seconds(1);
    return fault->second;
  };
  ProbedPaths result{{}, state_of({}), GatewayState::kAnswers};
  for (const NodeId node : nodes) {
    const bool is_probed = all_have_tunnels || with_tasks.contains(node);
    result.nodes.push_back({node, is_probed ? state_of(node) : PathState::kUnknown});
  }
  schedule_.after(time, [done = std::move(done), result = std::move(result)] { done(result); });
}

size_t ScriptedRuntime::count_backends() const {
  std::map<ServiceId, std::pair<size_t, size_t>> counts;  // running, fallbacks
  for (const auto& [id, state] : network_state_) {
    const auto* endpoint = std::get_if<wire::Endpoint>(&state);
    if (endpoint == nullptr) continue;
    const auto [is_lost, may_answer] =
        marks_.contains(endpoint->node) ? marks_.at(endpoint->node) : std::pair(false, false);
    counts[endpoint->service].first += endpoint->is_running && !is_lost;
    counts[endpoint->service].second += endpoint->is_fallback && (!is_lost || may_answer);
  }
  size_t count = 0;
  for (const auto& [service, one] : counts) count += one.first > 0 ? one.first : one.second;
  return count;
}

bool ScriptedRuntime::runs(TaskId task) const {
  const auto found = containers_.find(task);
  return found != containers_.end() && is_running(found->second.last);
}

bool ScriptedRuntime::cuts_uplink() const {
  return std::ranges::any_of(containers_, [](const auto& one) {
    return one.second.behaviour.cuts_uplink && is_running(one.second.last);
  });
}

void ScriptedRuntime::update_network(const std::vector<wire::NetworkState>& put,
                                     const std::vector<wire::NetworkStateId>& removed,
                                     wire::NetworkStateScope) {
  for (const wire::NetworkState& item : put)
    network_state_.insert_or_assign(wire::id_of(item), item);
  for (const wire::NetworkStateId id : removed) network_state_.erase(id);
}

}  // namespace es::sim
