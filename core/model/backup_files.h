#pragma once
// The files of scheduled backups: their names, which one is the base of the next, and which ones stay
// (docs/internals/formats/backup.md). The names say all this, because neither the board with the
// disk nor a rule off the site can read a file.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace es {

// A full file serves for this many runs, with its own.
constexpr uint32_t kRunsPerBase = 30;

// So many full files stay where the disk has room, so that one which rots is not the only one.
constexpr size_t kKeptFullFiles = 2;

// Beyond those that are counted, at most this many incomplete files stay for what later ones lack.
constexpr size_t kMaxKindsOfGaps = 8;

struct BackupFile {
  uint32_t number = 0;    // from 1; it orders the files, because a clock may be wrong
  std::string time = {};  // such as 20270131T030000Z
  uint32_t base = 0;      // the number of its base; 0: it is a full file
  // A number that is equal for files that lack the same parts; 0: the file is complete.
  uint32_t gaps = 0;
  uint64_t size_bytes = 0;
  bool is_manual = false;  // `backup run` has made it
  // Whether this run has read the whole file without a fault; not set: it has not tried. No name has this.
  std::optional<bool> is_sound = {};

  // Returns what follows "edgeswarm-CLUSTER-" in its name.
  std::string name() const;
  // Returns nothing for any other text, such as a name that a user has changed to keep the file.
  static std::optional<BackupFile> parse(std::string_view name);
};

// For all functions, `files` are in the order of their numbers.

// Returns the last file, or its base; nothing if that is gone.
std::optional<BackupFile> current_base(const std::vector<BackupFile>& files);
bool is_full_file_due(const std::vector<BackupFile>& files);

// A complete file expires when `keep` newer ones are complete, and an incomplete one when there are
// `keep_incomplete` newer ones of any kind, of which one is complete or lacks the same parts. So a board
// that dies does not push its last backup off the disk. Manual files do not count against
// scheduled ones. A base lasts as long as a file needs it.
// The result has the newest first, so that an interrupted removal leaves no file without its base.
std::vector<BackupFile> expired_files(const std::vector<BackupFile>& files, uint32_t keep,
                                      uint32_t keep_incomplete);

// Returns those of the `expired` files that may be removed now, in the same order. A full file stays until
// a newer one is sound. A complete one that is not damaged also stays until `kept_full_files` others that
// stay are sound. Only a full file with which a complete backup can be restored counts for a complete one.
std::vector<BackupFile> removable_files(const std::vector<BackupFile>& files,
                                        const std::vector<BackupFile>& expired,
                                        size_t kept_full_files);

}  // namespace es
