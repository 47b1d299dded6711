#include "platform/linux/cgroup/tree.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <set>

#include "core/base/text.h"
#include "platform/linux/cgroup/cpu_weights.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::cgroup {

namespace {

constexpr const char* kTaskControllers[] = {"cpu", "memory", "pids"};
// A running container cannot leave its cgroup, which holds its memory and its rules for devices.
constexpr const char* kUnreserved = "unreserved";
constexpr int kMaxDepth = 8;  // bounds the recursion into cgroups that a task has created

int64_t read_number(const std::string& path) {
  return leading_number<int64_t>(os::read_small_file(path).value_or("0"));
}

Counters read_counters(const std::string& path) {
  const std::string text = os::read_small_file(path).value_or("");
  Counters counters;
  for (const std::string_view line : split_nonempty(text, '\n')) {
    const auto [name, number] = cut_at(line, ' ');
    counters[std::string(name)] = leading_number<int64_t>(number);
  }
  return counters;
}

std::set<std::string> directories_in(const std::string& path) {
  std::set<std::string> names;
  os::DirectoryReader directory(path);
  while (const dirent* entry = directory.next()) {
    if (entry->d_type == DT_DIR) names.insert(entry->d_name);
  }
  return names;
}

// rmdir(2) removes a cgroup with its files, but only if there are no cgroups below it. The task may
// have created some, so they are removed first.
Status remove_directories(const std::string& path, int depth) {
  if (depth < kMaxDepth) {
    for (const std::string& name : directories_in(path))
      ES_CHECK(remove_directories(path + "/" + name, depth + 1));
  }
  if (rmdir(path.c_str()) == 0 || errno == ENOENT) return {};
  if (errno == EBUSY) return unavailable("processes are still in " + path);
  return os::os_error("cannot remove " + path);
}

void kill_listed(const std::string& procs_file) {
  const std::string text = os::read_small_file(procs_file).value_or("");
  for (const std::string_view line : split_nonempty(text, '\n')) {
    const auto pid = static_cast<pid_t>(leading_number<int64_t>(line));
    if (pid > 1) ::kill(pid, SIGKILL);
  }
}

}  // namespace

Tree::Tree(Host host, std::string parent) : host_(std::move(host)), parent_(std::move(parent)) {}

std::string Tree::directory(const std::string& hierarchy, const std::string& name) const {
  if (name.empty()) return hierarchy + parent_;
  const std::string unreserved = hierarchy + task_path(kUnreserved + ("/" + name));
  return os::exists(unreserved) ? unreserved : hierarchy + task_path(name);
}

std::string Tree::control_file(std::string_view controller, const std::string& name,
                               const char* file) const {
  const auto found = host_.controllers.find(controller);
  return found == host_.controllers.end() ? "" : directory(found->second, name) + "/" + file;
}

Status Tree::prepare(int64_t cpu_count) {
  cpu_count_ = cpu_count;
  if (host_.layout == Layout::kNone) return {};
  ES_CHECK(unified() ? prepare_v2() : prepare_v1());
  lift_memory_limits();  // those of a daemon that was killed together with its guard
  return {};
}

void Tree::set_cpu_weight(const std::string& name, int64_t weight) {
  constexpr int64_t kDefaultShares = 1'024;
  if (cpu_weights_[name] == weight) return;
  const Status written = os::write_small_file(
      control_file("cpu", name, unified() ? "cpu.weight" : "cpu.shares"),
      std::to_string(unified() ? weight : weight * kDefaultShares / kDefaultCpuWeight));
  cpu_weights_[name] = written.ok() ? weight : 0;
}

void Tree::share_cpu(const std::map<std::string, int64_t>& reserved_nano) {
  if (!host_.has("cpu")) return;
  const CpuWeights weights =
      cpu_weights(cpu_count_, std::ranges::to<std::vector>(std::views::values(reserved_nano)));
  const std::set<std::string> grouped = directories_in(control_file("cpu", kUnreserved, ""));
  int64_t group_weight = 0;
  for (const auto& [name, weight] :
       std::views::zip(std::views::keys(reserved_nano), weights.tasks)) {
    set_cpu_weight(name, weight);
    if (grouped.contains(name)) group_weight += weight;
  }
  if (group_weight > 0) set_cpu_weight(kUnreserved, std::min(group_weight, kMaxCpuWeight));
  tree_weight_ = weights.tree;
  yield_cpu(yields_cpu_);
}

void Tree::yield_cpu(bool yields) {
  yields_cpu_ = yields;
  if (tree_weight_ != 0)
    set_cpu_weight("", yields ? cpu_weights(cpu_count_, {}).tree : tree_weight_);
}

Status Tree::prepare_v1() const {
  for (const char* name : kTaskControllers) {
    if (host_.has(name))
      ES_CHECK(os::make_directories(directory(host_.controllers.at(name), ""), 0755));
  }
  return {};
}

