#include "core/identity/node_validation.h"

#include <algorithm>
#include <string_view>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "core/identity/packed_address.h"
#include "core/model/image_reference.h"

namespace es::identity {

namespace {

// Far above any machine, but low enough that sums do not overflow.
constexpr int64_t kMaxNanoCpus = int64_t{100'000} * 1'000'000'000;
constexpr int64_t kMaxBytes = int64_t{1} << 50;
constexpr int64_t kMaxCount = int64_t{1} << 40;
// Of the names in a node's devices; far below the limit of an object in the log.
constexpr size_t kMaxDeviceInventoryBytes = 192 << 10;
constexpr size_t kTunnelKeyBytes = 32;  // Curve25519

bool is_hostname_label(std::string_view part) {
  if (part.empty() || part.size() > kMaxHostnameLabelBytes) return false;
  const auto in_name = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  return is_alphanumeric(part.front()) && is_alphanumeric(part.back()) &&
         std::all_of(part.begin(), part.end(), in_name);
}

// Size of the control character at `at`; 0: there is none. The C1 range, U+0080 to U+009F, has two
// bytes in UTF-8, and terminals interpret it like ESC. All other bytes above 0x7f count as letters
// here. Code that prints a text must make it safe for the terminal.
size_t control_bytes(std::string_view text, size_t at) {
  const auto byte = [text](size_t i) { return static_cast<unsigned char>(text[i]); };
  if (byte(at) < 0x20 || byte(at) == 0x7f) return 1;
  const bool is_c1 =
      byte(at) == 0xc2 && at + 1 < text.size() && byte(at + 1) >= 0x80 && byte(at + 1) < 0xa0;
  return is_c1 ? 2 : 0;
}

bool has_control(std::string_view text) {
  for (size_t at = 0; at < text.size(); ++at) {
    if (control_bytes(text, at) != 0) return true;
  }
  return false;
}

bool is_short_text(std::string_view text) {
  return text.size() <= kMaxWordBytes && !has_control(text);
}

bool is_between(int64_t value, int64_t max) { return value >= 0 && value <= max; }

Status check_resources(const Resources& resources) {
  const bool is_valid = is_between(resources.cpu_nano, kMaxNanoCpus) &&
                        is_between(resources.memory_bytes, kMaxBytes) &&
                        is_between(resources.pids, kMaxCount) &&
                        resources.generic.size() <= kMaxGenericResources;
  if (!is_valid) return invalid("the node reports impossible resources");
  for (const auto& [kind, count] : resources.generic) {
    if (kind.empty() || !is_short_text(kind) || !is_between(count, kMaxCount))
      return invalid("the node's generic resources must be names with counts");
  }
  return {};
}

Status check_labels(const Labels& labels) {
  if (labels.size() > kMaxEngineLabels)
    return invalid("a node can have at most " + std::to_string(kMaxEngineLabels) +
                   " engine labels, not " + std::to_string(labels.size()));
  size_t bytes = 0;
  for (const auto& [key, value] : labels) {
    bytes += key.size() + value.size();
    if (key.empty() || has_control(key) || has_control(value))
      return invalid("an engine label has no name, or contains control characters");
  }
  if (bytes > kMaxEngineLabelBytes)
    return invalid("the node's engine labels have " + std::to_string(bytes) +
                   " bytes in total; the limit is " + std::to_string(kMaxEngineLabelBytes));
  return {};
}

}  // namespace

Status check_hostname(std::string_view hostname) {
  const Error wrong = invalid(
      "a host name must have 1 to 253 letters, digits, '-', '_' and '.'; each part must begin and "
      "end with a letter or digit");
  if (hostname.empty() || hostname.size() > kMaxHostnameBytes) return wrong;
  while (true) {
    const std::string_view part = hostname.substr(0, hostname.find('.'));
    if (!is_hostname_label(part)) return wrong;
    if (part.size() == hostname.size()) return {};
    hostname.remove_prefix(part.size() + 1);
  }
}

Status check_description(const NodeDescription& description) {
  ES_CHECK(check_hostname(description.hostname));
  const Platform& platform = description.platform;
  if (!is_short_text(platform.architecture) || !is_short_text(platform.os) ||
      !is_short_text(platform.variant) || !is_short_text(description.engine_version) ||
      !is_short_text(description.system.version)) {
    return invalid("the node reports an invalid platform or version");
  }
  if (!description.tunnel_key.empty() && description.tunnel_key.size() != kTunnelKeyBytes)
    return invalid("the node reports an invalid key for encrypted networks");
  if (!description.data_ip.empty() && !parse_ipv4(description.data_ip))
    return invalid("the data path address must be an IPv4 address");
  if (description.refused_ports.size() > kMaxRefusedPorts ||
      !std::ranges::all_of(description.refused_ports, is_short_text))
    return invalid("the node reports invalid ports");
  for (const auto* list : {&description.connected_ranges, &description.own_addresses}) {
    if (list->size() > kMaxConnectedRanges || !std::ranges::all_of(*list, is_short_text))
      return invalid("the node reports invalid networks");
  }
  if (description.paths.failed.size() > kMaxFailedPaths)
    return invalid("the node reports too many data paths");
  const UpgradeReport& upgrade = description.upgrade;
  const auto is_line = [](const std::string& text) {
    return text.size() <= kMaxStatusBytes && !has_control(text);
  };
  if (upgrade.state > UpgradeState::kFailed || upgrade.fault > UpgradeFault::kNotTried ||
      !is_line(upgrade.error) || !is_line(upgrade.apply_error) ||
      !(upgrade.bundle.empty() || is_digest(upgrade.bundle)))
    return invalid("the node reports an invalid upgrade");
  if (!is_line(description.boot.error)) return invalid("the node reports an invalid reboot");
  const std::string& key_list = description.key_list.newer.text;
  if (key_list.size() > kMaxKeyListBytes || has_control(key_list))
    return invalid("the node reports an invalid key list");
  const BoardDescription& board = description.board;
  for (const auto* text : {&board.model, &board.serial, &board.core, &board.card.kind,
                           &board.card.name, &board.card.made}) {
    if (!is_short_text(*text)) return invalid("the node reports an invalid board");
  }
  ES_CHECK(check_resources(description.resources));
  return check_labels(description.engine_labels);
}

Status check_address(const SocketAddress& address) {
  const auto packed = pack_address(address);
  if (!packed) return invalid("the node's address must be a numeric IP address with a port");
  const bool is_v6 = address.ip.find(':') != std::string::npos;
  const auto first = static_cast<unsigned char>(packed->front());
  const std::string ip = packed->substr(0, is_v6 ? 16 : 4);
  // RFC 1122 §3.2.1.3
  const bool is_unspecified = is_v6 ? ip == std::string(16, '\0') : first == 0;
  const bool is_multicast = is_v6 ? first == 0xff : first >= 224;  // multicast, reserved, broadcast
  if (is_unspecified || is_multicast)
    return invalid("the node's address must be the address of a single machine");
  return {};
}

void sanitize_text(std::string& text) {
  if (text.size() > kMaxStatusBytes) {
    size_t end = kMaxStatusBytes;
    // Do not cut within a character.
    while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0) == 0x80) --end;
    text.resize(end);
  }
  for (size_t at = 0; at < text.size(); ++at) {
    if (const size_t bytes = control_bytes(text, at); bytes != 0) text.replace(at, bytes, "?");
  }
}

