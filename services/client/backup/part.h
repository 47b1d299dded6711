#pragma once
// The parts of a backup: the cluster's state, then archives of images, then snapshots of groups of
// volumes (docs/internals/formats/backup.md).

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/copy_record.h"
#include "core/model/meta.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client::backup {

// Above the largest snapshot that a manager writes (node::kMaxSnapshotBytes).
constexpr size_t kMaxStatePartBytes = 160 << 20;
// Bounds the memory of a list of all parts. A cluster records fewer copies of volumes.
constexpr size_t kMaxParts = 100'000;
constexpr size_t kMaxPartErrorBytes = 1'000;
// So many ranges of layers fit into the last record of a part.
constexpr size_t kMaxPartRanges = 1'000;

// The first byte of a sealed record says what follows.
constexpr char kBeginRecord = 'P';      // a Part
constexpr char kDataRecord = 'D';       // its next bytes
constexpr char kReferenceRecord = 'R';  // a BaseReference, which stands for its next bytes
constexpr char kEndRecord = 'E';        // a PartEnd

enum class PartKind : uint8_t { kState = 0, kImages = 1, kVolumes = 2 };
constexpr auto enum_names(PartKind) {
  using enum PartKind;
  return std::array{EnumName{kState, "state"}, EnumName{kImages, "images"},
                    EnumName{kVolumes, "volume"}};
}

// Some of the data of a part.
struct Range {
  uint64_t position = 0;
  uint64_t size_bytes = 0;

  static constexpr auto kFields =
      field_list(field(1, "Position", &Range::position), field(2, "Size", &Range::size_bytes));
  bool operator==(const Range&) const = default;
};
using Ranges = std::map<std::string, Range>;

struct BaseReference {
  uint32_t part = 0;  // its number in the base; the state has 0
  Range range = {};

  static constexpr auto kFields =
      field_list(field(1, "Part", &BaseReference::part), field(2, "Range", &BaseReference::range));
};

// Identifies the full file to which a differential file has the difference.
struct BaseName {
  std::string file;    // its name, without a directory
  std::string header;  // see SealedReader::header()

  static constexpr auto kFields =
      field_list(field(1, "File", &BaseName::file), field(2, "Header", &BaseName::header));
  bool operator==(const BaseName&) const = default;
};

struct SavedVolume {
  std::string name;
  Labels labels = {};
  bool is_bind =
      false;  // it is a host directory, whose path is `name`, or that of a volume with o=bind
  // The part of the base to whose volume of this name the changes apply; 0: they begin with no files.
  uint32_t base_part = 0;
  CopyRecord record =
      {};  // with the stamp from before the files were read; empty in earlier versions
  // Only with `is_bind`, and not in earlier versions: where the files belong, and how large they were.
  Labels options = {};
  std::optional<schema::DirectorySize> directory = {};

  static constexpr auto kFields = field_list(
      field(1, "Name", &SavedVolume::name), field(2, "Labels", &SavedVolume::labels),
      field(3, "Bind", &SavedVolume::is_bind), field(4, "BasePart", &SavedVolume::base_part),
      field(5, "Record", &SavedVolume::record), field(6, "Options", &SavedVolume::options),
      field(7, "Directory", &SavedVolume::directory));
  bool operator==(const SavedVolume&) const = default;
};

struct Part {
  PartKind kind = PartKind::kState;
  // The names of the volumes or images, with commas. For the state: the version that made the backup.
  std::string name = {};
  NodeId node = {};  // that had the data
  std::string hostname = {};
  WallTime read_at = {};
  std::vector<SavedVolume> volumes = {};
  // For images: a digest of their names and IDs. Parts in which it is equal have the same archive.
  std::string fingerprint = {};
  std::optional<BaseName> base = {};  // only for the state of a differential file

  void add_volume(SavedVolume volume) {
    name += (volumes.empty() ? "" : ", ") + volume.name;
    volumes.push_back(std::move(volume));
  }
  // Returns a text such as "volume db of pi-2".
  std::string title() const {
    if (kind == PartKind::kState) return "the cluster's state";
    const bool is_directory = volumes.size() == 1 && name.starts_with('/');
    return std::string(is_directory         ? "directory"
                       : volumes.size() > 1 ? "volumes"
                                            : to_string(kind)) +
           " " + name + " of " + hostname;
  }

  static constexpr auto kFields =
      field_list(field(1, "Kind", &Part::kind), field(2, "Name", &Part::name),
                 field(3, "Node", &Part::node), field(4, "Hostname", &Part::hostname),
                 field(5, "ReadAt", &Part::read_at), field(8, "Volumes", &Part::volumes),
                 field(9, "Fingerprint", &Part::fingerprint), field(10, "Base", &Part::base));
  bool operator==(const Part&) const = default;
};

struct PartEnd {
  // Why the data is incomplete; empty: it is complete. An incomplete state is still usable.
  std::string error = {};
  // The damage that the cluster knew of in these volumes; empty: none. They are saved as they were.
  std::string damage = {};
  // What a differential file can use: layers by their digests, or indexes by the names of volumes.
  Ranges ranges = {};
  uint64_t size_bytes = 0;  // of the data, with what its references stand for
  // With these offsets of records, a reader finds all parts from the end of the file.
  uint64_t begin_offset = 0;
  uint64_t previous_end_offset = 0;  // 0: this is the first part

  bool is_sound() const { return error.empty() && damage.empty(); }

  static constexpr auto kFields =
      field_list(field(1, "Error", &PartEnd::error), field(2, "Damage", &PartEnd::damage),
                 field(3, "Ranges", &PartEnd::ranges), field(4, "Size", &PartEnd::size_bytes),
                 field(5, "Begin", &PartEnd::begin_offset),
                 field(6, "PreviousEnd", &PartEnd::previous_end_offset));
  bool operator==(const PartEnd&) const = default;
};

struct ListedPart {
  Part part;
  PartEnd end = {};
  uint64_t data_offset = 0;  // of its second record in the file

  bool operator==(const ListedPart&) const = default;
};

// Call this after each part. A failed part of a group is followed by attempts with fewer of its volumes, and
// then lacks only those which these do not have. It always keeps one.
inline void note_second_attempt(std::vector<ListedPart>& parts) {
  constexpr size_t kMaxAttempts = 256;  // A group has at most half as many volumes.
  for (size_t back = 1; back < std::min(parts.size(), kMaxAttempts); ++back) {
    const ListedPart& last = parts.back();
    ListedPart& failed = parts[parts.size() - 1 - back];
    if (failed.part.node != last.part.node || (back > 1 && !last.end.error.empty())) return;
    if (failed.end.error.empty() || failed.part.volumes.size() <= last.part.volumes.size())
      continue;
    failed.part.name.clear();
    for (SavedVolume& volume : std::exchange(failed.part.volumes, {})) {
      if (std::ranges::count(last.part.volumes, volume.name, &SavedVolume::name) == 0)
        failed.part.add_volume(std::move(volume));
    }
  }
}

}  // namespace es::client::backup