Status Tree::enable_controllers(const std::string& path) const {
  for (const char* name : kTaskControllers) {
    if (host_.has(name))
      ES_CHECK(os::write_small_file(path + "/cgroup.subtree_control", std::string("+") + name));
  }
  return {};
}

Status Tree::prepare_v2() const {
  ES_CHECK(os::make_directories(directory(host_.unified, ""), 0755));
  // A cgroup can use a controller only if every cgroup above it enables it in
  // cgroup.subtree_control.
  const std::string path = task_path("");
  for (size_t slash = 0; slash != path.npos; slash = path.find('/', slash + 1))
    ES_CHECK(enable_controllers(host_.unified + path.substr(0, slash)));
  return {};
}

bool Tree::swap_accounting() const {
  if (!host_.has("memory")) return false;
  return os::exists(
      control_file("memory", "", unified() ? "memory.swap.max" : "memory.memsw.limit_in_bytes"));
}

std::string Tree::oom_events_file(const std::string& name) const {
  return control_file("memory", name, unified() ? "memory.events" : "memory.oom_control");
}

void Tree::update_parents() const {
  if (!unified() || !host_.has("memory")) return;
  update_memory_min(kUnreserved);
  update_memory_min("");
}

// The kernel ignores memory.min of a cgroup unless that of its parent covers it.
void Tree::update_memory_min(const std::string& name) const {
  const std::string parent = control_file("memory", name, "");
  int64_t sum = 0;
  for (const std::string& child : directories_in(parent))
    sum += read_number(parent + child + "/memory.min");
  static_cast<void>(os::write_small_file(parent + "memory.min", std::to_string(sum)).ok());
}

// In a hybrid layout, a runtime may leave the unified hierarchy alone.
std::string Tree::path_of(const std::string& name) const {
  const auto v1 = std::ranges::find_if(host_.hierarchies, [&](const std::string& one) {
    return one.ends_with("/memory") || one.ends_with("/pids") || one.ends_with("/freezer");
  });
  return directory(v1 != host_.hierarchies.end() ? *v1 : *host_.hierarchies.begin(), name);
}

std::string Tree::freezer_file(const std::string& name) const {
  return unified() ? directory(host_.unified, name) + "/cgroup.freeze"
                   : control_file("freezer", name, "freezer.state");
}

bool Tree::is_frozen(const std::string& name) const {
  const Result<std::string> state = os::read_small_file(
      unified() ? directory(host_.unified, name) + "/cgroup.events" : freezer_file(name));
  if (!state.ok()) return state.error().code == Errc::kNotFound;
  return state->find(unified() ? "frozen 1" : "FROZEN") != std::string::npos;
}

void Tree::thaw(const std::string& name) const {
  static_cast<void>(os::write_small_file(freezer_file(name), unified() ? "0" : "THAWED").ok());
}

void Tree::kill(const std::string& name) const {
  for (const std::string& hierarchy : host_.hierarchies) {
    const std::string path = directory(hierarchy, name);
    // v2 since Linux 5.14: one write kills all processes.
    if (hierarchy == host_.unified && os::write_small_file(path + "/cgroup.kill", "1").ok())
      continue;
    kill_listed(path + "/cgroup.procs");
  }
}

Status Tree::remove(const std::string& name) const {
  for (const std::string& hierarchy : host_.hierarchies)
    ES_CHECK(remove_directories(directory(hierarchy, name), 0));
  return {};
}

Usage Tree::usage(const std::string& name) const {
  const auto memory_file = [&](const char* file) { return control_file("memory", name, file); };
  Usage used;
  used.pids = read_number(control_file("pids", name, "pids.current"));
  used.max_pids = read_number(control_file("pids", name, "pids.max"));
  used.memory_stat = read_counters(memory_file("memory.stat"));
  // In v2, the file exists without the controller, too.
  Counters cpu = read_counters(unified() ? directory(host_.unified, name) + "/cpu.stat"
                                         : control_file("cpu", name, "cpu.stat"));
  used.periods = cpu["nr_periods"];
  used.throttled_periods = cpu["nr_throttled"];
  if (unified()) {
    used.memory_bytes = read_number(memory_file("memory.current"));
    used.max_memory_bytes = read_number(memory_file("memory.peak"));
    used.memory_failures = read_counters(memory_file("memory.events"))["oom"];
    used.cpu_ns = 1'000 * cpu["usage_usec"];
    used.user_ns = 1'000 * cpu["user_usec"];
    used.system_ns = 1'000 * cpu["system_usec"];
    used.throttled_ns = 1'000 * cpu["throttled_usec"];
  } else {
    used.memory_bytes = read_number(memory_file("memory.usage_in_bytes"));
    used.max_memory_bytes = read_number(memory_file("memory.max_usage_in_bytes"));
    used.memory_failures = read_number(memory_file("memory.failcnt"));
    used.cpu_ns = read_number(control_file("cpuacct", name, "cpuacct.usage"));
    Counters ticks = read_counters(control_file("cpuacct", name, "cpuacct.stat"));
    const int64_t tick_ns = 1'000'000'000 / sysconf(_SC_CLK_TCK);
    used.user_ns = tick_ns * ticks["user"];
    used.system_ns = tick_ns * ticks["system"];
    used.throttled_ns = cpu["throttled_time"];
  }
  return used;
}