bool sanitize_observation(TaskStatus& status) {
  const bool is_reported =
      status.state >= TaskState::kAccepted && status.state <= TaskState::kRejected &&
      status.container.health <= HealthState::kUnhealthy &&
      status.container.storage <= Storage::kStateful && to_string(status.state) != "unknown";
  if (!is_reported || status.container.container_id.size() > kMaxWordBytes * 2) return false;
  sanitize_text(status.message);
  sanitize_text(status.err);
  sanitize_text(status.container.container_id);
  sanitize_text(status.restarts.last_error);
  // The leader adds to these.
  for (uint64_t* count : {&status.restarts.failure_streak, &status.restarts.local_count})
    *count = std::min<uint64_t>(*count, UINT32_MAX);
  return true;
}

void sanitize_images(std::vector<StoredImage>& images) {
  std::erase_if(images, [](const StoredImage& one) {
    const Platform& platform = one.platform;
    const std::string text = platform_text(platform);
    const bool has_valid_name = one.name.empty() || (one.state != ImageState::kFailed &&
                                                     ImagePin::parse(one.name).name == one.name);
    return !has_valid_name || !is_digest(one.digest) || one.state > ImageState::kFailed ||
           !is_short_text(text) || platform.runs_32_bit;
  });
  if (images.size() > kMaxStoredImages) images.resize(kMaxStoredImages);
}

void sanitize_devices(DeviceInventory& inventory) {
  size_t bytes = 0;
  const auto is_bad_name = [&](const std::string& name) {
    bytes += name.size() + kMaxWordBytes;  // each string also costs memory and encoding
    return name.empty() || has_control(name) || bytes > kMaxDeviceInventoryBytes;
  };
  std::erase_if(inventory.missing, is_bad_name);
  std::erase_if(inventory.devices, [&](const NodeDevice& one) {
    return is_bad_name(one.path) || one.kind > DeviceClass::kUsb ||
           std::ranges::any_of(one.aliases, is_bad_name) || !is_short_text(one.vendor_id) ||
           !is_short_text(one.product_id) || !is_short_text(one.serial_number);
  });
  if (inventory.devices.size() > kMaxNodeDevices) inventory.devices.resize(kMaxNodeDevices);
}

