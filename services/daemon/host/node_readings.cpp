#include "services/daemon/host/node_readings.h"

#include <unistd.h>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/api_mount.h"
#include "platform/linux/board/machine.h"
#include "platform/linux/cgroup/pressure.h"
#include "platform/linux/dataplane/host_addresses.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::daemon {

namespace {

// The line "cpu" of proc_stat(5): user, nice, system, idle, iowait, irq, softirq, steal. The times
// of guests, which follow, are already part of the first two.
void read_processor_times(const board::Machine& machine, wire::NodeReadings& readings) {
  constexpr size_t kIdle = 4, kIoWait = 5, kSteal = 8;
  const std::string text = machine.text("/proc/stat");
  const auto columns = split_nonempty(cut_at(text, '\n').first, ' ');
  if (columns.size() <= kSteal) return;
  const int64_t tick_ns = seconds(1).ns / sysconf(_SC_CLK_TCK);
  int64_t busy_ns = 0;
  int64_t idle_ns = 0;
  for (size_t i = 1; i <= kSteal; ++i)
    (i == kIdle || i == kIoWait ? idle_ns : busy_ns) +=
        tick_ns * board::first_number(columns[i]).value_or(0);
  readings.cpu_busy_ns = busy_ns;
  readings.cpu_total_ns = busy_ns + idle_ns;
}

std::optional<int64_t> scaled_number(std::string_view text, int64_t unit) {
  const auto count = board::first_number(text);
  return count ? std::optional(*count * unit) : std::nullopt;
}

// The name may mean another image by now, so the task's root file system is asked.
std::vector<std::string> registry_digests_of(const images::LocalImages& images, const Task& task) {
  const std::string& reference = task.spec->container.image;
  if (reference.find('@') != reference.npos) return {};
  const auto name = images::RemoteName::parse(reference);
  const std::string id = images.root_of(task.id).image_id;
  const std::optional<ports::Image> image = id.empty() ? std::nullopt : images.find(id);
  if (!name.ok() || !image || !image->is_copy) return {};
  std::vector<std::string> digests;
  for (const std::string& one : image->digests) {
    if (one.starts_with(name->repository + "@") && digests.size() < wire::kMaxImageDigests)
      digests.push_back(one.substr(name->repository.size() + 1));
  }
  return digests;
}

wire::TaskReadings read_task(const cgroup::Tree& cgroups, TaskId task) {
  const cgroup::Usage used = cgroups.usage(task.to_string());
  wire::TaskReadings readings{task, {}, {}};
  if (used.cpu_ns > 0) readings.cpu_ns = used.cpu_ns;
  if (used.memory_bytes > 0) readings.memory_bytes = used.working_set_bytes();
  return readings;
}

// Docker need not run. The name of an anonymous volume is 64 hexadecimal digits.
std::vector<std::string> docker_volume_names(const board::Machine& machine) {
  constexpr size_t kMaxNamesBytes = 8 << 10;
  const std::string root = json::text_at(
      json::parse(machine.text("/etc/docker/daemon.json")).value_or({}), "/data-root");
  const std::string path = root.empty() ? kDockerVolumesPath : root + "/volumes";
  std::vector<std::string> names;
  size_t bytes = 0;
  os::DirectoryReader directory(path);
  while (const dirent* one = directory ? directory.next() : nullptr) {
    const std::string name = one->d_name;
    const bool is_anonymous =
        name.size() == 64 && name.find_first_not_of("0123456789abcdef") == name.npos;
    if (!is_anonymous && os::exists(path + "/" + name + "/_data") &&
        (bytes += name.size()) < kMaxNamesBytes)
      names.push_back(name);
  }
  return names;
}

std::vector<wire::DamagedImage> find_damaged_images(
    const images::LocalImages& images, const std::map<TaskId, agent::LocalTask>& tasks) {
  std::vector<wire::DamagedImage> found;
  const auto add = [&](const ports::Image& image, const std::string& service) {
    const wire::DamagedImage one{!image.tags.empty()
                                     ? image.tags[0]
                                     : image.id.substr(0, std::string_view("sha256:").size() + 12),
                                 service};
    if (found.size() < wire::kMaxDamagedImages && std::ranges::count(found, one) == 0)
      found.push_back(one);
  };
  if (!images.store().damaged_layers().empty()) {
    for (const ports::Image& image : images.list()) {
      if (images.is_damaged(image)) add(image, "");
    }
  }
  for (const auto& [id, local] : tasks) {
    const images::LocalImages::Root root = images.root_of(id);
    if (!root.is_damaged || !container_runs(local.status)) continue;
    if (const auto image = images.find(root.image_id); image && !images.is_damaged(*image))
      add(*image, local.task.service_name);
  }
  return found;
}

}  // namespace

