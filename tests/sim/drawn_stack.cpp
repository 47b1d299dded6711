#include "tests/sim/drawn_stack.h"

#include <algorithm>

#include "core/base/text.h"

namespace es::sim {

namespace {

constexpr size_t kMaxDrawnServices = 6;

}  // namespace

DrawnStack::DrawnStack(Script& script, uint64_t seed) : script_(script), prng_(seed) {
  Behaviour& misconfigured = script_.by_image["misconfigured"];
  misconfigured.exits_with = 1;
  misconfigured.exits_after = prng_.chance(1, 2) ? milliseconds(300) : seconds(8);
  for (uint64_t count = 2 + prng_.below(4); count > 0; --count) add();
}

void DrawnStack::give_name(Entry& entry) {
  entry.name = (entry.is_step() ? "step" : "app") + std::to_string(++counter_);
}

void DrawnStack::upgrade(Entry& entry) {
  entry.version = ++counter_;
  Behaviour& behaviour = script_.by_image[entry.image()];
  if (prng_.chance(1, 3)) behaviour.stops_after = seconds(2);
  if (!entry.is_step()) return;
  behaviour.exits_with = 0;
  behaviour.exits_after = seconds(2);
}

void DrawnStack::add() {
  using enum Kind;
  Entry entry;
  entry.kind =
      std::array{kWeb, kWeb, kDatabase, kDatabase, kAgent, kStep, kStep, kJob}[prng_.below(8)];
  give_name(entry);
  entry.program = "program" + std::to_string(counter_);
  upgrade(entry);
  if (entry.kind == kDatabase) entry.volume = "data" + std::to_string(counter_);
  entry.is_mirrored = entry.kind == kDatabase && prng_.chance(1, 2);
  if (entry.kind == kWeb) entry.replicas = 1 + prng_.below(2);
  entry.starts_first = entry.kind == kWeb && prng_.chance(1, 2);
  if (!entry.is_step() && prng_.chance(1, 2)) entry.port = static_cast<uint16_t>(8'000 + counter_);
  if (prng_.chance(1, 10)) entry.failure_action = FailureAction::kPause;
  const size_t place =
      entry.is_step() && !entries_.empty() ? prng_.below(entries_.size()) : entries_.size();
  if (place > 0 && prng_.chance(1, 2)) entry.needs.insert(entries_[prng_.below(place)].program);
  if (place < entries_.size()) {
    entries_[place].needs.insert(entry.program);
    entry.volume = entries_[place].volume;
  }
  entries_.insert(entries_.begin() + static_cast<ptrdiff_t>(place), std::move(entry));
}

void DrawnStack::edit_one() {
  const size_t index = prng_.below(entries_.size());
  Entry& entry = entries_[index];
  switch (prng_.below(11)) {
    case 0:
      if (entries_.size() < kMaxDrawnServices) add();
      break;
    case 1:
      if (entries_.size() > 1) entries_.erase(entries_.begin() + static_cast<ptrdiff_t>(index));
      break;
    case 2:
      give_name(entry);
      break;
    case 3:
      if (Entry& other = pick(); !entry.is_step() && !other.is_step())
        std::swap(entry.port, other.port);
      break;
    case 4:
      entry.needs.clear();
      if (index > 0) entry.needs.insert(entries_[prng_.below(index)].program);
      break;
    case 5:
      if (entry.kind == Kind::kDatabase) entry.volume = "data" + std::to_string(++counter_);
      if (entry.kind == Kind::kWeb) entry.replicas = 1 + prng_.below(3);
      break;
    case 6:
      entry.is_mirrored = entry.kind == Kind::kDatabase && !entry.is_mirrored;
      break;
    case 7:
    case 8:
      entry.setting = "SETTING=" + std::to_string(++counter_);
      break;
    default:
      upgrade(entry);
  }
}

ServiceSpec DrawnStack::spec_of(const Entry& entry) const {
  ServiceSpec spec;
  spec.name = entry.name;
  spec.labels[kStackLabel] = kDrawnStackName;
  if (entry.is_mirrored) spec.labels[kMirrorLabel] = "10s";
  if (entry.kind == Kind::kAgent)
    spec.mode.global.emplace();
  else if (entry.kind == Kind::kJob)
    spec.mode.replicated_job.emplace();
  else
    spec.mode.replicated = ReplicatedMode{entry.replicas};
  if (entry.starts_first) spec.update.emplace().order = UpdateOrder::kStartFirst;
  if (entry.port != 0)
    spec.endpoint =
        EndpointSpec{{}, {{{}, PortProtocol::kTcp, 80, entry.port, PublishMode::kIngress}}};
  TaskSpec& task = spec.task.own();
  if (entry.is_step())
    task.restart.condition =
        entry.version % 2 == 0 ? RestartCondition::kNone : RestartCondition::kOnFailure;
  ContainerSpec& container = task.container;
  container.image = entry.image();
  container.env = {std::string(kImageVariable) + entry.image()};
  if (!entry.setting.empty()) container.env.push_back(entry.setting);
  if (!entry.volume.empty()) container.mounts = {{MountType::kVolume, entry.volume, "/data"}};
  std::vector<std::string> dependencies;
  for (const Entry& other : entries_) {
    if (!entry.needs.contains(other.program)) continue;
    if (entry.kind == Kind::kWeb && entry.port == 0 && !entry.starts_first &&
        other.kind == Kind::kDatabase)
      container.labels[kNetworkModeLabel] = std::string(kServiceNetworkPrefix) + other.name;
    dependencies.push_back(other.name + (other.is_step() ? ":service_completed_successfully" : ""));
  }
  if (!dependencies.empty()) container.labels[kDependsOnLabel] = joined_with(dependencies, ",");
  return spec;
}

StackRelease DrawnStack::file() const {
  StackRelease release;
  release.stack = kDrawnStackName;
  for (const Entry& entry : entries_) {
    release.services.push_back(spec_of(entry));
    release.plans.push_back({entry.failure_action});
  }
  return release;
}

StackRelease DrawnStack::edit(bool has_fault) {
  for (uint64_t count = prng_.below(4); count > 0; --count) edit_one();
  if (!has_fault) return file();
  Entry& entry = pick();
  if (!entry.is_step() && prng_.chance(1, 2)) {
    const std::string good = std::exchange(entry.setting, kBadSetting);
    StackRelease release = file();
    entry.setting = good;
    return release;
  }
  upgrade(entry);
  faulty_images_.insert(entry.image());
  Behaviour& behaviour = script_.by_image[entry.image()];
  behaviour.exits_with = 1;
  // A crash after the monitor period is a matter for the trial.
  behaviour.exits_after = entry.is_step() || prng_.chance(1, 2) ? milliseconds(300) : seconds(8);
  behaviour.writes = prng_.chance(1, 2);
  if (prng_.chance(1, 5)) behaviour.rejects = "no such image";
  StackRelease release = file();
  upgrade(entry);
  return release;
}

bool DrawnStack::is_faulty(const ServiceSpec& spec) const {
  const ContainerSpec& container = spec.task->container;
  return faulty_images_.contains(container.image) ||
         std::ranges::count(container.env, kBadSetting) > 0;
}

}  // namespace es::sim