// In v1, and without the memory controller, the kernel charges buffered writes to the root cgroup.
// Linux 6.12 does so even for those that the task's own fsync writes out.
BlockIo Tree::block_io(const std::string& name, const std::string& disk) const {
  if (unified() && host_.has("memory")) {
    if (const auto text = os::read_small_file(control_file("io", name, "io.stat")); text.ok())
      return sum_io_stat(*text, disk);
  }
  return sum_process_io(processes(name), disk);
}

Memory Tree::memory(const std::string& name) const {
  const std::string files = control_file("memory", name, "");
  if (files.empty()) return {};
  Counters stat = read_counters(files + "memory.stat");
  const std::string prefix = unified() ? "" : "total_";
  Memory memory;
  memory.charged_bytes =
      read_number(files + (unified() ? "memory.current" : "memory.usage_in_bytes"));
  memory.cached_bytes = stat[prefix + "active_file"] + stat[prefix + "inactive_file"];
  // v1 does not say how much of the kernel's memory is a cache, so none of that counts there.
  memory.used_bytes =
      unified() ? std::max<int64_t>(
                      memory.charged_bytes - memory.cached_bytes - stat["slab_reclaimable"], 0)
                : stat["total_rss"] + stat["total_shmem"];
  memory.swap_charged_bytes =
      unified() ? read_number(files + "memory.swap.current") : stat["total_swap"];
  memory.swapped_bytes =
      std::max<int64_t>(memory.swap_charged_bytes - (unified() ? stat["swapcached"] : 0), 0);
  // These two lists have the heap and the files in memory, but no locked pages. A task may have
  // no swap, or less than it could use.
  memory.swappable_bytes = stat[prefix + "active_anon"] + stat[prefix + "inactive_anon"];
  const std::string max_swap = os::read_small_file(files + "memory.swap.max").value_or("max");
  if (!max_swap.starts_with("max")) {
    const int64_t room_bytes = leading_number<int64_t>(max_swap) - memory.swap_charged_bytes;
    memory.swappable_bytes = std::clamp<int64_t>(room_bytes, 0, memory.swappable_bytes);
  }
  memory.oom_kills = read_counters(oom_events_file(name))["oom_kill"];
  return memory;
}

// Before Linux 6.16, which honours O_NONBLOCK, the writer reclaims what is above the new ceiling. Swap
// is closed meanwhile, so that it only drops caches, and never waits for a compression or a disk.
bool Tree::limit_memory(int64_t ceiling_bytes, int64_t swap_bytes) const {
  if (!unified() || !host_.has("memory")) return false;
  const auto set = [this](const char* name, int64_t bytes) {
    const auto file = os::open_file(control_file("memory", "", name), O_WRONLY | O_NONBLOCK);
    return file.ok() && os::write_all(file->get(), std::to_string(bytes));
  };
  if (read_number(control_file("memory", "", "memory.current")) > ceiling_bytes)
    set("memory.swap.max", 0);
  const bool is_set = set("memory.high", ceiling_bytes);
  set("memory.swap.max", swap_bytes);
  return is_set;
}

void Tree::lift_memory_limits() const {
  for (const std::string& file : memory_limit_files())
    static_cast<void>(os::write_small_file(file, "max").ok());
}

std::vector<std::string> Tree::memory_limit_files() const {
  if (!unified() || !host_.has("memory")) return {};
  return {control_file("memory", "", "memory.high"), control_file("memory", "", "memory.swap.max")};
}

std::string Tree::reclaim_file() const {
  const std::string file = control_file("memory", "", "memory.reclaim");
  return unified() && os::exists(file) ? file : "";
}

std::vector<os::FileHandle> Tree::open_memory_events() const {
  std::vector<os::FileHandle> files;
  if (!unified() || !host_.has("memory")) return files;
  for (const char* name : {"memory.events", "memory.swap.events"}) {
    auto file = os::open_file(control_file("memory", "", name), O_RDONLY);
    // Only a read ends the last event.
    if (file.ok() && os::read_rest(file->get(), "", os::kSmallFileBytes).ok())
      files.push_back(std::move(*file));
  }
  return files;
}

std::vector<int> Tree::processes(const std::string& name) const {
  std::set<int> found;
  for (const std::string& hierarchy : host_.hierarchies) {
    const std::string text =
        os::read_small_file(directory(hierarchy, name) + "/cgroup.procs").value_or("");
    for (const std::string_view line : split_nonempty(text, '\n'))
      found.insert(static_cast<int>(leading_number<int64_t>(line)));
  }
  return {found.begin(), found.end()};
}

}  // namespace es::cgroup
