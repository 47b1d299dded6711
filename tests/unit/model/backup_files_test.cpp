#include "core/model/backup_files.h"

#include <doctest.h>

#include <algorithm>

#include "core/base/text.h"

namespace es {
namespace {

// "1 2/1 3/1!" is a full file and two differential ones, of which the last is incomplete. A full file has
// 100 bytes, and a differential one 50, or with "+" 51. A file with "!!" lacks other parts, and
// one with "m" is manual.
std::vector<BackupFile> backup_files(std::string_view text) {
  std::vector<BackupFile> files;
  for (const std::string_view word : split_nonempty(text, ' ')) {
    const auto base = leading_number<uint32_t>(cut_at(word, '/').second);
    files.push_back({leading_number<uint32_t>(word), "", base,
                     static_cast<uint32_t>(std::ranges::count(word, '!')),
                     base == 0 ? 100u : 50u + word.ends_with('+'), word.ends_with('m')});
  }
  return files;
}

TEST_CASE("the name of a backup shows its base, and any other name is the user's") {
  for (const char* name :
       {"000007-20270131T030000Z.backup", "000008-20270131T030000Z-base-000007.backup",
        "000007-20270131T030000Z-incomplete-004711.backup",
        "000008-20270131T030000Z-base-000007-manual.backup",
        "1000008-19700101T000001Z-base-000007-incomplete-004711.backup"})
    CHECK(BackupFile::parse(name).value_or(BackupFile()).name() == name);
  for (const char* name :
       {"", "partial", "000007-keep.backup", "000007-20270131T030000Z-keep.backup",
        "000007-20270131T030000Z.backup.old", "7-20270131T030000Z.backup"})
    CHECK_MESSAGE(!BackupFile::parse(name), name);
}

TEST_CASE("a full file follows after 30 runs, after a large difference, and without a base") {
  const std::pair<const char*, uint32_t> cases[] = {
      {"", 0},       {"1", 1},      {"1!", 1},         {"1 2/1", 1},  {"1 2/1+", 0},
      {"1 29/1", 1}, {"1 30/1", 0}, {"1 30/1 31", 31}, {"1 32/31", 0}};
  for (const auto& [files, base] : cases)
    CHECK_MESSAGE(
        (is_full_file_due(backup_files(files)) ? 0 : current_base(backup_files(files))->number) ==
            base,
        std::string(files));
}

TEST_CASE("with --keep 2, a needed base and the last complete backups stay") {
  const std::pair<const char*, const char*> cases[] = {{"1 2 3", "1 "},
                                                       {"1 2 3m 4m 5m", "3 "},
                                                       {"1 2m 3 4", "2 1 "},
                                                       {"1! 2/1! 3/1! 4/1!! 5!! 6/5!!", "4 2 "},
                                                       {"1! 3/1! 5!! 6/5", "3 1 "},
                                                       {"1 2/1 3/1 4/1", "2 "},
                                                       {"1 3/1 4/1 5", "3 "},
                                                       {"1 4/1 5 6/5", "4 1 "},
                                                       {"1 2/1 3/1! 4/1! 5/1!", "3 "},
                                                       {"1 2/1 3! 4/3! 5/3! 6/3!", "4 "},
                                                       {"1 2/1 3! 6/3! 7/3 8/3", "6 2 1 "}};
  for (const auto& [files, expected] : cases) {
    std::string expired;
    for (const BackupFile& file : expired_files(backup_files(files), 2, 2))
      expired += std::to_string(file.number) + " ";
    CHECK_MESSAGE(expired == expected, std::string(files));
  }
}

TEST_CASE("a full file stays until a newer one is sound, and as the second one") {
  // With --keep 1. The digits are the numbers of the sound and of the damaged files.
  const struct {
    const char* files;
    std::string_view sound, damaged;
    size_t kept_full_files;
    const char* removable;
  } cases[] = {{"1 2/1 3 4/3", "", "", 1, "2 "},  {"1 2/1 3 4/3", "3", "", 1, "2 1 "},
               {"1 2/1 3 4/3", "3", "", 2, "2 "}, {"1 3 4/3", "", "3", 1, ""},
               {"1 2 3", "3", "", 2, ""},         {"1 2 3", "23", "", 2, "1 "},
               {"1 2 3", "3", "2", 2, "2 "},      {"1 2m 3m", "13", "", 2, "2 "},
               {"1 2! 3/2", "2", "", 1, "1 "},    {"1! 2 3/2", "", "", 1, ""},
               {"1 2! 3 4/3", "2", "", 1, ""}};
  for (const auto& one : cases) {
    std::vector<BackupFile> files = backup_files(one.files);
    for (BackupFile& file : files) {
      const std::string digit = std::to_string(file.number);
      if (one.sound.contains(digit) || one.damaged.contains(digit))
        file.is_sound = one.sound.contains(digit);
    }
    std::string removable;
    for (const BackupFile& file :
         removable_files(files, expired_files(files, 1, 1), one.kept_full_files))
      removable += std::to_string(file.number) + " ";
    CHECK_MESSAGE(removable == one.removable, std::string(one.files));
  }
}

}  // namespace
}  // namespace es
