#pragma once
// MirrorDirectory: one mirror on the disk. Its functions block, and only one thread may use a
// mirror at a time. It becomes a volume by a rename, so it has the same "_data".
//
//   mirror           the encoded MirrorState; without it, the directory is rubbish
//   _data/           the files
//   log, pending/, journal/  only in the first mirror of a group; see MirrorGroup
//   merged           see volumes::VolumeMerge
//   overwritten/     see UnexplainedChanges

#include <optional>
#include <string>

#include "core/model/volume.h"
#include "core/model/volume_mirror.h"
#include "platform/linux/mirrors/copy_time.h"
#include "platform/linux/mirrors/record.h"

namespace es::mirrors {

// The volume that a pass copies.
struct Origin {
  Volume volume;
  NodeId node;
  WallTime data_born_at;        // of its "_data"; 0: the file system does not tell
  bool is_restored = false;     // `volume restore` has brought that directory
  WallTime store_born_at = {};  // of the directory of all volumes, which is new on a copied card

  static constexpr auto kFields = field_list(
      field(1, "Volume", &Origin::volume), field(2, "Node", &Origin::node),
      field(3, "DataBornAt", &Origin::data_born_at), field(4, "Restored", &Origin::is_restored),
      field(5, "StoreBornAt", &Origin::store_born_at));
  bool operator==(const Origin&) const = default;
};

struct MirrorState {
  Origin origin;
  // Random, and new after each change of its group; empty: not complete.
  std::string generation = {};
  CopyTime copied_at = {};
  Stamp stamp = {};
  std::string digest = {};  // see tree_digest(); empty: unknown
  std::optional<MirrorDamage> damage = {};

  bool is_complete() const { return !generation.empty(); }
  CopyRecord record() const {
    CopyRecord own = origin.volume.record;
    own.lineage = snapshot_of(own.lineage, stamp.number);
    return own;
  }
  static std::string new_generation();

  static constexpr auto kFields = field_list(
      field(1, "Origin", &MirrorState::origin), field(2, "Generation", &MirrorState::generation),
      field(3, "CopiedAt", &MirrorState::copied_at), field(4, "Stamp", &MirrorState::stamp),
      field(7, "Digest", &MirrorState::digest), field(8, "Damage", &MirrorState::damage));
};

// Errors of all functions: kIo.
class MirrorDirectory {
 public:
  explicit MirrorDirectory(std::string path) : path_(std::move(path)) {}

  const std::string& path() const { return path_; }
  std::string data_path() const { return path_ + "/_data"; }

  // Returns nothing if there is no mirror. One with a damaged state is not complete. The log of
  // its group may have a later one; see MirrorGroup::states().
  Result<std::optional<MirrorState>> state() const;
  Status save(const MirrorState& state) const;
  // Replaces whatever is there with an empty mirror.
  Status create(const Origin& origin) const;
  Status remove() const;

 private:
  std::string path_;
};

}  // namespace es::mirrors
