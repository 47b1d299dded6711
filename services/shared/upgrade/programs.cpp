#include "services/shared/upgrade/programs.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/base/version_order.h"
#include "core/model/feature_level.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/oci_runtime.h"
#include "services/shared/images/platform_match.h"
#include "services/shared/json/time_text.h"
#include "services/shared/version/version.h"

namespace es::upgrade {

// A 32-bit program would turn a 64-bit node into a 32-bit one.
const bundle::Part* best_part(const bundle::Manifest& manifest, bundle::PartKind kind,
                              const Platform& node) {
  const bundle::Part* best = nullptr;
  std::optional<int> best_fit;
  for (const bundle::Part& part : manifest.parts) {
    for (const Platform& platform : part.platforms) {
      const auto fit = images::match_platform(node, platform);
      if (part.kind != kind || !runs_natively(node, platform) || !fit || fit < best_fit) continue;
      best = &part;
      best_fit = fit;
    }
  }
  return best;
}

// The executable contains the marker twice: before the time, and as this function's constant.
std::optional<WallTime> commit_time_of(std::string_view program) {
  constexpr std::string_view kMarker = ES_COMMIT_TIME_MARK;
  std::optional<WallTime> found;
  for (size_t at = program.find(kMarker); at != program.npos; at = program.find(kMarker, at + 1)) {
    const std::string_view rest = program.substr(at + kMarker.size());
    found = std::max(found.value_or(WallTime()),
                     json::parse_rfc3339(rest.substr(0, rest.find('\0'))).value_or({}));
  }
  return found;
}

std::string version_of_program(std::string_view program) {
  constexpr std::string_view kMarker = ES_VERSION_MARK;
  for (size_t at = program.find(kMarker); at != program.npos; at = program.find(kMarker, at + 1)) {
    const std::string_view text = cut_at(program.substr(at + kMarker.size()), '\0').first;
    if (is_version(text)) return std::string(text);
  }
  return {};
}

std::weak_ordering compare_builds(std::string_view version, std::optional<WallTime> commit_time,
                                  std::string_view program) {
  const std::string other = version_of_program(program);
  const std::weak_ordering order = compare_versions(version, other);
  if (!version.empty() && !other.empty() && std::is_neq(order)) return order;
  return commit_time.value_or(WallTime()).ns <=> commit_time_of(program).value_or(WallTime()).ns;
}

std::optional<uint32_t> feature_level_of_program(std::string_view program) {
  // Volatile, so that the whole text is in this program's file, too.
  static const char* const volatile own_text = "edgeswarm feature level: 15";
  static_assert(kFeatureLevel == 15, "change the text above");
  std::string_view marker = own_text;
  marker = marker.substr(0, marker.rfind(' ') + 1);
  const size_t at = program.find(marker);
  if (at == program.npos) return std::nullopt;
  const auto level = parse_count(cut_at(program.substr(at + marker.size(), 9), '\0').first);
  if (!level) return std::nullopt;
  return actual_feature_level(static_cast<uint32_t>(*level), version_of_program(program));
}

Result<Programs> programs_for(const bundle::Manifest& manifest, const Platform& node) {
  if (const bundle::Part* edgeswarm = best_part(manifest, bundle::PartKind::kProgram, node))
    return Programs{edgeswarm, best_part(manifest, bundle::PartKind::kCrun, node)};
  std::vector<std::string> others;
  for (const bundle::Part& part : manifest.parts) {
    if (part.kind != bundle::PartKind::kProgram) continue;
    for (const Platform& platform : part.platforms) others.push_back(platform_text(platform));
  }
  if (others.empty()) return Programs();
  return invalid("has no program for " + platform_text(node) + ", only for " +
                 joined_with(others, ", "));
}

bool has_upgrade(const bundle::Manifest& manifest) {
  return manifest.has(bundle::PartKind::kProgram) || manifest.has(bundle::PartKind::kSystem);
}

bool has_only_upgrade(const bundle::Header& header) {
  return header.unknown.empty() && !header.manifest.has_settings() &&
         header.manifest.repairs.empty() && check_is_upgrade(header.manifest).ok();
}

Status check_is_upgrade(const bundle::Manifest& manifest) {
  bool has_program = false;
  for (const bundle::Part& part : manifest.parts) {
    if (!part.is_upgrade())
      return invalid(
          "has images or stacks, which only `edgeswarm bundle apply` installs; make a bundle "
          "with only --program or --system");
    has_program =
        has_program || (part.kind == bundle::PartKind::kProgram && !part.platforms.empty());
  }
  if (has_program || manifest.has(bundle::PartKind::kSystem)) return {};
  return invalid("has no program; make a bundle with --program or --system");
}

ProgramAge compare_programs(const Programs& programs, const std::string& installed) {
  std::string bytes = os::read_file(installed, kMaxProgramBytes).value_or("");
  const bundle::Part& part = *programs.edgeswarm;
  if (std::is_lt(compare_builds(part.version, part.commit_time, bytes))) return ProgramAge::kOlder;
  if (layers::digest_of(bytes) != part.digest) return ProgramAge::kNewer;
  if (programs.crun == nullptr) return ProgramAge::kSame;
  bytes = os::read_file(runtime::crun_path_for(installed), kMaxProgramBytes).value_or("");
  return layers::digest_of(bytes) == programs.crun->digest ? ProgramAge::kSame : ProgramAge::kNewer;
}

}  // namespace es::upgrade
