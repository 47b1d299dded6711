#include "core/model/config_archive.h"

namespace es {

namespace {

std::string_view target_prefix_of(ArchiveUse use) {
  return use == ArchiveUse::kMount ? "/.edgeswarm/mount/" : "/.edgeswarm/fill/";
}

}  // namespace

std::string config_target_of(const ArchiveTarget& archive, size_t part) {
  return std::string(target_prefix_of(archive.use)) + std::to_string(part) + archive.path;
}

std::optional<ArchiveTarget> parse_archive_target(std::string_view config_target) {
  for (const ArchiveUse use : {ArchiveUse::kMount, ArchiveUse::kFill}) {
    const std::string_view prefix = target_prefix_of(use);
    if (!config_target.starts_with(prefix)) continue;
    if (const size_t slash = config_target.find('/', prefix.size()); slash != config_target.npos)
      return ArchiveTarget{use, std::string(config_target.substr(slash))};
  }
  return std::nullopt;
}

}  // namespace es
