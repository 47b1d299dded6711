#include "services/shared/upgrade/systems.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/version_order.h"
#include "services/shared/upgrade/programs.h"

namespace es::upgrade {

namespace {

constexpr size_t kMaxSystemVersionBytes = 64;

bool is_system_version(std::string_view text) {
  const auto is_allowed = [](char c) {
    return is_alphanumeric(c) || std::string_view(".+~_-").find(c) != std::string_view::npos;
  };
  return !text.empty() && text.size() <= kMaxSystemVersionBytes &&
         std::ranges::all_of(text, is_allowed);
}

// The version of a system ends with a checksum of its content, which says nothing about its age.
std::string_view without_checksum(std::string_view version) {
  constexpr size_t kChecksumDigits = 8;
  const size_t hyphen = version.find_last_not_of("0123456789abcdef");
  const bool has_checksum = hyphen != version.npos && version[hyphen] == '-' &&
                            version.size() == hyphen + 1 + kChecksumDigits;
  return has_checksum ? version.substr(0, hyphen) : version;
}

}  // namespace

std::string_view value_of_key(std::string_view lines, std::string_view key) {
  for (const std::string_view line : split_nonempty(lines, '\n')) {
    if (const auto [name, value] = cut_at(line, '='); name == key) return value;
  }
  return {};
}

std::optional<bundle::Part> parse_system_header(std::string_view header) {
  const std::string_view lines = cut_at(header, '\0').first;
  const auto [system, processor] = cut_at(value_of_key(lines, "platform"), '/');
  const auto [architecture, variant] = cut_at(processor, '/');
  bundle::Part part;
  part.kind = bundle::PartKind::kSystem;
  part.platforms = {{std::string(architecture), "linux", std::string(variant)}};
  part.version = value_of_key(lines, "version");
  part.card_layout = whole_number<uint32_t>(value_of_key(lines, "card-layout")).value_or(0);
  if (!lines.starts_with("edgeswarm system 1\n") || system != "linux" || architecture.empty() ||
      !is_system_version(part.version) || part.card_layout == 0)
    return std::nullopt;
  return part;
}

Result<const bundle::Part*> system_for(const bundle::Manifest& manifest, const Platform& node,
                                       const SystemDescription& running) {
  const bundle::Part* part = nullptr;
  if (!manifest.has(bundle::PartKind::kSystem) || running.card_layout == 0) return part;
  part = best_part(manifest, bundle::PartKind::kSystem, node);
  if (part == nullptr) return invalid("has no system for " + platform_text(node));
  if (part->card_layout > running.card_layout)
    return invalid("has a system that needs card layout " + std::to_string(part->card_layout) +
                   ", but the card has layout " + std::to_string(running.card_layout) +
                   "; write a new card");
  return part;
}

const char* why_system_is_skipped(const SystemDescription& running) {
  if (running.version.empty()) return "it does not run the card image";
  return running.card_layout == 0 ? "its config.txt boots without U-Boot" : nullptr;
}

SystemAge compare_systems(const bundle::Part& system, const SystemDescription& running) {
  if (system.version == running.version) return SystemAge::kSame;
  return is_older_version(without_checksum(system.version), without_checksum(running.version))
             ? SystemAge::kOlder
             : SystemAge::kNewer;
}

Result<SystemOffer> system_offer(const bundle::Manifest& manifest, const Platform& node,
                                 const SystemDescription& running) {
  ES_TRY(const bundle::Part* const part, system_for(manifest, node, running));
  return part == nullptr ? SystemOffer() : SystemOffer{part, compare_systems(*part, running)};
}

}  // namespace es::upgrade
