#include "core/model/backup_files.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"

namespace es {

namespace {

constexpr std::string_view kBackupTimeExample = "20270131T030000Z";
constexpr std::string_view kBaseMark = "-base-";
constexpr std::string_view kGapsMark = "-incomplete-";
constexpr std::string_view kManualMark = "-manual";

// Six digits make the names sort by age.
std::string backup_number_text(uint32_t number) {
  const std::string digits = std::to_string(number);
  return std::string(6 - std::min<size_t>(digits.size(), 6), '0') + digits;
}

}  // namespace

std::string BackupFile::name() const {
  return backup_number_text(number) + "-" + time +
         (base == 0 ? "" : std::string(kBaseMark) + backup_number_text(base)) +
         (gaps == 0 ? "" : std::string(kGapsMark) + backup_number_text(gaps)) +
         std::string(is_manual ? kManualMark : "") + ".backup";
}

std::optional<BackupFile> BackupFile::parse(std::string_view name) {
  BackupFile file{leading_number<uint32_t>(name)};
  file.time = cut_at(name, '-').second.substr(0, kBackupTimeExample.size());
  if (const size_t at = name.find(kBaseMark); at != name.npos)
    file.base = leading_number<uint32_t>(name.substr(at + kBaseMark.size()));
  if (const size_t at = name.find(kGapsMark); at != name.npos)
    file.gaps = leading_number<uint32_t>(name.substr(at + kGapsMark.size()));
  file.is_manual = name.find(kManualMark) != name.npos;
  if (file.number == 0 || file.name() != name) return std::nullopt;
  return file;
}

std::optional<BackupFile> current_base(const std::vector<BackupFile>& files) {
  if (files.empty()) return std::nullopt;
  const BackupFile& last = files.back();
  if (last.base == 0) return last;
  const auto base = std::ranges::find(files, last.base, &BackupFile::number);
  if (base == files.end()) return std::nullopt;
  return *base;
}

bool is_full_file_due(const std::vector<BackupFile>& files) {
  const std::optional<BackupFile> base = current_base(files);
  if (!base) return true;
  const BackupFile& last = files.back();
  if (last.number + 1 - base->number >= kRunsPerBase) return true;
  return last.base != 0 && last.size_bytes > base->size_bytes / 2;
}

std::vector<BackupFile> expired_files(const std::vector<BackupFile>& files, uint32_t keep,
                                      uint32_t keep_incomplete) {
  std::vector<BackupFile> expired;
  std::set<uint32_t> needed_bases;
  std::set<uint32_t> newer_gaps;
  uint32_t newer = 0;
  uint32_t newer_complete = 0;
  uint32_t newer_scheduled = 0;  // of the complete ones
  for (auto file = files.rbegin(); file != files.rend(); ++file) {
    const bool is_last_of_its_kind = newer_complete == 0 && newer_gaps.size() < kMaxKindsOfGaps &&
                                     newer_gaps.insert(file->gaps).second;
    const bool is_kept = file->gaps == 0
                             ? (file->is_manual ? newer_complete : newer_scheduled) < keep
                             : newer < keep_incomplete || is_last_of_its_kind;
    ++newer;
    newer_complete += file->gaps == 0;
    newer_scheduled += file->gaps == 0 && !file->is_manual;
    if (is_kept)
      needed_bases.insert(file->base);
    else if (!needed_bases.contains(file->number))
      expired.push_back(*file);
  }
  return expired;
}

std::vector<BackupFile> removable_files(const std::vector<BackupFile>& files,
                                        const std::vector<BackupFile>& expired,
                                        size_t kept_full_files) {
  std::set<uint32_t> complete;  // the full files of the complete backups
  for (const BackupFile& file : files) {
    if (file.gaps == 0) complete.insert(file.base == 0 ? file.number : file.base);
  }
  uint32_t newest = 0;
  uint32_t newest_complete = 0;
  size_t staying = 0;
  for (const BackupFile& file : files) {
    if (file.base != 0 || file.is_sound != true) continue;
    newest = file.number;
    if (!complete.contains(file.number)) continue;
    newest_complete = file.number;
    staying += std::ranges::count(expired, file.number, &BackupFile::number) == 0;
  }
  std::vector<BackupFile> removable;
  for (const BackupFile& file : expired) {
    const bool is_complete = file.gaps == 0;
    const bool has_successor = file.number < (is_complete ? newest_complete : newest);
    const bool is_spare = is_complete && file.is_sound != false && staying < kept_full_files;
    if (file.base != 0 || (has_successor && !is_spare))
      removable.push_back(file);
    else
      staying += is_complete && file.is_sound == true;
  }
  return removable;
}

}  // namespace es
