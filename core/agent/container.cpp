#include "core/agent/container.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/agent/health_checks.h"
#include "core/base/ascii.h"
#include "core/base/hash.h"
#include "core/model/placeholders.h"
#include "core/model/stack.h"
#include "core/model/task_volumes.h"
#include "core/model/volume_mirror.h"

namespace es::agent {

namespace {

constexpr const char* kDefaultPath =
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
constexpr Duration kDefaultStopGracePeriod = seconds(10);  // as in Docker
constexpr size_t kShortIdLength = 12;

std::string_view variable_name(std::string_view assignment) {
  return assignment.substr(0, assignment.find('='));
}

// The result refers to the strings of `env`.
std::set<std::string_view> variable_names(const std::vector<std::string>& env) {
  std::set<std::string_view> names;
  for (const std::string& one : env) names.insert(variable_name(one));
  return names;
}

// "NAME" without "=" in a specification removes the image's NAME, as Docker does.
std::vector<std::string> merge_env(const std::vector<std::string>& image,
                                   const std::vector<std::string>& spec,
                                   const std::string& hostname) {
  std::vector<std::string> env;
  const std::set<std::string_view> overridden = variable_names(spec);
  for (const std::string& one : image) {
    if (!overridden.contains(variable_name(one))) env.push_back(one);
  }
  for (const std::string& one : spec) {
    if (one.find('=') != std::string::npos) env.push_back(one);
  }
  const bool has_hostname = variable_names(env).contains("HOSTNAME");
  if (!variable_names(env).contains("PATH")) env.insert(env.begin(), kDefaultPath);
  if (!has_hostname) env.push_back("HOSTNAME=" + hostname);
  return env;
}

// The lines for /etc/hosts, with an address for kHostGateway.
std::vector<std::string> host_lines(const TaskSpec& spec) {
  std::vector<std::string> lines = spec.container.hosts;
  for (std::string& line : lines) {
    if (!line.starts_with(kHostGateway)) continue;
    // The node has the gateway's address only while a task has a network of its own.
    line.replace(0, kHostGateway.size(),
                 is_attached_to(spec, kHostNetwork) ? "127.0.0.1" : ipv4_text(kTaskGateway));
  }
  return lines;
}

// Adds variables such as "DOCKER_RESOURCE_GPU=2" for the task's reservations, as Docker does.
void add_generic_resources(const Resources& reservations, std::vector<std::string>& env) {
  for (const auto& [kind, count] : reservations.generic) {
    std::string name = "DOCKER_RESOURCE_" + kind;
    for (char& c : name) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    env.push_back(name + "=" + std::to_string(count));
  }
}

std::vector<std::string> command_line(const ContainerSpec& spec, const ports::ImageConfig& image) {
  std::vector<std::string> line = spec.command.empty() ? image.entrypoint : spec.command;
  // `--entrypoint ""` removes that of the image.
  if (line == std::vector<std::string>{""}) line.clear();
  const bool uses_image_command = spec.command.empty() && spec.args.empty();
  const std::vector<std::string>& args = uses_image_command ? image.command : spec.args;
  line.insert(line.end(), args.begin(), args.end());
  return line;
}

// A tmpfs stands for the key `tmpfs` of a Compose file, and so is empty at each start.
bool passes_to_successor(const Task& task, const Mount& anonymous) {
  return keeps_anonymous_volumes(task) &&
         !Volume{{}, {}, anonymous.volume.driver.options}.is_tmpfs();
}

// Each VOLUME of the image gets an anonymous volume, unless the service mounts something there.
std::vector<Mount> mounts_of(const Task& task, const ContainerSpec& spec,
                             const ports::ImageConfig& image) {
  std::vector<Mount> mounts = spec.mounts;
  std::set<std::string> targets{""};  // the root
  for (const Mount& mount : mounts) targets.insert(normalized_path(mount.target));
  for (const FileUse& use : files_of(spec)) {
    const auto archive = parse_archive_target(use.target.name);
    targets.insert(normalized_path(archive ? archive->path : use.target.path_of(use.kind)));
  }
  for (const FileImage& one : file_images_of(spec)) targets.insert(one.target.path);
  for (const std::string& path : image.volumes) {
    if (const auto [target, is_new] = targets.insert(normalized_path(path)); is_new)
      mounts.push_back({MountType::kVolume, {}, *target});
  }
  size_t count = 0;
  for (Mount& mount : mounts) {
    if (!mount.is_volume() || !mount.source.empty()) continue;
    const bool is_kept = passes_to_successor(task, mount);
    mount.source = is_kept ? kept_volume(task, mount.target) : anonymous_volume(task.id, count++);
    mount.volume.labels[kAnonymousLabel] = "";
    if (!is_kept) continue;
    mount.volume.labels[kStackLabel] = label_value(spec.labels, kStackLabel);
    mount.volume.labels[kTargetLabel] = normalized_path(mount.target);
  }
  return mounts;
}

// Returns the content for the volume at the target; null if none is mounted there any more. A volume
// may be mounted twice, and only its first mount counts.
ports::VolumeContent* content_for(const ArchiveTarget& target, ports::ContainerConfig& config) {
  std::set<std::string> seen;
  for (const Mount& mount : config.mounts) {
    if (!mount.is_volume() || !seen.insert(mount.source).second ||
        normalized_path(mount.target) != target.path)
      continue;
    ports::VolumeContent& content = config.volume_contents[mount.source];
    if (target.use == ArchiveUse::kChoices) return &content;
    content.replaces = target.use == ArchiveUse::kReplace;
    content.serial = target.serial;
    content.on_conflict = target.on_conflict;
    return &content;
  }
  return nullptr;
}

// Joins the parts of each archive among the files.
void join_archives(ports::ContainerConfig& config) {
  for (ports::ContainerFile& file : std::exchange(config.files, {})) {
    const std::optional<ArchiveTarget> archive = parse_archive_target(file.path);
    if (!archive) {
      config.files.push_back(std::move(file));
    } else if (archive->use != ArchiveUse::kMount) {
      if (ports::VolumeContent* content = content_for(*archive, config))
        (archive->use == ArchiveUse::kChoices ? content->choices : content->archive) += file.data;
    } else if (const auto begun =
                   std::ranges::find(config.files, archive->path, &ports::ContainerFile::path);
               begun != config.files.end()) {
      begun->data += file.data;
    } else {
      config.files.push_back(
          {.path = archive->path, .data = std::move(file.data), .is_archive = true});
    }
  }
}

ports::NetworkMode network_mode_of(const TaskSpec& spec) {
  if (is_guest(spec)) return ports::NetworkMode::kGuest;
  if (is_attached_to(spec, kHostNetwork)) return ports::NetworkMode::kHost;
  return has_own_network(spec) ? ports::NetworkMode::kOwn : ports::NetworkMode::kNone;
}

bool mounts_bindable_volume(const ContainerSpec& spec) {
  return std::ranges::any_of(spec.mounts, [](const Mount& one) {
    return one.is_volume() && !one.source.empty() &&
           is_bindable({one.source, one.volume.labels, one.volume.driver.options});
  });
}

// Programs such as RabbitMQ name their files after the host. "shop-db-1" for slot 1 of "shop_db".
std::string default_hostname(const Task& task, const NodeDescription& node, bool has_data) {
  constexpr size_t kMaxPrefixBytes = 40;  // with any slot, it fits into a label of DNS
  if (network_mode_of(*task.spec) == ports::NetworkMode::kHost) return node.hostname;
  if (!has_data || task.slot == 0 || task.job_iteration)
    return task.id.to_string().substr(0, kShortIdLength);
  std::string name = lowered(task.service_name.substr(0, kMaxPrefixBytes));
  std::ranges::replace_if(name, [](char c) { return c == '_' || c == '.'; }, '-');
  return name + "-" + std::to_string(task.slot);
}

Status configure_log(const Task& task, ports::ContainerConfig& config) {
  const LogDriver driver = task.spec->log_driver.value_or(LogDriver{});
  ES_TRY(const LogSize size, requested_log_size(driver));
  config.log_bytes = size.bytes;
  config.log_files = size.files;
  config.log_storage = log_storage_of(driver);
  const std::string slot = task.slot == 0 ? task.node_id.to_string() : std::to_string(task.slot);
  config.name = task.service_name + "." + slot + "." + task.id.to_string();
  return {};
}

}  // namespace

Result<ports::Image> find_usable_image(const ports::Images& images, const std::string& reference,
                                       const Platform& node) {
  std::optional<ports::Image> image = images.find(reference);
  if (!image) return not_found("No such image: " + reference);
  const Platform& image_platform = image->platform;
  if (runs(node, image_platform)) return std::move(*image);
  return invalid("image " + reference + " is for " + image_platform.os + "/" +
                 image_platform.architecture + image_platform.variant +
                 " and cannot run on this node");
}

Result<ports::ContainerConfig> make_container_config(
    const Task& task, const ports::ImageConfig& image, std::string rootfs,
    const NodeDescription& node, const SecretStore& files, bool is_tied_by_path) {
  ContainerSpec spec = task.spec->container;
  const PlaceholderValues values = placeholder_values(task, task.node_id, node);
  ES_CHECK(replace_placeholders(spec, values));
  ports::ContainerConfig config;
  config.task = task.id;
  config.copy_user = copy_user_of(task);
  config.rootfs = std::move(rootfs);
  config.args = command_line(spec, image);
  if (config.args.empty())
    return invalid("no command: neither the service nor image \"" + spec.image + "\" has one");
  if (spec.labels.contains(kOneOffLabel)) config.args.insert(config.args.begin(), kPauseArgument);
  if (image.volumes.size() > kMaxImageVolumes)
    return invalid("image " + spec.image + " declares more than " +
                   std::to_string(kMaxImageVolumes) + " volumes");
  config.mounts = mounts_of(task, spec, image);
  const bool has_data =
      is_tied_by_path || mounts_bindable_volume(spec) || has_kept_volumes(task, config);
  config.hostname = spec.hostname.empty() ? default_hostname(task, node, has_data) : spec.hostname;
  config.env = merge_env(image.env, spec.env, config.hostname);
  add_generic_resources(task.spec->resources.reservations, config.env);
  if (spec.tty && !variable_names(config.env).contains("TERM")) config.env.push_back("TERM=xterm");
  config.dir = spec.dir.empty() ? image.dir : spec.dir;
  config.user = spec.user.empty() ? image.user : spec.user;
  config.groups = spec.groups;
  config.hosts = host_lines(*task.spec);
  config.dns = spec.dns.value_or(DnsConfig{});
  ES_TRY(config.files, files.mounts_for(spec, values));
  join_archives(config);
  config.read_only = spec.read_only;
  config.tty = spec.tty;
  config.open_stdin = spec.open_stdin;
  config.init = spec.init.value_or(false);
  config.stop_signal = spec.stop_signal.empty() ? image.stop_signal : spec.stop_signal;
  config.stop_grace_period = spec.stop_grace_period.value_or(kDefaultStopGracePeriod);
  config.sysctls = spec.sysctls;
  config.capability_add = spec.capability_add;
  config.capability_drop = spec.capability_drop;
  config.ulimits = spec.ulimits;
  config.oom_score_adj = spec.oom_score_adj;
  config.resources = task.spec->resources;
  config.network = network_mode_of(*task.spec);
  config.addresses = task.addresses;
  ES_CHECK(configure_log(task, config));
  config.labels = spec.labels;
  config.settings = task_settings_of(spec.labels);
  config.health_check = effective_check(spec.health_check, image);
  return config;
}

void add_file_images(const Task& task, const std::vector<std::string>& roots,
                     ports::ContainerConfig& config) {
  const std::vector<FileImage> images = file_images_of(task.spec->container);
  for (size_t i = 0; i < std::min(images.size(), roots.size()); ++i) {
    const std::string path = roots[i] + "/" + kArchiveRoot;
    if (images[i].target.use == ArchiveUse::kMount) {
      config.mounts.push_back({MountType::kBind, path, images[i].target.path, true});
    } else if (ports::VolumeContent* content = content_for(images[i].target, config)) {
      content->path = path;
      content->image = images[i].reference;
    }
  }
}

bool has_kept_volumes(const Task& task, const ports::ContainerConfig& config) {
  return std::ranges::any_of(config.mounts, [&](const Mount& one) {
    return one.volume.labels.contains(kAnonymousLabel) && passes_to_successor(task, one);
  });
}

std::vector<std::string> named_volumes(const Task& task, const NodeDescription& node) {
  std::vector<std::string> names;
  if (!mounts_named_volume(*task.spec)) return names;
  for (Volume& one : named_volumes_of(*task.spec, placeholder_values(task, task.node_id, node)))
    names.push_back(std::move(one.name));
  return names;
}

}  // namespace es::agent
