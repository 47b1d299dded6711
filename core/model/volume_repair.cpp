#include "core/model/volume_repair.h"

#include <algorithm>
#include <charconv>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/copy_record.h"
#include "core/model/volume.h"

namespace es {

namespace {

constexpr std::array<std::string_view, 3> kRepairWords{"promote", "restore", "move"};

Error malformed_repair() {
  return invalid(
      "must be \"promote VOLUME@MARK\", \"restore BACKUP VOLUME@MARK...\" or \"move VOLUME@MARK "
      "NODE\"; the site's report has the marks");
}

bool is_plain_word(std::string_view word) {
  return !word.starts_with('-') && std::ranges::all_of(word, [](char c) {
    return is_alphanumeric(c) || c == '-' || c == '_' || c == '.';
  });
}

}  // namespace

uint32_t copy_mark(WallTime created_at) {
  return static_cast<uint32_t>(image_hash(std::to_string(created_at.ns)) >> 8) & 0xff'ffff;
}

std::string MarkedVolume::to_string() const {
  const std::string text = name + "@" + hex_text(copy, 6) + "." + std::to_string(outage_count) +
                           "." + std::to_string(repair_count);
  return text + "." + hex_text(static_cast<uint32_t>(image_hash(text) >> 8) & 0xff, 2);
}

Result<MarkedVolume> MarkedVolume::parse(std::string_view text) {
  const size_t at = text.rfind('@');
  if (at == text.npos)
    return invalid("write " + shortened(text) +
                   " with its mark, as in the site's report: VOLUME@MARK");
  MarkedVolume volume{std::string(text.substr(0, at))};
  ES_CHECK(check_data_name(volume.name));
  const auto parts = split_nonempty(text.substr(at + 1), '.');
  if (parts.size() == 4) {
    std::from_chars(parts[0].data(), parts[0].data() + parts[0].size(), volume.copy, 16);
    volume.outage_count = leading_number<uint64_t>(parts[1]);
    volume.repair_count = leading_number<uint64_t>(parts[2]);
  }
  if (volume.to_string() == text) return volume;
  return invalid(shortened(text) + " has a typing error; copy it from the site's report");
}

std::string VolumeRepair::to_string() const {
  std::string text(kRepairWords[static_cast<size_t>(kind)]);
  if (kind == Kind::kRestore) text += " " + argument;
  for (const MarkedVolume& volume : volumes) text += " " + volume.to_string();
  return kind == Kind::kMove ? text + " " + argument : text;
}

Result<VolumeRepair> VolumeRepair::parse(std::string_view text) {
  if (text.size() > kMaxRepairBytes) return invalid("a repair can have at most 1,000 bytes");
  auto words = split_nonempty(text, ' ');
  if (!words.empty() && words.front() == "volume") words.erase(words.begin());
  const auto verb = std::ranges::find(kRepairWords, words.empty() ? "" : words.front());
  if (verb == kRepairWords.end()) return malformed_repair();
  VolumeRepair repair{static_cast<Kind>(verb - kRepairWords.begin())};
  const size_t least_count = repair.kind == Kind::kPromote ? 2 : 3;
  if (words.size() < least_count || (repair.kind != Kind::kRestore && words.size() > least_count))
    return malformed_repair();
  for (size_t i = 1; i < words.size(); ++i) {
    if ((repair.kind == Kind::kRestore && i == 1) || (repair.kind == Kind::kMove && i == 2)) {
      repair.argument = words[i];
    } else {
      ES_TRY(repair.volumes.emplace_back(), MarkedVolume::parse(words[i]));
    }
  }
  if (!is_plain_word(repair.argument)) return malformed_repair();
  if (repair.kind == Kind::kRestore && repair.argument != kLatestBackup &&
      !(repair.argument.starts_with("edgeswarm-") && repair.argument.ends_with(".backup")))
    return invalid(
        "the backup must be `latest`, or a file of the site's schedule, as in its report");
  return repair;
}

}  // namespace es