namespace {

void sanitize_mirror_settings(std::optional<MirrorSettings>& mirror) {
  if (mirror && (mirror->max_age.ns < 0 || mirror->max_age > hours(24 * 30) ||
                 mirror->freeze_timeout.ns < 0 || mirror->freeze_timeout > minutes(1) ||
                 mirror->failover_delay.ns < 0 || mirror->failover_delay > hours(24)))
    mirror.reset();
}

void sanitize_record(CopyRecord& record) {
  std::vector<uint64_t>& generations = record.lineage.generations;
  generations.resize(std::min(generations.size(), kMaxGenerations));
  record.users.resize(std::min(record.users.size(), kMaxCopyUsers));
  sanitize_mirror_settings(record.mirror);
  if (const auto& mirror = record.mirror)
    record.mirror = MirrorSettings{mirror->max_age, mirror->freeze_timeout, mirror->failover_delay};
}

}  // namespace

void sanitize_inventory(std::vector<VolumeSummary>& volumes) {
  std::erase_if(volumes,
                [](const VolumeSummary& one) { return !check_volume_name(one.name).ok(); });
  std::ranges::sort(volumes, {}, &VolumeSummary::name);
  const auto duplicates = std::ranges::unique(volumes, {}, &VolumeSummary::name);
  volumes.erase(duplicates.begin(), duplicates.end());
  if (volumes.size() > kMaxVolumesPerNode) volumes.resize(kMaxVolumesPerNode);
  for (VolumeSummary& one : volumes) {
    sanitize_mirror_settings(one.mirror);
    sanitize_record(one.record);
    for (std::string* text : {&one.traits.stack, &one.traits.target, &one.traits.conflict})
      *text = one_line(shortened(*text, kMaxPassErrorBytes));
    if (one.set_aside && (one.set_aside->reason > SetAsideReason::kDisplaced ||
                          one.set_aside->original_name.size() > kMaxPassErrorBytes ||
                          !check_data_name(one.set_aside->original_name).ok()))
      one.set_aside.reset();
    if (one.set_aside && one.set_aside->verdict &&
        (one.set_aside->verdict->kinship > Kinship::kUnrelated ||
         one.set_aside->verdict->rule > LineageRule::kNoStamps))
      one.set_aside->verdict.emplace();
    if (!one.set_aside || !one.set_aside->damage) continue;
    std::string& description = one.set_aside->damage->description;
    sanitize_text(description);
    description = shortened(description, kMaxPassErrorBytes);
  }
}

void sanitize_inventory(wire::VolumeInventory& inventory) {
  sanitize_inventory(inventory.volumes);
  if (inventory.mirrors.size() > kMaxVolumesPerNode) inventory.mirrors.resize(kMaxVolumesPerNode);
  if (inventory.moves.size() > kMaxVolumesPerNode) inventory.moves.resize(kMaxVolumesPerNode);
  if (inventory.failing_mirrors.size() > kMaxVolumesPerNode) inventory.failing_mirrors.clear();
  if (inventory.paths.size() > 2 * kMaxHostPaths) inventory.paths.resize(2 * kMaxHostPaths);
  std::ranges::sort(inventory.paths, {}, &HostPath::path);
  for (MirrorSummary& mirror : inventory.mirrors) {
    if (mirror.age && (mirror.age->ns < 0 || *mirror.age > hours(24 * 36'500))) mirror.age.reset();
    if (mirror.digest.size() > kMirrorDigestBytes) mirror.digest.clear();
    sanitize_record(mirror.record);
    if (!mirror.damage) continue;
    std::string& description = mirror.damage->what.description;
    sanitize_text(description);
    description = shortened(description, kMaxPassErrorBytes);
  }
  if (inventory.findings.size() > kMaxVolumesPerNode) inventory.findings.clear();
  for (auto& [mirror, findings] : inventory.findings) {
    for (std::string* text : {&findings.full_read_reason, &findings.difference})
      *text = one_line(shortened(*text, kMaxPassErrorBytes));
  }
  if (inventory.unfenced_writers.size() > kMaxTasksPerNode)
    inventory.unfenced_writers.resize(kMaxTasksPerNode);
  if (inventory.holds.size() > kMaxVolumesPerNode) inventory.holds.clear();
  if (inventory.leases.size() > 2 * kMaxVolumesPerNode) inventory.leases.clear();
  std::erase_if(inventory.leases, [](const LeaseReport& one) {
    return one.epoch > INT64_MAX || one.lost_span.ns < 0 || one.lost_span > hours(24 * 365);
  });
  for (wire::MoveReport& move : inventory.moves)
    move.error = one_line(shortened(move.error, kMaxPassErrorBytes));
}

}  // namespace es::identity
