#pragma once
// LayerTree: the names and attributes of a layer's files (OCI image specification, "Image Layer
// Filesystem Changeset"), in the form that overlayfs needs: the whiteout ".wh.x" becomes a character
// device 0:0 named x, and ".wh..wh..opq" becomes the attribute trusted.overlay.opaque of its
// directory. The tree is in memory, so no name or link of a hostile archive reaches a file system.
//
// It keeps owners, permissions with set-ID bits, times, hard links, fifos, device nodes, ACLs, and
// the attributes security.capability, user.* and trusted.*, except those of overlayfs. A device
// node belongs to root alone, unless every user has that device in /dev.

#include <cstdint>
#include <ctime>
#include <deque>
#include <functional>
#include <map>
#include <ranges>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/layers/layer_limits.h"
#include "platform/linux/layers/scratch_memory.h"
#include "platform/linux/layers/tar_reader.h"

namespace es::layers {

struct LayerStats {
  uint64_t content_bytes = 0;
  uint64_t entries = 0;
};

class LayerTree {
 public:
  using InodeId = uint32_t;
  static constexpr InodeId kRoot = 0;

  struct Inode {
    uint32_t mode = 0;  // as in st_mode, with the type
    uint32_t uid = 0;
    uint32_t gid = 0;
    uint32_t device_major = 0;  // below 2^12
    uint32_t device_minor = 0;  // below 2^20
    // Of a regular file. The files of a layer have consecutive extents (pack.h), in the order of
    // the archive. A file that a later entry has replaced keeps its own.
    uint32_t first_extent = 0;
    uint64_t size = 0;
    timespec modified{};  // not before 1970
  };

  // Reads the next file's content from the TarReader.
  using ReadContent = std::function<Status(const TarEntry&, uint32_t first_extent)>;

  // Makes a tree with an empty root. `scratch_dir`: see ScratchMemory.
  explicit LayerTree(std::string scratch_dir = {});
  // Reads all entries, and calls `read_content` for each regular file that is not empty. Errors:
  // kInvalid and kLimit with the entry's name; those of the source and of `read_content`.
  Status read(TarReader& tar, const LayerLimits& limits, const ReadContent& read_content);
  void make_opaque(InodeId directory);

  const Inode& inode(InodeId id) const {
    ScratchMemory::note_access();
    return inodes_[id];
  }
  // These two return pairs of {id, name} and of the child or value, ordered by the name's bytes.
  auto children(InodeId id) const { return range_of(children_, id); }
  auto xattrs(InodeId id) const { return range_of(xattrs_, id); }
  // Pre: it is a symbolic link.
  std::string_view link_target(InodeId id) const { return link_targets_.at(id); }
  // Returns the number of names of each inode, by its ID.
  const ScratchVector<uint32_t>& count_names() const;
  // For further tables that grow with the tree, and end with it.
  ScratchMemory& memory() const { return memory_; }
  LayerStats stats() const { return stats_; }

 private:
  using Key = std::pair<InodeId, std::string_view>;
  using Inodes = std::deque<Inode, ScratchAllocator<Inode>>;
  using Ancestors = std::vector<InodeId>;  // the root first
  enum class Missing : bool { kRefused, kCreated };

  template <class Map>
  static std::ranges::subrange<typename Map::const_iterator> range_of(const Map& map, InodeId id) {
    return {map.lower_bound({id, {}}), map.lower_bound({id + 1, {}})};
  }

  // Returns the new regular file, or kRoot if the entry is something else.
  Result<InodeId> add(const TarEntry& entry);
  Status add_whiteout(const Key& name);
  Result<InodeId> add_file(const Key& name, const TarEntry& entry);
  Result<InodeId> find_link_target(const std::string& target);
  Result<InodeId> make_directory(const Key& name);
  Result<InodeId> create(const Key& name, uint32_t mode);
  Status link(const Key& name, InodeId id);
  Result<Key> locate(std::string_view path, Missing missing);
  Status descend(Ancestors& ancestors, std::string_view path, Missing missing, size_t& links);
  Status set_metadata(InodeId id, const TarEntry& entry);
  Status account_memory(size_t bytes);

  mutable ScratchMemory memory_;               // It also has all texts of the maps.
  Inodes& inodes_ = make_in<Inodes>(memory_);  // also those that have lost their names
  ScratchMap<Key, InodeId>& children_ = make_in<ScratchMap<Key, InodeId>>(memory_);
  ScratchMap<Key, std::string_view>& xattrs_ = make_in<ScratchMap<Key, std::string_view>>(memory_);
  ScratchMap<InodeId, std::string_view>& link_targets_ =
      make_in<ScratchMap<InodeId, std::string_view>>(memory_);
  uint32_t extent_count_ = 0;
  timespec last_modified_{};  // of the present entry
  size_t memory_bytes_ = 0;
  LayerStats stats_;
};

}  // namespace es::layers