wire::NodeReadings read_node(const Resources& node, bool with_tasks) {
  const board::Machine machine;
  wire::NodeReadings readings;
  node.time.add_readings(readings);
  readings.board = node.host.read_board();
  readings.settings_errors = node.host.settings_check().errors(node.settings.config_file);
  readings.updates = node.host.settings_check().updates();
  readings.report_error = os::read_small_file(config::report_error_in(node.settings.run_dir),
                                              wire::kMaxReadingsErrorBytes)
                              .value_or("");
  readings.superseded_state = node.data.superseded_state();
  read_processor_times(machine, readings);
  const std::string memory = machine.text("/proc/meminfo");
  readings.memory_total_bytes = scaled_number(board::value_of(memory, "MemTotal"), 1'024);
  readings.memory_available_bytes = scaled_number(board::value_of(memory, "MemAvailable"), 1'024);
  readings.uptime_ns = scaled_number(machine.text("/proc/uptime"), seconds(1).ns);
  if (const DiskSpace disk = os::disk_space(node.settings.data_dir); disk.total_bytes != 0) {
    readings.disk_total_bytes = disk.total_bytes;
    readings.disk_available_bytes = disk.available_bytes;
  }
  readings.memory_pressure = cgroup::read_pressure("memory");
  readings.cpu_pressure = cgroup::read_pressure("cpu");
  readings.io_pressure = cgroup::read_pressure("io");
  for (const dataplane::HostAddress& one : dataplane::routable_addresses().value_or({})) {
    if (one.origin == dataplane::AddressOrigin::kKept && readings.kept_address.empty())
      readings.kept_address =
          ipv4_text(one.ip) + " on " + one.device +
          (dataplane::has_dhcp_client(one.device) ? "" : ", where no DHCP client is asking");
  }
  Member* const member = node.member.get();
  if (member == nullptr) return readings;
  member->pressure().add_readings(readings);
  if (const auto error = member->node().service_error())
    readings.error = shortened(error->message, wire::kMaxReadingsErrorBytes);
  readings.damaged_images = find_damaged_images(node.images, member->node().agent().tasks());
  readings.mirrors = member->node().agent().volumes().readings(node.loop.now());
  const runtime::ContainerRuntime* const runtime = node.containers.runtime();
  if (!with_tasks || runtime == nullptr) return readings;
  readings.host_paths = member->node().agent().volumes().paths().found();
  readings.task_peaks = member->pressure().task_peaks();
  readings.day_peaks = member->recorder().peaks();
  readings.docker_volumes = docker_volume_names(machine);
  for (const auto& [id, local] : member->node().agent().tasks()) {
    if (!container_runs(local.status) || readings.tasks.size() == wire::kMaxTaskReadings) continue;
    readings.tasks.push_back(read_task(runtime->cgroups(), id));
    readings.tasks.back().written_bytes = member->pressure().written_bytes(id);
    readings.tasks.back().image_digests = registry_digests_of(node.images, local.task);
  }
  return readings;
}

}  // namespace es::daemon
