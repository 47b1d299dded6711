#include "core/model/volume.h"

#include <algorithm>
#include <array>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/mount.h"
#include "core/model/volume_mirror.h"

namespace es {

namespace {

constexpr size_t kMaxVolumeNameBytes = 255;  // it is the name of a directory
constexpr size_t kMaxVolumeSettingBytes = 8 << 10;

Status check_bind(const Volume& volume) {
  if (!volume.option("device").starts_with('/'))
    return invalid("a volume with o=bind needs the option device with an absolute path");
  const auto has = [&](const char* flag) { return volume.has_flag(flag); };
  const auto known = std::ranges::count_if(
      std::array{"bind", "rbind", "ro", "rw", "nosuid", "nodev", "noexec", "defaults"}, has);
  if (known == std::ranges::count(volume.option("o"), ',') + 1) return {};
  return unsupported("a volume with o=bind supports only ro, rw, nosuid, nodev and noexec");
}

}  // namespace

std::string Volume::option(const std::string& key) const {
  const auto found = options.find(key);
  return found == options.end() ? std::string() : found->second;
}

bool Volume::has_flag(const std::string& flag) const {
  return ("," + option("o") + ",").find("," + flag + ",") != std::string::npos;
}

std::string Volume::flag_value(const std::string& flag) const {
  const std::string flags = option("o");
  for (const std::string_view one : split_nonempty(flags, ',')) {
    if (one.starts_with(flag + "=")) return std::string(one.substr(flag.size() + 1));
  }
  return {};
}

Status check_volume_name(const std::string& name) {
  const auto fits = [](char c) { return is_alphanumeric(c) || c == '_' || c == '.' || c == '-'; };
  if (name.size() >= 2 && name.size() <= kMaxVolumeNameBytes && is_alphanumeric(name[0]) &&
      std::ranges::all_of(name, fits))
    return {};
  return invalid("invalid volume name \"" + shortened(name) +
                 "\": use 2 to 255 characters of [a-zA-Z0-9][a-zA-Z0-9_.-]");
}

Status check_data_name(const std::string& name) {
  if (!name.starts_with('/')) return check_volume_name(name);
  const bool is_plain = name == normalized_path(name) && name.find('\0') == name.npos;
  return is_plain ? Status() : invalid("the path " + shortened(name) + " is not normalized");
}

std::optional<KeptVolumeOwner> owner_of_kept_volume(std::string_view name) {
  const auto [id, rest] = cut_at(name, '-');
  const auto [slot, hash] = cut_at(rest, '-');
  if (!whole_number<uint64_t>(slot) || !whole_number<uint64_t>(hash)) return std::nullopt;
  const std::optional<ServiceId> service = ServiceId::parse(id);
  if (!service) return std::nullopt;
  return KeptVolumeOwner{*service, leading_number<uint64_t>(slot)};
}

Status check_volume_driver(const std::string& driver) {
  if (driver.empty() || driver == kVolumeDriver) return {};
  return unsupported(
      "the volume driver " + shortened(driver) +
      " is not supported; use local, with the option type=nfs for data that all nodes share");
}

Status check_volume(const Volume& volume) {
  ES_CHECK(check_volume_name(volume.name));
  size_t bytes = 0;
  for (const auto& [key, value] : volume.labels) bytes += key.size() + value.size();
  for (const auto& [key, value] : volume.options) {
    if (key != "type" && key != "device" && key != "o")
      return invalid("invalid option \"" + shortened(key) + "\" of volume " + volume.name +
                     ": use type, device and o");
    bytes += value.size();
  }
  if (bytes > kMaxVolumeSettingBytes)
    return invalid("the labels and options of a volume can have at most 8 KiB");
  const auto disposable = volume.labels.find(kDisposableLabel);
  if (disposable != volume.labels.end() && disposable->second != "true" &&
      disposable->second != "false") {
    return invalid("invalid value \"" + shortened(disposable->second) + "\" of the label " +
                   kDisposableLabel + ": use true or false");
  }
  if (mirror_settings_of(volume.labels).value_or(MirrorSettings()).max_age.ns > 0 &&
      (!volume.options.empty() || !is_bindable(volume))) {
    return invalid("volume " + volume.name + " is disposable or has driver options, so it cannot " +
                   "be mirrored; remove those, or the label " + kMirrorLabel);
  }
  if (volume.is_bind()) return check_bind(volume);
  if (volume.is_nfs() &&
      (volume.flag_value("addr").empty() || volume.option("device").find(':') == std::string::npos))
    return invalid("an NFS volume needs the options o=addr=SERVER and device=:/PATH");
  if (volume.options.empty() || volume.is_tmpfs() || volume.is_nfs()) return {};
  return unsupported("volumes of type \"" + shortened(volume.option("type")) +
                     "\" are not supported yet; mount the file system on the "
                     "node, and use type=none, o=bind and device=PATH");
}

}  // namespace es
