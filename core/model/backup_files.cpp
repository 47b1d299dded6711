#include "core/model/backup_files.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"

namespace es {

namespace {

constexpr std::string_view kBackupTimeExample = "20270131T030000Z";
constexpr std::string_view kBaseMark = "-base-";

// Six digits make the names sort by age.
std::string backup_number_text(uint32_t number) {
  const std::string digits = std::to_string(number);
  return std::string(6 - std::min<size_t>(digits.size(), 6), '0') + digits;
}

}  // namespace

std::string BackupFile::name() const {
  return backup_number_text(number) + "-" + time +
         (base == 0 ? "" : std::string(kBaseMark) + backup_number_text(base)) +
         (is_complete ? "" : "-incomplete") + ".backup";
}

std::optional<BackupFile> BackupFile::parse(std::string_view name) {
  BackupFile file{leading_number<uint32_t>(name)};
  file.time = cut_at(name, '-').second.substr(0, kBackupTimeExample.size());
  if (const size_t at = name.find(kBaseMark); at != name.npos)
    file.base = leading_number<uint32_t>(name.substr(at + kBaseMark.size()));
  file.is_complete = file.name() == name;
  if (file.number == 0 || file.name() != name) return std::nullopt;
  return file;
}

std::optional<BackupFile> next_base(const std::vector<BackupFile>& files) {
  if (files.empty()) return std::nullopt;
  const BackupFile& last = files.back();
  if (last.base == 0) return last;
  const auto base = std::ranges::find(files, last.base, &BackupFile::number);
  if (base == files.end()) return std::nullopt;
  if (last.number + 1 - base->number >= kRunsPerBase) return std::nullopt;
  if (last.size_bytes > base->size_bytes / 2) return std::nullopt;
  return *base;
}

std::vector<BackupFile> expired_files(const std::vector<BackupFile>& files, uint32_t keep,
                                      uint32_t keep_incomplete) {
  std::vector<BackupFile> expired;
  std::set<uint32_t> needed_bases;
  uint32_t newer = 0;
  uint32_t newer_complete = 0;
  for (auto file = files.rbegin(); file != files.rend(); ++file) {
    const bool is_kept = file->is_complete ? newer_complete++ < keep : newer < keep_incomplete;
    ++newer;
    if (is_kept)
      needed_bases.insert(file->base);
    else if (!needed_bases.contains(file->number))
      expired.push_back(*file);
  }
  return expired;
}

}  // namespace es
